package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/config"
	"github.com/botnode/botnode/cli/deploy"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// setupCommand returns `botnode setup`. This file reads its command line, and package setup does the work.
func (a *app) setupCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "setup [HOST...] [-- COMMAND [ARG...]]", Short: "Set up the bot on one machine or three, over ssh",
		Args: cobra.ArbitraryArgs,
		Long: "Run the bot of this folder on the HOSTs, which are [USER@]HOST[:PORT] and have Linux with systemd. " +
			"setup looks at them, shows its plan, and asks. Then it installs botnode, makes the cluster, " +
			"brings in the bot's token, data and secrets, deploys, and saves a backup. " +
			"A bot from pm2 brings its command, variables, memory limit and schedule along. " +
			"A bot of the Go framework needs no COMMAND: setup builds this folder for the hosts.\n\n" +
			"It is safe to interrupt and to run again. Name all hosts that the cluster is to have: " +
			"new ones join, and wiped ones are replaced. Hosts that run another bot take this one beside it. " +
			"Without HOSTs or a COMMAND, those of the project file count.",
		Example: "  botnode setup root@a root@b root@c -- node bot.js\n" +
			"  botnode setup root@a --from me@old:bot -- python bot.py\n" +
			"  botnode setup root@a root@b root@d --remove c\n" +
			"  botnode setup root@d root@e root@f --restore\n" +
			"  botnode setup --uninstall",
	}
	var o setup.Options
	fs := c.Flags()
	fs.Bool("yes", false, "don't ask; it implies none of --from, --remove, --upgrade, --restore and --uninstall")
	fs.BoolVar(&o.DryRun, "dry-run", false, "show the plan and the problems, and change nothing")
	fs.String("from", "",
		"take the bot's data and secrets from `HOST:DIR`, where it has run so far; . for this folder")
	fs.StringArray("files", nil,
		"`PATH` of the bot's data, to replicate; may be repeated; '' for none; later it fetches what was left behind "+
			"(default: all that differs from the release, but code, logs and caches)")
	fs.StringArrayVar(&o.Leave, "leave", nil,
		"`PATH` in the old folder, or variable of its container, that isn't to be taken along; may be repeated")
	fs.StringArrayVar(&o.Accept, "accept", nil,
		"go on although a container's `ITEM`, which a refusal names, can't be carried over; may be repeated")
	fs.StringArrayVar(&o.NotBots, "not-bot", nil,
		"`ENTRY` that a refusal names, and that isn't the bot; later runs remember it; may be repeated; '' forgets all")
	fs.StringVar(&o.PM2App, "pm2-app", "", "the bot's `NAME` among several apps of pm2; none takes nothing from pm2")
	fs.String("install", "", "shell `COMMAND` that installs the dependencies, as in botnode deploy")
	fs.String("build", "", "shell `COMMAND` to run after the install, as in botnode deploy")
	fs.StringArrayVar(&o.Include, "include", nil, "`PATH` to deploy although git ignores it; may be repeated")
	fs.StringVar(&o.BackupS3, "backup-s3", "",
		"have the nodes copy their backups to `URL`, https://HOST/BUCKET/PREFIX, with this computer's keys for S3")
	fs.StringArray("remove", nil, "take `HOST` out of the cluster; may be repeated")
	fs.BoolVar(&o.Upgrade, "upgrade", false, "bring the hosts to this version of botnode, one at a time")
	fs.BoolVar(&o.Restore, "restore", false,
		"restore the newest backup and the bot's newest files onto hosts that have no cluster")
	fs.StringVar(&o.Backup, "backup", "", "with --restore, the `FILE` to restore instead")
	fs.StringVar(&o.RestoreFiles, "restore-files", "",
		"with --restore, take the bot's files from `HOST`, or with the word backup from that (default: the newest)")
	fs.StringVar(&o.KeyFile, "key-file", "",
		"with --restore, the `FILE` with the backup's key (default: the project's)")
	fs.BoolVar(&o.Uninstall, "uninstall", false,
		"save the bot's code, files and variables in your home folder, and remove the bot from its hosts")
	fs.StringArray("addr", nil,
		"`HOST=IP`: where the other hosts reach HOST; may be repeated (default: where ssh arrives)")
	fs.StringArray("node-env", nil,
		"`NAME=VALUE` for all nodes, such as BOTNODE_LOGS_KEEP=30d; NAME= removes it; may be repeated")
	fs.StringVar(&o.Binary, "binary", "",
		"`PATH` of a release's files, or of a checkout, for hosts with another system or processor")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := a.checkNoCommandAmongHosts(cmd, args); err != nil {
			return err
		}
		if err := readSetupFlags(&o, cmd, args); err != nil {
			return err
		}
		if err := prepareUninstall(&o, cmd); err != nil {
			return err
		}
		config.WarnOfOverridden(a.Printer, o.Settings)
		return a.runSetup(cmd.Context(), o, input.BoolFlag(fs, "yes"))
	}
	return c
}

