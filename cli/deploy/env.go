package deploy

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// envCommands manage the environment variables of a bot's worker.
type envCommands struct{ *remote.Caller }

func (a envCommands) command() *cobra.Command {
	list := remote.Query(a.Caller, &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the variables and the names in .env, without values",
		Args: terminal.Exactly(),
	}, func(ctx context.Context, c *api.Client, _ []string) (api.Env, error) { return c.Env(ctx) }, a.show)
	set := a.change(&cobra.Command{
		Use: "set NAME[=VALUE]...", Short: "Set variables, and restart the bot",
		Long: "Set environment variables for the bot, its installs and `botnode exec`, on all nodes. " +
			"Give only the NAME of a secret: its value then comes from a prompt or from standard input, " +
			"and stays out of your shell's history.",
		Example: "  botnode env set OPENAI_KEY\n  botnode env set TLS_KEY < key.pem\n" +
			"  botnode env set NODE_ENV=production TZ=Europe/Berlin",
	}, a.readSet)
	unset := a.change(&cobra.Command{
		Use: "unset NAME...", Aliases: []string{"remove", "rm"}, Short: "Remove variables, and restart the bot",
		Long: "Remove environment variables that `botnode env` has set.",
	}, readUnset)
	importFile := a.change(&cobra.Command{
		Use: "import [FILE]", Short: "Set the variables of a .env file, and restart the bot",
		Long: "Set each variable of FILE, or of standard input, which has lines of the form NAME=value. " +
			"Other variables stay. A line that dotenv for Node.js and python-dotenv read differently is refused. " +
			"A bot that reads its .env itself needs no import: `botnode files put .env` sends that file.",
		Example: "  botnode env import .env.production",
	}, a.readImport)
	return terminal.Group("env", "Manage the bot's environment variables", []string{"secrets"},
		list, set, unset, importFile, a.plain(), a.hide())
}

func (a envCommands) show(env api.Env) {
	variables := make(map[string]api.EnvVariable)
	for _, v := range env.Variables {
		variables[v.Name] = v
	}
	names := slices.Concat(slices.Collect(maps.Keys(variables)), env.File, env.Plain)
	if len(names) == 0 {
		a.Printf("no variables; add one with `botnode env set NAME`\n")
		return
	}
	slices.Sort(names)
	t := terminal.NewTable(a.Style, "name", "set at", "by", "from", "value")
	for _, name := range slices.Compact(names) {
		v, isVariable := variables[name]
		setAt := "-"
		if v.SetMS != 0 {
			setAt = time.UnixMilli(v.SetMS).Local().Format(time.DateTime)
		}
		value := "hidden"
		if redact.IsPlain(name, env.Plain) {
			value = "plain"
		}
		t.Add(name, setAt, terminal.OrDash(v.By), sourceText(isVariable, slices.Contains(env.File, name)), value)
	}
	a.Printf("%s", t)
}

// sourceText says where the bot gets a name's value from.
func sourceText(isVariable, isInFile bool) string {
	switch {
	case isVariable && isInFile:
		return "variable, over .env"
	case isVariable:
		return "variable"
	case isInFile:
		return start.EnvFile
	}
	return "-"
}

// change makes c a command that sends the change which read makes of its arguments, and waits for the restart.
func (a envCommands) change(
	c *cobra.Command, read func(context.Context, []string) (api.EnvChange, error),
) *cobra.Command {
	c.Long += "\n\nThe bot is restarted once for all variables. Exits with 1 if its new process fails to start; " +
		"the change stays. Needs the right deploy, and nodes with --accept-deploys. " +
		"The nodes of a bot in Go restart one at a time, and if one fails, the change is undone, with exit code 5."
	c.Args = cobra.ArbitraryArgs
	noRestart := c.Flags().Bool("no-restart", false, "leave the bot running; it gets the change at its next start")
	c.Flags().Duration("timeout", 10*time.Minute, "how long to wait in all")
	inspect.AddWaitFlags(c.Flags())
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		wait, err := inspect.WaitFlags(c.Flags())
		if err != nil {
			return err
		}
		if err := checkProjectHere(ctx, a.Caller, client); err != nil {
			return err
		}
		change, err := read(ctx, args)
		if err != nil {
			return err
		}
		change.NoRestart = *noRestart
		if wait != nil {
			change.WaitMS = new(wait.Milliseconds())
		}
		if err := a.send(ctx, client, change, c.Flags()); err != nil {
			return err
		}
		a.BackUpProject(ctx, client, a.Printer, api.OccasionVariables) // or a restore brings a replaced secret back
		return nil
	})
}

func (a envCommands) send(ctx context.Context, client *api.Client, change api.EnvChange, flags *pflag.FlagSet) error {
	ctx, cancel := context.WithTimeout(ctx, inspect.TimeoutAfterWait(flags))
	defer cancel()
	begun := time.Now()
	changed, err := client.ChangeEnv(ctx, change)
	if err != nil {
		return err
	}
	a.tellOfChange(&change)
	a.tellOfEnvFile(ctx, client, &change)
	if changed.Version == 0 {
		a.Printf("the bot gets the change at its next start\n")
		return nil
	}
	if err := workerCommands(a).followStart(ctx, client, changed.Version, begun); err != nil {
		a.Warnf("the change stays; `botnode env set` or `botnode env unset` corrects it\n")
		return err
	}
	return nil
}

func (a envCommands) tellOfChange(change *api.EnvChange) {
	names := slices.Sorted(maps.Keys(change.Set))
	if len(names) > 0 {
		a.Printf("set: %s\n", terminal.Visible(strings.Join(names, ", ")))
	} else {
		a.Printf("removed: %s\n", terminal.Visible(strings.Join(change.Unset, ", ")))
	}
	for _, name := range names {
		if start.HasTokenForm(change.Set[name]) {
			a.Warnf("%s looks like a Discord token; to change the token with which the bot connects, "+
				"run `botnode bot-token set`\n", terminal.Visible(name))
		}
	}
}
