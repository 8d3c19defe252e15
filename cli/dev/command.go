package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/worker"
)

// Command returns `botnode dev`, which runs the bot that program returns.
//
// An author's binary passes nil for beside, so its own bot always runs. The stock binary passes beside, because its
// built-in bot would get in the way of a bot in another language. With --proxy, the node then runs the bot that beside
// returns. With a worker's command, it runs no Go handlers at all.
func Command(program, beside func() cli.Program) *cobra.Command {
	var addr string
	var fresh bool
	cmd := &cobra.Command{
		Use:   "dev [flags] [-- COMMAND [ARG...]]",
		Short: "Talk to the bot at a prompt, without a token or a network",
		Long: `Dev runs the bot on one in-memory node against a simulated Discord. Each line that you type is sent
as a user's message. Dev prints the bot's messages, its other API requests, and the node's warnings.

Lines that start with a colon are commands; ":help" lists them. "/hello" runs a slash command, as in
Discord. At the end of the input, dev waits for pending events and exits. If the input isn't a
terminal there is no prompt, and the exit code is 1 if a line was rejected or a handler failed:

    printf '!ping\n' | botnode dev

To run an unmodified discord.js or discord.py bot, put its command after --. Its output goes to
standard error. Only Discord is simulated: the bot reads and writes its real files and databases.

    botnode dev -- node bot.js

With --proxy, a bot in any language can connect through the node's proxy. Dev prints the REST and
gateway URLs and a fixed client key, and keeps running after the end of the input, until Ctrl-C or
:quit. botnode's built-in ping bot doesn't run in this mode.

    botnode dev --proxy

With --new-application, the simulated Discord rejects privileged intents, as Discord does for an
application that hasn't enabled them.`,
		Args:          start.WorkerArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, command []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), terminal.StopSignals()...)
			defer stop()
			if beside != nil {
				switch {
				case addr != "":
					program = beside
				case len(command) > 0:
					program = noHandlers
				}
			}
			out := stoppingWriter{cmd.OutOrStdout(), stop}
			return Run(ctx, Options{
				Program: program, Stdin: cmd.InOrStdin(), Stdout: out, Stderr: cmd.ErrOrStderr(),
				Prompt: terminal.IsTerminal(cmd.InOrStdin()), Timeout: 30 * time.Second, Proxy: addr,
				NewApplication: fresh,
				Command:        command,
			})
		},
	}
	cmd.Flags().StringVar(&addr, "proxy", "", "serve the proxy for bots in any language on this loopback `address`")
	cmd.Flags().Lookup("proxy").NoOptDefVal = "127.0.0.1:7301"
	cmd.Flags().BoolVar(&fresh, "new-application", false,
		"reject privileged intents, as Discord does until they are enabled")
	return cmd
}

// stoppingWriter calls stop when its reader has gone, as in `botnode dev | head`.
type stoppingWriter struct {
	w    io.Writer
	stop func()
}

// Write implements io.Writer.
func (s stoppingWriter) Write(b []byte) (int, error) {
	n, err := s.w.Write(b)
	if err != nil {
		s.stop()
	}
	return n, err
}

// noHandlers is the program of a node whose worker is the bot. The worker adds the intents that it needs.
func noHandlers() cli.Program {
	return cli.Program{Program: node.Program{Intents: discord.IntentsDefault}}
}

// Options configure Run. Prompt, Proxy, NewApplication and Command may be left out.
type Options struct {
	// Program makes an instance of the bot, for each start of the node.
	Program func() cli.Program
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer
	// Prompt prints a prompt before each line, for interactive use.
	Prompt bool
	// Timeout bounds how long one line may take to be handled.
	Timeout time.Duration
	// Proxy is the address on which bots in any language are served, "" for none.
	Proxy string
	// NewApplication makes the simulated Discord refuse privileged intents, as Discord does for a new application.
	NewApplication bool
	// Command is run as the bot's worker; nil for none.
	Command []string

	// dir is the worker's working directory. It is read only once, with its symbolic links unresolved, so that :restart
	// follows a link that has been changed meanwhile.
	dir string
}

// Run runs the bot until the input ends, the user quits, or ctx ends.
func Run(ctx context.Context, o Options) error {
	o.dir = worker.WorkingDir()
	if len(o.Command) > 0 {
		_, _ = fmt.Fprintln(o.Stderr, "note: only Discord is simulated; the bot writes to its real files and databases")
	}
	s, err := startSession(ctx, o)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	err = s.run(ctx)
	s.close() // a handler may still fail while the session closes
	if err == nil && !o.Prompt && s.failed.Load() {
		return errFailed
	}
	return err
}

// errFailed ends a script after failures that were already printed.
var errFailed = errors.New("dev: an input line was rejected or a handler failed: see above")

func (s *session) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.o.Prompt {
		s.greet()
	}
	if s.o.Proxy != "" {
		s.printProxyInfo()
	}
	return s.serve(ctx, lines(ctx, s.o.Stdin))
}
