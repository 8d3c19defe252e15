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
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/network/outbound"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/system/proctable"
	"github.com/botnode/botnode/node"
)

// Program is a bot's own code.
type Program struct {
	// Name is the bot's name in the cluster. If it is "", a binary's only program takes the name of
	// the only bot in the configuration file; otherwise it is DefaultBot.
	Name string
	// Named, if set, is called with the final name, before the other callbacks.
	Named func(name string)
	// Settings, if set, receives the author's own settings before the node is created: the app: section of the
	// configuration file, overridden by the app: of the bot's section. An error from it is a configuration error.
	Settings func(app map[string]any) error
	// Configure, if set, receives the same settings as a YAML mapping, so that the program's own
	// types decide what a value means. Its error may wrap a YAML error, which carries the line.
	Configure func(app *yaml.Node) error
	// Commands has the names of the commands that the program registers at Discord.
	Commands []string
	node.Program
}

// DefaultBot is the name of the bot where there is only one.
const DefaultBot = "default"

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
	Programs []Program
	// Builtins are the bots that --builtin names. "none" needs no entry.
	Builtins map[string]func() Program
	// Extra are additional commands.
	Extra []*cobra.Command
	// Host is nil outside of tests.
	Host Host
}

// hasExtra reports whether the bot's author has added a command with this name or alias.
func (o *Options) hasExtra(name string) bool {
	return slices.ContainsFunc(o.Extra, func(c *cobra.Command) bool { return c.Name() == name || c.HasAlias(name) })
}

// usageError is a mistake in the command line or the configuration. It has its own exit code, because restarting the
// program won't help.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error {
	return &usageError{fmt.Errorf(format, args...)}
}

// exitError ends the program with a code of its own and without a message.
type exitError struct{ code int }

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", e.code) }

// codedError is reported like any error, and has an exit code of its own.
type codedError struct {
	error
	code int
}

// app is one run of the command line.
type app struct {
	*caller
	o     Options
	start *starter
	root  *cobra.Command
}

// Run runs the command line and returns the exit code: errs.ExitDone and so on.
func Run(ctx context.Context, o Options) int {
	stopCollecting := proctable.CollectOrphans()
	defer stopCollecting()
	a := newApp(o)
	defer a.http.CloseIdleConnections()
	cmd, err := a.root.ExecuteContextC(ctx)
	return a.exit(cmd, err)
}

