package start

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// addonDir is the folder of the data directory from which a node's worker loads its add-on.
const addonDir = "addons"

// storageVariables give access to the storage of --backup-s3.
var storageVariables = []string{
	"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY", "AWS_SESSION_TOKEN",
	"AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE",
}

// WorkerArgs checks the arguments of a command that may run a worker: none, or after -- a program that can be run.
func WorkerArgs(cmd *cobra.Command, args []string) error {
	switch dash := cmd.ArgsLenAtDash(); {
	case len(args) > 0 && dash != 0:
		return terminal.Usagef("%s takes no arguments, but got %q; a bot's command goes after --, as in -- node bot.js",
			cmd.CommandPath(), args[0])
	case len(args) > 0:
		err := worker.Check(args)
		if errors.Is(err, worker.ErrNotRunnable) && cmd.Flags().Lookup("accept-deploys") != nil {
			return nil // readAcceptDeploys decides: the flag may yet come from the environment or a file
		}
		return err
	case dash == 0: // no error: scripts pass -- "$@", which may be empty
		cmd.PrintErrln("botnode: no command follows --, so no worker is run")
	}
	return nil
}

// workerSettings reads the flags that say how a worker is run. It returns only usage errors.
func workerSettings(fs *pflag.FlagSet) (link.Settings, error) {
	// One core is left to the node, and to the parts that serve.
	s := link.Settings{StartsAtOnce: max(1, runtime.GOMAXPROCS(0)-1)}
	for _, key := range link.SettingKeys {
		if err := key.Set(&s, input.Text(fs, key.Flag())); err != nil {
			return s, terminal.Usagef("--%s: %w", key.Flag(), err)
		}
	}
	if key, found := s.ContradictsExclusive(); found {
		return s, terminal.Usagef("--%s and --worker-exclusive are mutually exclusive: remove one", key.Flag())
	}
	return s, nil
}

// addWorker has the node run a command, if there is one. It returns only usage errors.
func (a *Starter) addWorker(c *Config, fs *pflag.FlagSet, command []string) error {
	if len(command) == 0 {
		return nil
	}
	bot, err := workerBot(c.Node.Bots, input.Text(fs, "bot"))
	if err != nil {
		return err
	}
	bot.HasWorker = true
	c.Settings.Bot = bot.Name
	c.Settings.Name = c.Node.ID
	env := worker.Environment{Variables: a.Options.Environ(), Token: bot.Token, Secrets: []string{c.AdminToken}}
	env.Simulated = bot.Seed.API != "" && !strings.Contains(bot.Seed.API, "discord.com/")
	for _, b := range c.Node.Bots {
		env.Secrets = append(env.Secrets, b.Token)
	}
	if c.offsite != nil { // without --backup-s3, the AWS variables belong to the worker's program
		env.Withheld = storageVariables
	}
	hide := redact.New(env.Secrets) // a program may read its token from a file, and print it
	c.worker = &worker.Options{
		Command: command, Settings: c.Settings, Environment: env, Dir: c.workDir,
		Hide: func(line string) string { return c.Node.Hide(hide(line)) },
	}
	if !c.InRelease(c.Node.DataDir) { // a deploy would delete the add-on, and no worker could start
		c.worker.AddonDir = filepath.Join(c.Node.DataDir, addonDir)
	}
	return nil
}

// workerBot returns the bot that --bot names, or the only one.
func workerBot(bots []*node.Bot, name string) (*node.Bot, error) {
	switch i := slices.IndexFunc(bots, func(b *node.Bot) bool { return b.Name == name }); {
	case i >= 0:
		return bots[i], nil
	case name != "":
		return nil, terminal.Usagef("--bot: bot %q is not configured on this node", name)
	case len(bots) > 1:
		return nil, terminal.Usagef(
			"there are %d bots: use --bot to choose the one that the worker belongs to", len(bots))
	}
	return bots[0], nil
}

// hurryText says what awaitLeave does at further signals.
const hurryText = "a second signal stops without waiting for a replacement worker, and a third exits immediately"

// awaitLeave runs leave, which hands the worker over after a first signal, and waits until leave returns or a fatal
// error arrives. A second signal calls hurry, unless hurry is nil. Any further signal ends the process.
func awaitLeave(leave, hurry func(), signals <-chan os.Signal, fatal <-chan error, log *zap.Logger) error {
	left := make(chan struct{})
	go func() {
		defer close(left)
		leave()
	}()
	for last := time.Now(); ; {
		select {
		case <-left:
			return nil
		case err := <-fatal:
			return err
		case <-signals:
			if time.Since(last) < DuplicateSignal {
				continue
			}
			if hurry == nil {
				return stoppedHard(log)
			}
			hurry()
			last = time.Now()
			hurry = nil
			log.Info("stopping the worker after its current events, without waiting for a replacement")
		}
	}
}

// stoppedHard ends a process that was signalled again while it stopped.
func stoppedHard(log *zap.Logger) error {
	log.Warn("received another signal; exiting immediately", zap.String("code", "stopped_hard"))
	return terminal.ExitError{Code: errs.ExitFailed}
}
