package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file has what the commands for workers do for a bot of the Go framework, which is its nodes' binary.

// goCommands are the commands that work in the folder of a bot in Go, if setup has installed it.
var goCommands = map[string]func(*goCall, context.Context) error{
	"deploy": (*goCall).deploy, "rollback": (*goCall).rollback, "releases": (*goCall).releases,
	"restart": (*goCall).restart, "env list": (*goCall).listEnv,
	"env set": (*goCall).changeEnv, "env unset": (*goCall).changeEnv, "env import": (*goCall).changeEnv,
}

// goFlags are the flags of those commands that apply. A bot in Go never waits for a quiet moment, so --now is harmless.
var goFlags = []string{"json", "timeout", "watch", "yes", "now", "help"}

// insteadForGo says what a bot in Go has in place of the commands that are only for workers.
var insteadForGo = map[string]string{
	"stop":   "it runs as long as its nodes do: stop those, as with `systemctl stop botnode` on each host",
	"resume": "it runs as long as its nodes do: start those, as `botnode setup` does",
	"exec":   "`botnode kv` reads and changes its store",
	"files":  "its data is in the store: see `botnode kv` and `botnode backup`",
	"worker": "`botnode status` shows its nodes, which are its only processes",
}

// goCall is one run of a command of goCommands.
type goCall struct {
	*remote.Caller
	cmd      *cobra.Command
	client   *api.Client
	args     []string
	progress *terminal.Printer
}

// RunForGoBot runs or refuses a command for workers if the target is a bot in Go. Otherwise isHandled is false.
func RunForGoBot(a *remote.Caller, cmd *cobra.Command, client *api.Client, args []string) (isHandled bool, err error) {
	name := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
	group, _, _ := strings.Cut(name, " ")
	run := goCommands[name]
	switch {
	case run == nil && insteadForGo[group] == "", !targetsGoBot(cmd.Context(), a, client):
		return false, nil
	case run == nil:
		err := fmt.Errorf("%w: this bot is in Go, and `botnode %s` is only for workers", errs.ErrRefused, name)
		return true, errs.WithHint(err, insteadForGo[group])
	case !a.Target.InGo:
		err := fmt.Errorf("%w: this bot is in Go, so `botnode %s` works only in the folder from which `botnode setup` "+
			"has installed it, without BOTNODE_HTTP and BOTNODE_ADMIN_TOKEN", errs.ErrRefused, name)
		return true, errs.WithHint(err, "on nodes that you have started yourself, change the binary or its "+
			"environment, and restart one node at a time (docs/upgrade.md)")
	}
	call := &goCall{Caller: a, cmd: cmd, client: client, args: args, progress: new(*a.Printer)}
	return true, call.run(run)
}

// targetsGoBot asks the node unless a project file tells.
func targetsGoBot(ctx context.Context, a *remote.Caller, client *api.Client) bool {
	if a.Target.BotFolder != "" || a.IsForSetup {
		return a.Target.InGo
	}
	ctx, cancel := context.WithTimeout(ctx, remote.OptionalReadTimeout)
	defer cancel()
	program, _ := client.Program(ctx) // the command itself reports a node that doesn't answer
	return program.InGo
}

func (c *goCall) run(body func(*goCall, context.Context) error) (err error) {
	c.cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains(goFlags, f.Name) {
			err = terminal.Usagef("--%s doesn't apply to a bot in Go", f.Name)
		}
	})
	if err != nil {
		return err
	}
	if c.wantsJSON() {
		c.progress.Out = c.ErrOut
	}
	return body(c, c.cmd.Context())
}

func (c *goCall) wantsJSON() bool {
	return c.cmd.Flags().Changed("json") && input.BoolFlag(c.cmd.Flags(), "json")
}

// change runs a change of the hosts, and saves a backup after it, unless occasion is "".
func (c *goCall) change(ctx context.Context, occasion string, run func(*setup.GoBot, context.Context) error) error {
	watch, _ := c.cmd.Flags().GetDuration("watch") // 0 for a command without the flag
	timeout, _ := c.cmd.Flags().GetDuration("timeout")
	if timeout <= 0 {
		return terminal.Usagef("--timeout must be positive")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+2*max(watch, 0)) // one node is watched first, and then all
	defer cancel()
	bot, err := c.OpenGoBot(ctx, c.progress)
	if err != nil {
		return err
	}
	defer bot.Close()
	bot.Watch = watch
	if err = run(bot, ctx); err == nil && occasion != "" {
		c.BackUpProject(ctx, c.client, c.progress, occasion)
	}
	if c.wantsJSON() {
		err = errors.Join(err, c.PrintJSON(bot.Versions()))
	}
	return withExitCodeOfDeploy(err)
}