func readSetupFlags(o *setup.Options, cmd *cobra.Command, args []string) (err error) {
	fs := cmd.Flags()
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		if o.Command, err = pack.CommandForNodes(runtime.GOOS, ".", args[dash:]); err != nil {
			return &terminal.UsageError{Err: err}
		}
		args = args[:dash]
	}
	if o.Hosts, err = ssh.ParseHosts(args); err != nil {
		return &terminal.UsageError{Err: err}
	}
	if o.Remove, err = ssh.ParseHosts(repeated(fs, "remove")); err != nil {
		return terminal.Usagef("--remove: %w", err)
	}
	o.FromHere = input.Text(fs, "from") == "."
	if fs.Changed("from") && !o.FromHere {
		if o.From, err = setup.ParseFolder(input.Text(fs, "from")); err != nil {
			return terminal.Usagef("--from: %w", err)
		}
	}
	if fs.Changed("files") {
		o.Files = slices.DeleteFunc(repeated(fs, "files"), func(path string) bool { return path == "" })
		o.Files = append([]string{}, o.Files...) // nil would leave the choice to setup
	}
	if fs.Changed("install") {
		o.Install = new(input.Text(fs, "install"))
	}
	if fs.Changed("build") {
		o.Build = new(input.Text(fs, "build"))
	}
	if !o.Restore && o.Backup+o.KeyFile+o.RestoreFiles != "" {
		return terminal.Usagef("--backup, --key-file and --restore-files need --restore")
	}
	if o.Addrs, err = readAddrs(repeated(fs, "addr")); err != nil {
		return err
	}
	o.Settings, err = readNodeEnv(repeated(fs, "node-env"))
	return err
}

// prepareUninstall refuses the flags that --uninstall would ignore, and names the folder for the bot. That is in the
// user's home, where he finds it, and not in the bot's folder, from where git might take its secrets.
func prepareUninstall(o *setup.Options, cmd *cobra.Command) (err error) {
	if !o.Uninstall {
		return nil
	}
	if len(o.Command) > 0 {
		err = terminal.Usagef("--uninstall takes no command")
	}
	cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains([]string{"uninstall", "yes", "dry-run", "remove"}, f.Name) {
			err = terminal.Usagef("--uninstall and --%s don't go together", f.Name)
		}
	})
	home, homeErr := os.UserHomeDir()
	dir, dirErr := os.Getwd()
	o.ExportDir = filepath.Join(home, filepath.Base(dir)+"-uninstalled-"+time.Now().Format("20060102-150405"))
	return cmp.Or(err, homeErr, dirErr)
}

// repeated returns the values of a flag that may be repeated.
func repeated(fs *pflag.FlagSet, name string) []string {
	values, _ := fs.GetStringArray(name) // the flag has that type
	return values
}

func readAddrs(pairs []string) (map[string]string, error) {
	addrs := map[string]string{}
	for _, pair := range pairs {
		name, ip, _ := strings.Cut(pair, "=")
		host, hostErr := ssh.ParseHost(name)
		addr, err := netip.ParseAddr(ip)
		if hostErr != nil || err != nil || !addr.IsGlobalUnicast() || addr.Zone() != "" {
			return nil, terminal.Usagef(
				"--addr %s: expected HOST=IP, with an address that other machines can reach", pair)
		}
		addrs[host.Name] = addr.String()
	}
	return addrs, nil
}

// readNodeEnv refuses the settings that a node wouldn't start with, or wouldn't know.
func readNodeEnv(pairs []string) (map[string]string, error) {
	settings := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, terminal.Usagef("--node-env: expected NAME=VALUE")
		}
		settings[name] = value
	}
	if unknown := input.UnknownVariables(pairs, nil); len(unknown) > 0 {
		return nil, terminal.Usagef("--node-env: %s", unknown[0])
	}
	start := pflag.NewFlagSet("start", pflag.ContinueOnError)
	input.AddFlags(start, input.ScopeStart, input.ScopeSeed)
	if err := environOf(settings, nil).Fill(start, input.ScopeStart, input.ScopeSeed); err != nil {
		return nil, terminal.Usagef("--node-env %w", err)
	}
	return settings, nil
}