func newApp(o Options) *app {
	if o.Name == "" {
		o.Name = stockName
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
	p := &printer{name: o.Name, out: o.Stdout, errOut: o.Stderr, style: newStyle(o.Stdout, o.LookupEnv)}
	p.backupTaken = o.hasExtra("backup")
	a.caller = &caller{
		printer: p, version: o.Version, stdin: o.Stdin, env: o.LookupEnv, environ: o.Environ,
		flags: func() *pflag.FlagSet { return a.root.PersistentFlags() },
		http:  &http.Client{Transport: outbound.NewTransport(outbound.Defaults(nil))},
	}
	a.start = &starter{printer: p, o: o, env: o.LookupEnv, signals: notify}
	if o.Host != nil {
		a.http = &http.Client{Transport: o.Host}
		a.start.signals = func() (<-chan os.Signal, func()) { return o.Host.Signals(), func() {} }
	}
	a.root = a.command()
	a.named = nameIn(a.root)
	a.renameInHelp(a.root)
	return a
}

// exit reports an error and returns the exit code.
func (a *app) exit(cmd *cobra.Command, err error) int {
	defer a.start.flushLog()
	if err == nil {
		return errs.ExitDone
	}
	if own, ok := errors.AsType[exitError](err); ok {
		return own.code
	}
	_, _ = fmt.Fprintf(a.errOut, "%s: %s\n", a.o.Name, visibleLines(a.withProgramName(err.Error())))
	if hint := errs.Hint(err); hint != "" {
		_, _ = fmt.Fprintf(a.errOut, "  hint: %s\n", visibleLines(a.withProgramName(hint)))
	}
	if strings.Contains(err.Error(), redact.Hidden) {
		_, _ = fmt.Fprintf(a.errOut, "  hint: %s\n", a.withProgramName(hintHidden))
	}
	_, usage := errors.AsType[*usageError](err)
	if (usage || errors.Is(err, errs.ErrBadRequest)) && a.mayHaveLostDash(cmd) {
		_, _ = fmt.Fprintf(a.errOut, "  hint: %s\n", hintQuoteDash)
	}
	if coded, ok := errors.AsType[codedError](err); ok {
		return coded.code
	}
	if !usage {
		return errs.ExitCode(err)
	}
	if errs.Hint(err) == "" && cmd != nil {
		_, _ = fmt.Fprintf(a.errOut, "  see `%s --help`\n", cmd.CommandPath())
	}
	return errs.ExitUsage
}

// command puts all commands together.
func (a *app) command() *cobra.Command {
	root := group(a.o.Name, "Run a fault-tolerant Discord bot", nil)
	root.Long = a.o.Name + " keeps a Discord bot online through crashes, deploys and machine failures."
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.SetArgs(a.o.Args)
	root.SetIn(a.o.Stdin)
	root.SetOut(a.out)
	root.SetErr(a.errOut)
	root.SetFlagErrorFunc(flagError)
	addFlags(root.PersistentFlags(), scopeGlobal)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		return a.env.fill(cmd.Root().PersistentFlags(), scopeGlobal)
	}
	view := viewCommands{a.caller}
	nodes := nodeCommands{a.caller}
	shards := shardCommands{a.caller}
	secrets := secretCommands{a.caller}
	snapshots := backupCommands{a.caller}
	root.AddCommand(
		a.start.command(), a.start.runCommand(), a.versionCommand(),
		nodes.init(), nodes.join(), nodes.leave(), nodes.command(), nodes.leader(),
		nodes.drain("drain", true), nodes.drain("undrain", false),
		view.statusCommand(), view.wait(), view.doctor(a.doctorDiscord()),
		view.debug(), view.cache(), whyCommand(a.caller),
		shards.command(), shards.takeover(), shards.reshard(),
		kvCommands{a.caller}.command(), eventCommands{a.caller}.command(),
		deadLetterCommands{a.caller}.command(), timerCommands{a.caller}.command(),
		configCommands{a.caller, a.start}.command(), botCommands{a.caller}.command(),
		workerCommands{a.caller}.command(),
		secrets.clientKeys(), secrets.joinTokens(), secrets.adminTokens(), secrets.botToken(), secrets.tls(),
		snapshots.command(), snapshots.recover(), nodes.upgrade(),
		a.forget(),
	)
	deploys := deployCommands{a.caller}
	files := fileCommands{a.caller}
	for _, c := range []*cobra.Command{
		consoleCommand(a.caller),
		deploys.deploy(), deploys.rollback(), deploys.releases(), files.command(), errorsCommand(a.caller),
		logsCommand(a.caller),
		envCommands{a.caller}.command(),
		snapshots.unhold(),
		a.execCommand(), a.setupCommand(),
		workerCommands{a.caller}.stop(), workerCommands{a.caller}.resume(), workerCommands{a.caller}.restart(),
	} {
		if !a.o.hasExtra(c.Name()) { // an author's command may have had the name first
			root.AddCommand(c)
		}
	}
	a.versionFlag(root)
	normalizeFlagValues(root)
	root.AddCommand(a.o.Extra...)
	root.InitDefaultCompletionCmd()
	markUsageErrors(root)
	addHelpAll(root, "list all commands")
	setHelp(root, everydayOf(&a.o))
	return root
}

// group returns a command that only has subcommands.
func group(use, short string, aliases []string, subs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, Aliases: aliases, Args: cobra.ArbitraryArgs,
		SuggestionsMinimumDistance: 2,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return runGroup(cmd)
			}
			return unknownCommandError(cmd, args[0])
		},
	}
	c.AddCommand(subs...)
	return c
}

// runGroup runs a group that was called without a subcommand. Called by an alias, such as `nodes`, the group runs its
// list command. Called by its name, such as `node`, it prints its help.
func runGroup(cmd *cobra.Command) error {
	for _, sub := range cmd.Commands() {
		if sub.Name() == "list" && cmd.CalledAs() != cmd.Name() {
			sub.SetContext(cmd.Context())
			return sub.RunE(sub, nil)
		}
	}
	return cmd.Help()
}

// exactly requires one argument for each name, and lists the names in its error.
func exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return nil
		}
		if len(names) == 0 {
			return usagef("%s takes no arguments, but got %q", cmd.CommandPath(), args[0])
		}
		if len(args) > len(names) {
			return usagef("%s takes only %s, but got %d arguments",
				cmd.CommandPath(), strings.Join(names, " "), len(args))
		}
		return usagef("%s needs %s", cmd.CommandPath(), strings.Join(names, " "))
	}
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: exactly(),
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
		library = " (" + stockName + " " + a.o.Library + ")"
	}
	a.printf("%s %s%s\n", a.o.Name, a.o.Version, library)
}
