package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/cluster"
	"github.com/botnode/botnode/cli/config"
	"github.com/botnode/botnode/cli/deploy"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/network/outbound"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/system/proctable"
)

// Program is a bot's own code.
type Program = start.Program

// Options configure the command line.
type Options struct {
	Name    string   // the program's name, "botnode" by default
	Version string   // the program's version
	Library string   // version of the botnode library; "" if it is the program's own version
	Args    []string // without the program's name
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer
	// LookupEnv reads the environment; nil is os.LookupEnv.
	LookupEnv func(string) (string, bool)
	// Environ lists the environment. If Environ and LookupEnv are both nil, os.Environ is used. If only Environ is nil,
	// the list is empty.
	Environ func() []string
	// Programs are the bots of this program. If there are none, each configured bot runs the entry
	// of Builtins that --builtin names.
	Programs []start.Program
	// Builtins are the bots that --builtin names. "none" needs no entry.
	Builtins map[string]func() start.Program
	// Extra are additional commands.
	Extra []*cobra.Command
	// Host is nil outside of tests.
	Host start.Host
}

// hasExtra reports whether the bot's author has added a command with this name or alias.
func (o *Options) hasExtra(name string) bool {
	return slices.ContainsFunc(o.Extra, func(c *cobra.Command) bool { return c.Name() == name || c.HasAlias(name) })
}

// app is one run of the command line.
type app struct {
	*remote.Caller
	o     Options
	start *start.Starter
	root  *cobra.Command
}

// Run runs the command line and returns the exit code: errs.ExitDone and so on.
func Run(ctx context.Context, o Options) int {
	stopCollecting := proctable.CollectOrphans()
	defer stopCollecting()
	a := newApp(o)
	defer a.HTTP.CloseIdleConnections()
	cmd, err := a.root.ExecuteContextC(ctx)
	return a.exit(cmd, err)
}

func newApp(o Options) *app {
	if o.Name == "" {
		o.Name = terminal.StockName
	}
	if o.LookupEnv == nil {
		o.LookupEnv = os.LookupEnv
		if o.Environ == nil {
			o.Environ = os.Environ
		}
	}
	if o.Environ == nil {
		o.Environ = func() []string { return nil }
	}
	if o.Stdin == nil {
		o.Stdin = strings.NewReader("")
	}
	if o.Stdout == nil {
		o.Stdout = io.Discard
	}
	if o.Stderr == nil {
		o.Stderr = io.Discard
	}
	if o.Args == nil {
		o.Args = []string{} // with nil, cobra would use os.Args
	}
	a := &app{o: o}
	p := &terminal.Printer{Name: o.Name, Out: o.Stdout, ErrOut: o.Stderr,
		Style: terminal.NewStyle(o.Stdout, o.LookupEnv)}
	p.BackupTaken = o.hasExtra("backup")
	a.Caller = &remote.Caller{
		Printer: p, Version: o.Version, Stdin: o.Stdin, Env: o.LookupEnv, Environ: o.Environ,
		Flags: func() *pflag.FlagSet { return a.root.PersistentFlags() },
		HTTP:  &http.Client{Transport: outbound.NewTransport(outbound.Defaults(nil))},
	}
	a.Intercept = func(cmd *cobra.Command, client *api.Client, args []string) (bool, error) {
		return deploy.RunForGoBot(a.Caller, cmd, client, args)
	}
	a.start = &start.Starter{Printer: p, Env: o.LookupEnv, Signals: terminal.Notify, Options: start.Options{
		Version: o.Version, Environ: o.Environ, Programs: o.Programs, Builtins: o.Builtins, Host: o.Host,
	}}
	if o.Host != nil {
		a.HTTP = &http.Client{Transport: o.Host}
		a.HasOwnNetwork = true
		a.start.Signals = func() (<-chan os.Signal, func()) { return o.Host.Signals(), func() {} }
	}
	a.root = a.command()
	a.Named = terminal.NameIn(a.root)
	a.RenameInHelp(a.root)
	return a
}