// environOf returns an environment that has some variables of its own, and the others of rest, which may be nil.
func environOf(own map[string]string, rest input.Environ) input.Environ {
	return func(name string) (string, bool) {
		if value, ok := own[name]; ok || rest == nil {
			return value, ok
		}
		return rest(name)
	}
}

func (a *app) runSetup(ctx context.Context, o setup.Options, yes bool) (err error) {
	if o.Dir, err = os.Getwd(); err != nil {
		return err
	}
	o.Version = a.Version
	o.Env = a.Env
	o.Out = remote.VisibleWriter{W: a.Out}
	o.BotToken = a.localBotToken
	o.Ago = func(t time.Time) string { return terminal.TimeAgo(t.UnixMilli()) }
	o.Decrypt = func(sealed io.ReadSeeker, keyFile string) (io.ReadSeekCloser, error) {
		plain, err := backup.DecryptToTemp(sealed, keyFile)
		if err != nil {
			return nil, err
		}
		return plain, nil
	}
	o.SizeAndAge = func(bytes int64, changed time.Time) string {
		return terminal.BytesText(uint64(max(bytes, 0))) + ", changed " + terminal.TimeAgo(changed.UnixMilli())
	}
	o.Confirm = a.confirmPlan
	o.Choose = a.askForNumber
	input := a.Stdin
	if yes {
		o.Confirm = nil
		o.Choose = nil
		input = nil
	}
	o.Deploy = func(ctx context.Context, c *api.Client, flags []string) error {
		return a.runThrough(ctx, c, append([]string{"deploy"}, flags...), input)
	}
	o.Resume = func(ctx context.Context, c *api.Client) error { return a.runThrough(ctx, c, []string{"resume"}, nil) }
	return setup.Run(ctx, o)
}

// localBotToken finds the bot's token as `botnode start` does. It returns "" if there is none.
func (a *app) localBotToken() (string, error) {
	token, err := a.Env.BotToken("", "BOTNODE_TOKEN", "DISCORD_TOKEN")
	if errors.Is(err, input.ErrNoToken) {
		token, _, err = start.WorkerToken(a.Env)
	}
	if errors.Is(err, input.ErrNoToken) {
		return "", nil
	}
	return token, err
}

func (a *app) confirmPlan(ctx context.Context) error {
	asker := deploy.Plan{Printer: a.Printer, Answers: deploy.Answers(a.Caller)}
	yes, answered := asker.Ask(ctx, "Go on?")
	switch {
	case !answered:
		return errs.WithHint(terminal.Usagef("confirmation is required"),
			"pass --yes, or run the command in a terminal")
	case !yes:
		return fmt.Errorf("%w: not confirmed; nothing was changed", errs.ErrRefused)
	}
	return nil
}

// askForNumber asks until the user types a number from 1 to most. It returns 0 if nobody answers.
func (a *app) askForNumber(ctx context.Context, question string, most int) int {
	for answers := deploy.Answers(a.Caller); answers != nil; {
		a.Printf("%s [1-%d] ", question, most)
		line, err := deploy.ReadLine(ctx, answers)
		if number, _ := strconv.Atoi(strings.TrimSpace(line)); number >= 1 && number <= most {
			return number
		}
		if err != nil { // /dev/null looks like a terminal
			a.Printf("\n")
			break
		}
	}
	return 0
}

// runThrough runs a command of botnode at the node of a client, whatever the user's variables say.
func (a *app) runThrough(ctx context.Context, c *api.Client, args []string, input io.Reader) error {
	o := a.o
	o.Args = args
	o.Stdin = input
	o.Extra = nil
	o.LookupEnv = environOf(map[string]string{
		"BOTNODE_HTTP": c.BaseURL, "BOTNODE_ADMIN_TOKEN": c.Token, "BOTNODE_HTTP_CA": "", "BOTNODE_BOT": "",
	}, a.Env)
	inner := newApp(o)
	inner.HTTP = c.HTTP
	inner.HasOwnNetwork = true
	inner.IsForSetup = true
	return inner.root.ExecuteContext(ctx)
}
