package deploy

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a CodeCommands) rollback() *cobra.Command {
	c := &cobra.Command{
		Use: "rollback [NUMBER]", Short: "Go back to an earlier release", Args: optionally("NUMBER"),
		Long: "Deploy a release again: by default the earlier one that ran most recently. " +
			"0 is the code in the nodes' own folders. The bot's files stay as they are, even if a migration has " +
			"changed them; the command prints how to put them back. " +
			"Needs a token with the deploy right, and has the exit codes of `botnode deploy`.",
	}
	return deploying(a.Caller, c, func(ctx context.Context, n *remote.AnyNode, args []string) (any, error) {
		if err := checkProjectHere(ctx, a.Caller, &n.Client); err != nil {
			return nil, err
		}
		r, err := newRollout(ctx, n)
		if err != nil {
			return nil, err
		}
		number, err := rollbackTarget(&r.list, args)
		if err != nil {
			return nil, err
		}
		result, err := r.goBack(ctx, number)
		if hasCode := number != 0 || r.before.OwnCode; err == nil && hasCode {
			a.BackUpProject(ctx, &n.Client, n.Printer, api.OccasionRollback) // or a restore would undo the rollback
		}
		return result, err
	})
}

// goBack asks for a rollback to a release, and follows it.
func (r *rollout) goBack(ctx context.Context, number uint64) (any, error) {
	r.number = number
	r.id = backup.FindRelease(&r.list, r.number).ID
	err := r.Ask(ctx, func(ctx context.Context, c *api.Client) error {
		return c.Releases().Rollback(ctx, r.number, r.list.Revision)
	})
	if err != nil {
		return nil, err
	}
	if r.number == 0 && !r.list.OwnCode { // the migration of a first deploy is ended, and no start follows
		err := r.Ask(ctx, r.readList)
		r.Printf("the deploy is cancelled, and the bot doesn't run until another succeeds\n")
		return rolloutResult{Current: r.list.Current, Worker: r.list.Worker}, err
	}
	r.warnOfMigratedFiles(func(release api.Release) bool {
		servedLast := release.Number == r.list.Current || hasServed(release) && !release.WasRolledBack
		return release.Number > r.number && servedLast
	})
	r.tellOfEarlierCommand()
	left := r.list.Current
	result, err := r.follow(ctx, 0)
	if err == nil {
		r.tellOfWrittenFiles(ctx, left)
	}
	return result, err
}

// tellOfWrittenFiles prints how to undo what a release that no longer serves has done to the replicated files.
func (r *rollout) tellOfWrittenFiles(ctx context.Context, left uint64) {
	if left == r.list.Current {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	history, _ := r.Client.Files().History(ctx) // the rollback has succeeded all the same
	if release := backup.FindFileRelease(&history, left); release != nil && release.HasWritten {
		r.Printf("release %d has written to the bot's files, which stay as they are. To put them back as they were "+
			"before it, %s, and drop all writes since, run `botnode files restore --before-release %[1]d`\n",
			left, terminal.TimeAgo(release.AtMS))
	}
}

// rollbackTarget returns the number of the release that `botnode rollback` goes back to, where 0 stands for the code in
// the nodes' own folders. Unless args names a release, the target is the newest release before the current one that has
// served. While a newer release is being installed, the target is the current release, so the rollback cancels that
// deploy.
func rollbackTarget(list *api.ReleaseList, args []string) (uint64, error) {
	if len(args) > 0 {
		number, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil {
			return 0, terminal.Usagef("%q is not the number of a release; `botnode releases` lists them", args[0])
		}
		return number, nil
	}
	from := list.Current
	if list.Next > from {
		from++
	} else if list.Previous != 0 && list.Previous < from { // any releases in between were rolled back
		return list.Previous, nil
	}
	for _, r := range slices.Backward(list.Releases) {
		usable := hasServed(r) || r.Number == list.Next
		if r.Number < from && usable {
			return r.Number, nil
		}
	}
	if backup.FindRelease(list, list.Current).Migration == api.MigrationDue {
		return 0, nil // this ends the migration, even if no node has code in its own folder
	}
	if from == 0 || !list.OwnCode {
		return 0, errs.WithHint(fmt.Errorf("%w: there is no older release that has served", errs.ErrRefused),
			"`botnode releases` lists those that are kept")
	}
	return 0, nil
}

func (a CodeCommands) releases() *cobra.Command {
	c := &cobra.Command{Use: "releases", Short: "List the releases of the bot's code", Args: terminal.Exactly()}
	return remote.Query(a.Caller, c, func(ctx context.Context, c *api.Client, _ []string) (api.ReleaseList, error) {
		return c.Releases().List(ctx)
	}, a.showReleases)
}

func (a CodeCommands) showReleases(list api.ReleaseList) {
	if len(list.Releases) == 0 {
		a.Printf("there are no releases; `botnode deploy` makes one\n")
		return
	}
	t := terminal.NewTable(a.Style, ">release", "state", "commit", "created", "by", ">files", ">size", "")
	for _, r := range slices.Backward(list.Releases) {
		created := time.UnixMilli(r.CreatedMS).Local().Format(time.DateTime)
		t.Add(r.Number, r.State, terminal.OrDash(r.Commit), created, r.By, r.Files,
			terminal.BytesText(uint64(r.SizeBytes)), r.Why)
	}
	a.Printf("%s\n", t)
	a.showCommands(list.Releases)
	a.Printf("%s\n", terminal.Visible(servingText(&list)))
}

// newestRelease returns the release of the last deploy, or the zero value.
func newestRelease(list *api.ReleaseList) api.Release {
	if len(list.Releases) == 0 {
		return api.Release{}
	}
	return list.Releases[len(list.Releases)-1]
}

// hasServed reports whether a release serves, or has served until another took its place.
func hasServed(r api.Release) bool {
	return r.State == api.ReleaseTrial || r.State == api.ReleaseLive || r.State == api.ReleaseReplaced
}

// servingText says which release is running, and where.
func servingText(list *api.ReleaseList) string {
	switch w := list.Worker; {
	case w.Where != "":
		return backup.ReleaseTitle(backup.FindRelease(list, w.Release)) + " serves on " + w.Where
	case list.Current == 0 && !list.OwnCode:
		return "the bot doesn't run until a deploy succeeds"
	case w.Stopped:
		return "the bot is stopped; `botnode resume` starts " +
			backup.ReleaseTitle(backup.FindRelease(list, list.Current))
	}
	return "no worker process is active, and botnode tries to start " +
		backup.ReleaseTitle(backup.FindRelease(list, list.Current))
}
