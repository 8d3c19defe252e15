package deploy

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

func (a envCommands) plain() *cobra.Command {
	c := &cobra.Command{
		Use: "plain NAME...", Short: "Stop hiding values that aren't secrets",
		Long: "Show the values of these names in the bot's output and errors from now on, instead of " + redact.Hidden +
			". It covers the variables and the bot's .env. The bot isn't restarted, and what is stored already " +
			"stays as it is. Needs the admin right.",
		Example: "  botnode env plain GUILD_ID DB_NAME",
	}
	return a.mark(c, func(ctx context.Context, client *api.Client, names []string) error {
		env, err := client.MarkEnv(ctx, api.EnvMarks{Plain: names})
		if err != nil {
			return err
		}
		a.Printf("plain from now on: %s\n", terminal.Visible(strings.Join(names, ", ")))
		for _, name := range names {
			if !a.Target.InGo && !hasVariable(&env, name) && !slices.Contains(env.File, name) {
				a.Warnf("neither the variables nor the replicated .env have %s; "+
					"`botnode env hide %[1]s` takes it back\n", terminal.Visible(name))
			}
		}
		return nil
	})
}

func (a envCommands) hide() *cobra.Command {
	c := &cobra.Command{
		Use: "hide NAME...", Short: "Hide the values of plain names again",
		Long: "Take back `botnode env plain`. The bot isn't restarted, and what is stored already stays as it is. " +
			"Needs the admin right.",
	}
	return a.mark(c, func(ctx context.Context, client *api.Client, names []string) error {
		if _, err := client.MarkEnv(ctx, api.EnvMarks{Hide: names}); err != nil {
			return err
		}
		a.Printf("hidden from now on: %s\n", terminal.Visible(strings.Join(names, ", ")))
		return nil
	})
}

// mark makes c a command that takes names, and passes them to run.
func (a envCommands) mark(c *cobra.Command, run func(context.Context, *api.Client, []string) error) *cobra.Command {
	c.Args = func(_ *cobra.Command, names []string) error { return needNames(names) }
	return a.Remote(c, remote.CommandTimeout, run)
}

func hasVariable(env *api.Env, name string) bool {
	return slices.ContainsFunc(env.Variables, func(v api.EnvVariable) bool { return v.Name == name })
}
