package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Options are the command line of a run, and what the run needs of the program around it.
type Options struct {
	Dir     string     // the bot's folder
	Hosts   []ssh.Host // all hosts that the cluster is to have; none for those of the project file
	Command []string   // the bot's command; none for that of the project file
	Remove  []ssh.Host
	// Addrs has the IP address at which the others reach a host, by the host's Name.
	Addrs map[string]string
	// Settings change the nodes' environment. An empty value removes a variable.
	Settings map[string]string
	BackupS3 string
	Binary   string // a binary for the hosts, a folder with a release's files, or a checkout
	Upgrade  bool
	DryRun   bool

	// Files are the paths to replicate. If it is nil, setup chooses them, outside the paths of Leave.
	Files, Leave []string
	// Accept names what a container has, and the user takes care of himself: see question.
	Accept []string
	// From is the folder on the server that has run the bot so far, or nil.
	From *Folder
	// FromHere says that the data of Dir goes live, even if a server has other data.
	FromHere bool
	// NotBots name programs that only look like the bot: see entryName.
	NotBots []string
	PM2App  string // the bot's name in pm2, or noApp, or "" for a choice by setup
	// Install, Build and Include are for a deploy, as its flags are.
	Install, Build *string
	Include        []string

	Restore bool
	// Backup and KeyFile name the backup to restore and its key, if they aren't the project's own.
	Backup, KeyFile string
	// RestoreFiles says whose files a restore takes: FromBackup, a host, or "" for the newest.
	RestoreFiles string

	// Uninstall saves the bot in the new folder ExportDir, and removes it from its hosts.
	Uninstall bool
	ExportDir string

	Version string // the program's version
	Env     func(name string) (string, bool)
	Out     io.Writer
	// Confirm asks whether the plan may be carried out, and returns an error if not. It is nil with --yes.
	Confirm func(ctx context.Context) error
	// Choose asks for a number from 1 to most, and returns 0 if nobody answers. It is nil with --yes.
	Choose func(ctx context.Context, question string, most int) int
	// SizeAndAge describes files for people.
	SizeAndAge func(bytes int64, changed time.Time) string
	// BotToken finds the bot's Discord token on this machine. It returns "" if there is none.
	BotToken func() (string, error)
	// Deploy runs `botnode deploy` with flags, through a client that has the right to.
	Deploy func(ctx context.Context, c *api.Client, flags []string) error
	// Resume runs `botnode resume`.
	Resume func(ctx context.Context, c *api.Client) error
	// Ago says for people how long ago something was.
	Ago func(time.Time) string
	// Decrypt verifies a backup, and returns it in clear.
	Decrypt func(backup io.ReadSeeker, keyFile string) (io.ReadSeekCloser, error)

	// inGo says that Dir is the main package of a bot of the Go framework.
	inGo bool
}

// run is the state of one call of Run.
type run struct {
	Options
	file    *project.File
	secrets *project.Secrets
	bot     *botFolder
	pm2     pm2Reading
	token   string // the bot's Discord token, or ""
	// backup is the backup to restore. It is nil until the look has found one.
	backup   *backup
	binaries *binaries
	tunnels  map[tunnel.Node]*tunnel.Tunnel
	found    *facts
	// namesCommand and hasOtherToken are explained at facts.
	namesCommand, hasOtherToken bool
	// hasAgreedToStart says that the user has stopped the old bot, and has told this run to go on.
	hasAgreedToStart bool
	// exportedVersion is the worker's version when its export began.
	exportedVersion uint64
	builds          goBuilds
}

// Run makes the hosts a cluster that runs the bot, or brings their cluster to what the options say.
func Run(ctx context.Context, o Options) error {
	r := &run{Options: o, namesCommand: len(o.Command) > 0, tunnels: map[tunnel.Node]*tunnel.Tunnel{}}
	defer r.close()
	if err := r.prepare(ctx); err != nil {
		return err
	}
	p, err := r.round(ctx)
	if err == nil && p.partial && !r.DryRun {
		p, err = r.round(ctx)
		if err == nil && p.partial {
			err = fmt.Errorf("%w: the nodes don't stay up", errs.ErrNotHealthy)
			return errs.WithHint(err, hintJournal(r.found.members()...))
		}
	}
	for err == nil && p.afterwards > 0 {
		p, err = r.finishMove(ctx, p)
	}
	switch {
	case err != nil || r.DryRun:
	case r.Uninstall:
		r.printUninstalled()
	default:
		r.printOutcome()
	}
	return err
}