// exit reports an error and returns the exit code.
func (a *app) exit(cmd *cobra.Command, err error) int {
	defer a.start.FlushLog()
	if err == nil {
		return errs.ExitDone
	}
	if own, ok := errors.AsType[terminal.ExitError](err); ok {
		return own.Code
	}
	_, _ = fmt.Fprintf(a.ErrOut, "%s: %s\n", a.o.Name, terminal.VisibleLines(a.WithProgramName(err.Error())))
	if hint := errs.Hint(err); hint != "" {
		_, _ = fmt.Fprintf(a.ErrOut, "  hint: %s\n", terminal.VisibleLines(a.WithProgramName(hint)))
	}
	if strings.Contains(err.Error(), redact.Hidden) {
		_, _ = fmt.Fprintf(a.ErrOut, "  hint: %s\n", a.WithProgramName(terminal.HintHidden))
	}
	_, usage := errors.AsType[*terminal.UsageError](err)
	if (usage || errors.Is(err, errs.ErrBadRequest)) && a.mayHaveLostDash(cmd) {
		_, _ = fmt.Fprintf(a.ErrOut, "  hint: %s\n", hintQuoteDash)
	}
	if coded, ok := errors.AsType[terminal.CodedError](err); ok {
		return coded.Code
	}
	if !usage {
		return errs.ExitCode(err)
	}
	if errs.Hint(err) == "" && cmd != nil {
		_, _ = fmt.Fprintf(a.ErrOut, "  see `%s --help`\n", cmd.CommandPath())
	}
	return errs.ExitUsage
}

// yieldingCommands are left out if an author's command has their name, since that command may have had it first.
var yieldingCommands = []string{
	"console", "deploy", "rollback", "releases", "files", "errors", "logs", "env", "unhold", "exec", "setup", "stop",
	"resume", "restart",
}

// command puts all commands together.
func (a *app) command() *cobra.Command {
	root := terminal.Group(a.o.Name, "Run a fault-tolerant Discord bot", nil)
	root.Long = a.o.Name + " keeps a Discord bot online through crashes, deploys and machine failures."
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.SetArgs(a.o.Args)
	root.SetIn(a.o.Stdin)
	root.SetOut(a.Out)
	root.SetErr(a.ErrOut)
	root.SetFlagErrorFunc(terminal.FlagError)
	input.AddFlags(root.PersistentFlags(), input.ScopeGlobal)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		return a.Env.Fill(cmd.Root().PersistentFlags(), input.ScopeGlobal)
	}
	startCommand := a.start.Command()
	addHelpAll(startCommand, "list all flags")
	signals := func() (<-chan os.Signal, func()) { return a.start.Signals() }
	for _, c := range slices.Concat(
		[]*cobra.Command{startCommand, a.start.RunCommand(), a.versionCommand(), a.setupCommand()},
		[]*cobra.Command{config.Command(a.Caller, a.start)},
		deploy.Commands(a.Caller, signals),
		inspect.Commands(a.Caller, a.doctorDiscord()),
		cluster.Commands(a.Caller),
		backup.Commands(a.Caller),
	) {
		if !slices.Contains(yieldingCommands, c.Name()) || !a.o.hasExtra(c.Name()) {
			root.AddCommand(c)
		}
	}
	a.versionFlag(root)
	input.NormalizeFlagValues(root)
	root.AddCommand(a.o.Extra...)
	root.InitDefaultCompletionCmd()
	terminal.MarkUsageErrors(root)
	addHelpAll(root, "list all commands")
	setHelp(root, everydayOf(&a.o))
	return root
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: terminal.Exactly(),
		Run: func(*cobra.Command, []string) { a.printVersion() },
	}
}

// versionFlag gives the root command --version. Cobra's built-in version flag isn't used, because it would also take
// -v.
func (a *app) versionFlag(root *cobra.Command) {
	asked := root.Flags().Bool("version", false, "print the version")
	run := root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if !*asked {
			return run(cmd, args)
		}
		a.printVersion()
		return nil
	}
}

func (a *app) printVersion() {
	library := ""
	if a.o.Library != "" {
		library = " (" + terminal.StockName + " " + a.o.Library + ")"
	}
	a.Printf("%s %s%s\n", a.o.Name, a.o.Version, library)
}
