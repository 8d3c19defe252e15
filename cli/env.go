package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// envCommands manage the environment variables of a bot's worker.
type envCommands struct{ *caller }

func (a envCommands) command() *cobra.Command {
	list := query(a.caller, &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the variables and the names in .env, without values",
		Args: exactly(),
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
	return group("env", "Manage the bot's environment variables", []string{"secrets"},
		list, set, unset, importFile, a.plain(), a.hide())
}

func (a envCommands) show(env api.Env) {
	variables := make(map[string]api.EnvVariable)
	for _, v := range env.Variables {
		variables[v.Name] = v
	}
	names := slices.Concat(slices.Collect(maps.Keys(variables)), env.File, env.Plain)
	if len(names) == 0 {
		a.printf("no variables; add one with `botnode env set NAME`\n")
		return
	}
	slices.Sort(names)
	t := newTable(a.style, "name", "set at", "by", "from", "value")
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
		t.add(name, setAt, orDash(v.By), sourceText(isVariable, slices.Contains(env.File, name)), value)
	}
	a.printf("%s", t)
}

// sourceText says where the bot gets a name's value from.
func sourceText(isVariable, isInFile bool) string {
	switch {
	case isVariable && isInFile:
		return "variable, over .env"
	case isVariable:
		return "variable"
	case isInFile:
		return envFile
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
	addWaitFlags(c.Flags())
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		wait, err := waitFlags(c.Flags())
		if err != nil {
			return err
		}
		if err := a.checkProjectHere(ctx, client); err != nil {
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
		a.backUpProject(ctx, client, a.printer, api.OccasionVariables) // or a restore brings a replaced secret back
		return nil
	})
}

func (a envCommands) send(ctx context.Context, client *api.Client, change api.EnvChange, flags *pflag.FlagSet) error {
	ctx, cancel := context.WithTimeout(ctx, timeoutAfterWait(flags))
	defer cancel()
	begun := time.Now()
	changed, err := client.ChangeEnv(ctx, change)
	if err != nil {
		return err
	}
	a.tellOfChange(&change)
	a.tellOfEnvFile(ctx, client, &change)
	if changed.Version == 0 {
		a.printf("the bot gets the change at its next start\n")
		return nil
	}
	if err := workerCommands(a).followStart(ctx, client, changed.Version, begun); err != nil {
		a.warnf("the change stays; `botnode env set` or `botnode env unset` corrects it\n")
		return err
	}
	return nil
}

func (a envCommands) tellOfChange(change *api.EnvChange) {
	names := slices.Sorted(maps.Keys(change.Set))
	if len(names) > 0 {
		a.printf("set: %s\n", visible(strings.Join(names, ", ")))
	} else {
		a.printf("removed: %s\n", visible(strings.Join(change.Unset, ", ")))
	}
	for _, name := range names {
		if hasTokenForm(change.Set[name]) {
			a.warnf("%s looks like a Discord token; to change the token with which the bot connects, "+
				"run `botnode bot-token set`\n", visible(name))
		}
	}
}
