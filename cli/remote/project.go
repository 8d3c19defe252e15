package remote

import (
	"context"
	"io"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/storage/backupfile"
)

// Write implements io.Writer.
func (v VisibleWriter) Write(text []byte) (int, error) {
	_, err := io.WriteString(v.W, terminal.VisibleLines(string(text)))
	return len(text), err
}

// WarnOfStaleFiles says if the worker had newer files than a backup has.
func WarnOfStaleFiles(p *terminal.Printer, h backupfile.Header) {
	if h.StaleFiles {
		p.Warnf("the bot's files in this backup are OUTDATED, because their replication had stopped; " +
			"`botnode status` has the cause and the cure while that lasts\n")
	}
}

// OpenGoBot looks at the hosts of the target's project.
func (a *Caller) OpenGoBot(ctx context.Context, progress *terminal.Printer) (*setup.GoBot, error) {
	file, secrets, err := a.FindProject(a.Target.BotFolder)
	if err != nil {
		return nil, err
	}
	return setup.OpenGoBot(ctx, file, secrets, VisibleWriter{progress.Out})
}

// VisibleWriter escapes what a terminal would interpret, since the text has the words of hosts and the names of files.
type VisibleWriter struct{ W io.Writer }

// BackUpProject saves a backup on this computer after a deploy or a change of variables or settings, if that is the
// only way in which the project's backups leave its hosts. A failure doesn't undo the change, so it is only a note.
func (a *Caller) BackUpProject(ctx context.Context, c *api.Client, p *terminal.Printer, occasion string) {
	if a.Target.BotFolder == "" {
		return
	}
	_, secrets, err := a.FindProject(a.Target.BotFolder)
	if err != nil || !setup.KeepsBackupsHere(secrets) {
		return
	}
	saved, err := setup.SaveBackup(ctx, c, secrets, occasion)
	if err != nil {
		p.Warnf("no backup was saved on this computer: %s; `botnode setup` tries again\n",
			terminal.Visible(err.Error()))
		return
	}
	WarnOfStaleFiles(p, saved)
	p.Printf("saved a backup in %s\n", terminal.Visible(secrets.BackupDir()))
}