// withExitCodeOfDeploy gives the failures of a bot in Go the exit codes that those of a worker's release have.
func withExitCodeOfDeploy(err error) error {
	var code int
	switch {
	case errors.Is(err, setup.ErrBuild):
		code = exitInstallFailed
	case errors.Is(err, setup.ErrCrash), errors.Is(err, setup.ErrFailing):
		code = exitCrashed
	case errors.Is(err, setup.ErrStart):
		code = exitStartFailed
	default:
		return err
	}
	return errs.WithHint(terminal.CodedError{Err: err, Code: code}, errs.Hint(err))
}

func (c *goCall) deploy(ctx context.Context) error {
	plan := Plan{Printer: c.progress, Answers: Answers(c.Caller)}
	if err := (CodeCommands{c.Caller}).ConfirmBot(ctx, c.client, &plan,
		input.BoolFlag(c.cmd.Flags(), "yes")); err != nil {
		return err
	}
	return c.change(ctx, api.OccasionDeploy, func(bot *setup.GoBot, ctx context.Context) error {
		c.noteUnsentVariables(bot.UsedVariables())
		return bot.Deploy(ctx)
	})
}

// noteUnsentVariables names the variables of the folder's .env whose values the bot has never had. It mustn't suggest
// the import of a secret that has been replaced.
func (c *goCall) noteUnsentVariables(used []string) {
	file, _ := envfile.Read(filepath.Join(c.Target.BotFolder, start.EnvFile)) // it is only read for a note
	values, _ := file.Values()
	maps.DeleteFunc(values, func(name, value string) bool {
		return setup.IsNodeVariable(name) || value == "" || slices.Contains(used, name+"="+value)
	})
	if len(values) > 0 {
		c.progress.Printf("note: a deploy doesn't send .env, where %s differs from the bot's variables; "+
			"`botnode env set NAME` changes one\n",
			terminal.Visible(strings.Join(slices.Sorted(maps.Keys(values)), ", ")))
	}
}

func (c *goCall) rollback(ctx context.Context) error {
	if len(c.args) > 0 {
		return errs.WithHint(terminal.Usagef("the hosts of a bot in Go keep only its previous build: "+
			"leave out the number"),
			"for an older one, check out its code, and run `botnode deploy`")
	}
	return c.change(ctx, api.OccasionRollback, (*setup.GoBot).Rollback)
}

func (c *goCall) restart(ctx context.Context) error {
	return c.change(ctx, "", func(bot *setup.GoBot, ctx context.Context) error {
		return bot.Restart(ctx, api.EnvChange{})
	})
}

func (c *goCall) changeEnv(ctx context.Context) error {
	env := envCommands{c.Caller}
	readers := map[string]func(context.Context, []string) (api.EnvChange, error){
		"set": env.readSet, "unset": readUnset, "import": env.readImport,
	}
	change, err := readers[c.cmd.Name()](ctx, c.args)
	if err != nil {
		return err
	}
	return c.change(ctx, api.OccasionVariables, func(bot *setup.GoBot, ctx context.Context) error {
		if err := bot.Restart(ctx, change); err != nil {
			return err
		}
		env.tellOfChange(&change)
		return nil
	})
}

func (c *goCall) releases(ctx context.Context) error {
	bot, err := c.OpenGoBot(ctx, c.progress)
	if err != nil {
		return err
	}
	defer bot.Close()
	versions := bot.Versions()
	if c.wantsJSON() {
		return c.PrintJSON(versions)
	}
	t := terminal.NewTable(c.Style, "build", "state")
	const cure = "unfinished; if its command was interrupted, run that again"
	switch versions.Unfinished {
	case "":
		t.Add(versions.Build, "live")
	case versions.Build:
		t.Add(versions.Build, "live, but a restart or a change of variables is "+cure)
	default:
		t.Add(versions.Unfinished, cure)
		t.Add(versions.Build, "live")
	}
	if versions.Previous != "" {
		t.Add(versions.Previous, "kept for a rollback")
	}
	c.Printf("%s", t)
	return nil
}

func (c *goCall) listEnv(ctx context.Context) error {
	bot, err := c.OpenGoBot(ctx, c.progress)
	if err != nil {
		return err
	}
	defer bot.Close()
	env := api.Env{Bot: input.DefaultBot, Variables: []api.EnvVariable{}, Plain: inspect.PlainNames(ctx, c.client)}
	for _, pair := range bot.Variables() {
		name, _, _ := strings.Cut(pair, "=")
		env.Variables = append(env.Variables, api.EnvVariable{Name: name})
	}
	if c.wantsJSON() {
		return c.PrintJSON(env)
	}
	envCommands{c.Caller}.show(env)
	return nil
}
