package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/access"
	"github.com/botnode/botnode/internal/operator/errs"
)

// execCommand returns `botnode exec`. notify subscribes to the signals that end the command.
func execCommand(a *remote.Caller, notify func() (<-chan os.Signal, func())) *cobra.Command {
	c := &cobra.Command{
		Use: "exec [--stop] [--release N] -- COMMAND", Short: "Run a command once, where the bot's code and files are",
		Long: "Run COMMAND on the node that has the bot's files, in the current release, with the bot's environment. " +
			"It reaches Discord as the bot does, but gets no events. " +
			"What it writes to the replicated files is committed before exec returns. " +
			"Ctrl-C or a lost connection ends it, and what it leaves in the background ends with it. " +
			"Needs a token with the deploy right, and --accept-deploys on the node.\n\n" +
			"Exits with the command's exit code, or with 3 if the command or its writes may have been lost.",
		Example: "  botnode exec -- node deploy-commands.js\n" +
			"  botnode exec -- sqlite3 data/bot.db\n" +
			"  botnode exec --release 7 -- alembic downgrade -1\n" +
			"  botnode exec --stop -- sh -c 'node cleanup.js && node import.js'",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return terminal.Usagef("exec needs a command after --, as in -- node deploy-commands.js")
			}
			return nil
		},
	}
	c.Flags().SetInterspersed(false) // without --, the flags after the program are still the program's
	stop := c.Flags().Bool("stop", false, "stop the bot while the command runs; slash commands wait")
	release := c.Flags().Uint64("release", 0,
		"run in release `N`, even if that was rolled back; implies --stop (default: the current release)")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		signals, stopSignals := notify()
		defer stopSignals()
		s := execSession{Caller: a, execs: client.Execs()}
		args, err := commandForHosts(a, runtime.GOOS, args)
		if err != nil {
			return err
		}
		o := api.ExecOptions{Command: args, Stop: *stop}
		if c.Flags().Changed("release") {
			o.Release = release
		}
		if err := s.start(ctx, o); err != nil {
			return err
		}
		end, err := s.follow(ctx, signals)
		if err != nil {
			return s.lost(err)
		}
		s.warnOfEndedJobs(end.EndedJobs)
		return s.outcome(end)
	})
}

// execSession connects this process's streams and signals with a command on a node.
type execSession struct {
	*remote.Caller
	execs    api.ExecClient
	exec     api.Exec
	terminal *localTerminal // nil unless the command has a terminal
}

func (s *execSession) start(ctx context.Context, o api.ExecOptions) (err error) {
	ctx, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
	defer cancel()
	local := newLocalTerminal(s.Caller)
	if local != nil {
		o.Terminal = local.size()
		o.Term, _ = s.Env("TERM")
	}
	s.exec, err = s.execs.Start(ctx, o)
	if errors.Is(err, errs.ErrUnauthorized) {
		return errs.WithHint(fmt.Errorf("%w; this command needs one with the deploy right", errs.ErrUnauthorized),
			access.HintDeploy)
	}
	if err != nil {
		return err
	}
	if o.Stop || o.Release != nil {
		s.Warnf("the bot is stopped until the command on %s has ended\n", terminal.Visible(s.exec.Node))
	}
	if o.Release != nil && *o.Release != 0 {
		s.Warnf("the node first installs release %d, unless it still has it\n", *o.Release)
	}
	if s.exec.Terminal {
		s.terminal = local
	}
	return nil
}

// follow carries input, output and signals until the command has ended. It fails if it loses sight of the command.
func (s *execSession) follow(ctx context.Context, signals <-chan os.Signal) (api.ExecEnd, error) {
	if s.terminal != nil {
		defer s.terminal.makeRaw()()
	}
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	go s.sendInput(ctx) // it may wait in a read of standard input, which nothing interrupts
	go s.renewLease(ctx)
	go s.passSignals(ctx, signals, giveUp)

	printable := true
	for after := uint64(0); ; {
		once, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		out, err := s.execs.Output(once, s.exec, after, true)
		cancel()
		if cause := context.Cause(ctx); cause != nil {
			return api.ExecEnd{}, cause
		}
		if err != nil {
			return api.ExecEnd{}, err
		}
		if printable && s.print(out.Chunks) != nil { // the reader has gone, as in `| head`
			printable = false
			s.end(ctx)
		}
		if out.End != nil {
			return *out.End, nil
		}
		after = out.Next
	}
}

func (s *execSession) print(chunks []api.ExecChunk) error {
	for _, chunk := range chunks {
		to := s.Out
		if chunk.Stream == api.ExecStderr {
			to = s.ErrOut
		}
		if _, err := to.Write(chunk.Data); err != nil {
			return err
		}
	}
	return nil
}

// passSignals ends the command at the first signal, and gives up waiting for its end at the second.
func (s *execSession) passSignals(ctx context.Context, signals <-chan os.Signal, giveUp context.CancelCauseFunc) {
	var first time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
		}
		if first.IsZero() {
			first = time.Now()
			go s.end(ctx)
		} else if time.Since(first) >= start.DuplicateSignal {
			giveUp(errors.New("interrupted again"))
		}
	}
}

// end asks the node to end the command. If that fails, so does the next request for output.
func (s *execSession) end(ctx context.Context) { _ = s.execs.End(ctx, s.exec) }

// lost returns the error for a command whose end this process won't learn of.
func (s *execSession) lost(err error) error {
	err = fmt.Errorf("lost sight of the command on %s (%w); it is ended if it still runs, "+
		"and its last writes may not be committed", s.exec.Node, err)
	return errs.WithHint(terminal.CodedError{Err: err, Code: errs.ExitUnknown},
		"check what it has done before you run it again")
}

func (s *execSession) warnOfEndedJobs(processes int) {
	if processes > 0 {
		s.Warnf("the command has left a job in the background, and %s has ended it: nothing outlives an exec\n"+
			"run the job without &, nohup or setsid, and keep exec open until it is done; "+
			"a job that has to run unattended belongs in the bot's own code\n", terminal.Visible(s.exec.Node))
	}
}

// outcome returns the error with which `botnode exec` ends.
func (s *execSession) outcome(end api.ExecEnd) error {
	node := s.exec.Node
	switch {
	case end.Uncommitted != "":
		err := fmt.Errorf("the command on %s has ended with %d, but its writes may not be committed: %s",
			node, end.ExitCode, end.Uncommitted)
		return errs.WithHint(terminal.CodedError{Err: err, Code: errs.ExitUnknown},
			"check what it has done before you run it again")
	case !end.Started:
		return terminal.CodedError{Err: fmt.Errorf("the command didn't run on %s: %s", node, end.Why),
			Code: end.ExitCode}
	case end.Why != "":
		// A command that was cut short hasn't succeeded, even if it exits with 0 at SIGTERM.
		return terminal.CodedError{Err: fmt.Errorf("the command on %s was ended: %s", node, end.Why),
			Code: max(end.ExitCode, 1)}
	case end.ExitCode != 0:
		return terminal.ExitError{Code: end.ExitCode}
	}
	return nil
}