// round looks, plans, asks and acts.
func (r *run) round(ctx context.Context) (p *plan, err error) {
	r.printBot()
	r.printf("looking at %s\n", strings.Join(ssh.Texts(r.Hosts), ", "))
	if p, err = r.lookAndPlan(ctx); err != nil {
		return nil, err
	}
	r.printPlan(p)
	if p.obstacles() > 0 {
		return p, fmt.Errorf("%w: %s to mend first", errs.ErrRefused, plural.Of(p.obstacles(), "problem"))
	}
	if r.DryRun {
		r.printf("this was a dry run: nothing was changed\n")
		if p.afterwards > 0 {
			return p, errs.WithHint(errOldBotRuns, "leave it running; without --dry-run, setup says when to stop it")
		}
		return p, nil
	}
	if isAgreed := r.hasAgreedToStart && r.found.isInstalledInAdvance(); p.changesCluster() && !isAgreed {
		if p, err = r.confirm(ctx, p); err != nil {
			return nil, err
		}
	}
	if err := r.dropExportNote(); err != nil {
		return nil, err
	}
	for i, s := range p.steps {
		r.printf("[%d/%d] %s\n", i+1, len(p.steps), s.text)
		if err := r.take(ctx, s); err != nil {
			return p, withRetryHint(err)
		}
	}
	return p, nil
}

// lookAndPlan plans anew if the user has had to choose a copy of the bot's data, which may have another token.
func (r *run) lookAndPlan(ctx context.Context) (p *plan, err error) {
	if r.found, err = r.look(ctx); err != nil {
		return nil, err
	}
	p = makePlan(r.found)
	r.printCopies(r.found.copies)
	if answered, err := r.askForCopy(ctx, p); !answered {
		return p, err
	}
	if r.found, err = r.look(ctx); err != nil {
		return nil, err
	}
	return makePlan(r.found), nil
}

// confirm asks the user. The answer may take hours, so it then looks again, and returns the plan as it is now.
func (r *run) confirm(ctx context.Context, shown *plan) (now *plan, err error) {
	if r.Confirm == nil {
		return shown, nil
	}
	if err := r.Confirm(ctx); err != nil {
		return nil, err
	}
	if r.found, err = r.look(ctx); err != nil {
		return nil, err
	}
	now = makePlan(r.found)
	isSame := slices.EqualFunc(shown.steps, now.steps, func(a, b step) bool { return a.text == b.text })
	if !isSame || now.obstacles() > 0 {
		err := fmt.Errorf("%w: the hosts have changed since the plan was made", errs.ErrRefused)
		return nil, errs.WithHint(err, "run the same command again for a new plan")
	}
	return now, nil
}

// withRetryHint tells the user that a failed step can be taken up again.
func withRetryHint(err error) error {
	const again = "run the same command again, and it goes on from here"
	if hint := errs.Hint(err); hint != "" {
		return errs.WithHint(err, hint+"; then "+again)
	}
	if errors.Is(err, context.Canceled) {
		return errs.WithHint(err, again)
	}
	return errs.WithHint(err, "when that is mended, "+again)
}

// client returns a client for the node of one host. It uses that node's own admin token, which the host itself has
// told. So a run sends no token of the project to a host that has only claimed to be a member.
func (r *run) client(m *machine) *api.Client { return clientOf(r.tunnelTo(m), m.token) }

func (r *run) tunnelTo(m *machine) *tunnel.Tunnel {
	if r.tunnels[m.node()] == nil {
		r.tunnels[m.node()] = tunnel.New(m.node())
	}
	return r.tunnels[m.node()]
}

func (r *run) close() {
	for _, t := range r.tunnels {
		t.Close()
	}
	r.backup.close()
}

// printf keeps each text in one line, or the name of a host's file could pass for a cure. Out escapes the rest.
func (r *run) printf(format string, args ...any) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = strings.ReplaceAll(text, "\n", `\n`)
		}
	}
	_, _ = fmt.Fprintf(r.Out, format, args...)
}
