package deploy

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

// migrationLog prints what the migration of a deploy prints. The deploy calls show again and again.
type migrationLog struct {
	*terminal.Printer
	node   string // the node that was last seen to have the migration
	after  uint64 // see api.ExecOutput.Next
	isOver bool
	// absence is the result of AbsenceText.
	absence string
}

// show prints the new output of a release's migration. Output that can't be fetched is left out: the node may be dead,
// and the release's state tells the outcome.
func (l *migrationLog) show(ctx context.Context, c *api.Client, r api.Release) {
	if r.MigrationNode != l.node {
		*l = migrationLog{Printer: l.Printer, node: r.MigrationNode, absence: l.absence}
		if l.node != "" {
			l.Printf("%s: migrating; %s\n", terminal.Visible(l.node), l.absence)
		}
	}
	if l.node == "" || l.isOver {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, remote.AnswerWait)
	defer cancel()
	if out, err := c.Execs().Output(ctx, api.Exec{Node: l.node, ID: r.ID}, l.after, false); err == nil {
		for _, chunk := range out.Chunks {
			l.Printf("%s | %s\n", terminal.Visible(l.node),
				terminal.VisibleLines(strings.TrimSuffix(string(chunk.Data), "\n")))
		}
		l.after = out.Next
	}
	if r.Migration == api.MigrationDone {
		l.Printf("%s: the migration has succeeded\n", terminal.Visible(l.node))
		if r.SavedFiles != "" {
			l.Printf("the files from just before it are kept for 7 days: `botnode files restore %s` puts them back\n",
				terminal.Visible(r.SavedFiles))
		}
		l.isOver = true
	}
}

// looksLikeMigration matches the commands with which scripts and the usual tools change a database's schema.
var looksLikeMigration = regexp.MustCompile(`(?i)migrat|\b(alembic|aerich) upgrade\b|\b(db|drizzle-kit)[ :]push\b`)

// warnOfMigration points to --migrate if the value of another flag looks like a migration. There it would succeed,
// and change nothing.
func (r *rollout) warnOfMigration(flag, command string) {
	if looksLikeMigration.MatchString(command) {
		r.Warnf("--%s runs on every node, beside the bot, and on duplicates of its files that are thrown away; "+
			"give a migration to --migrate\n", flag)
	}
}

// warnOfUnsavedFiles names the files of the bot that can't be brought back after a migration.
func (r *rollout) warnOfUnsavedFiles(base *api.ReleaseSums) {
	if unreplicated := slices.Compact(slices.Sorted(slices.Values(base.StateFiles))); len(unreplicated) > 0 {
		r.Warnf("only replicated files are saved before a migration, so not %s; `botnode files add PATH` adds one\n",
			terminal.Visible(terminal.FewPaths(unreplicated)))
	}
}

// warnOfMigratedFiles says that the release which is to run finds the data as a newer release's migration has left it.
// It names only the releases that are being left now: the owner may have undone an earlier failure's migration since.
func (r *rollout) warnOfMigratedFiles(isLeft func(api.Release) bool) {
	for _, release := range r.list.Releases {
		if !isLeft(release) || release.Migration != api.MigrationDone {
			continue
		}
		r.Warnf("the migration of release %d isn't undone by going back. If you haven't undone it yourself, "+
			"`botnode exec --release %[1]d -- COMMAND` can run its reverse\n", release.Number)
		if release.SavedFiles != "" {
			r.Warnf("or `botnode files restore %s` puts back the files from just before that migration, "+
				"without what the bot has written since\n", terminal.Visible(release.SavedFiles))
		}
	}
}
