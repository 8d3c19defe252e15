package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

func (a secretCommands) botToken() *cobra.Command {
	set := &cobra.Command{
		Use: "set", Short: "Store the bot's Discord token in the cluster, encrypted", Args: terminal.Exactly(),
		Long: "Read the bot's Discord token from --file, a prompt or standard input, " +
			"and store it in the replicated state, encrypted with the cluster's secret. " +
			"All nodes switch to it immediately, without a restart, " +
			"and no longer need a local token. Requires TLS between the nodes.",
		Example: "  botnode bot-token set --file token\n  pass show discord/bot | botnode bot-token set",
	}
	path := set.Flags().String("file", "", "`FILE` with the token (default: standard input)")
	a.Remote(set, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		token, err := a.ReadToken(ctx, *path)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, remote.CommandTimeout) // the user may have taken long at the prompt
		defer cancel()
		if err := client.SetBotToken(ctx, token); err != nil {
			return err
		}
		a.Printf("the token is stored in the cluster\n")
		return nil
	})
	status := remote.Query(a.Caller, &cobra.Command{
		Use: "status", Short: "Show whether the cluster has the bot's token", Args: terminal.Exactly(),
	},
		func(ctx context.Context, c *api.Client, _ []string) (api.BotToken, error) { return c.BotToken(ctx) },
		func(t api.BotToken) {
			facts := [][2]any{{"bot", t.Bot}, {"in the cluster", yesNo(t.Sealed)}}
			if t.Sealed {
				facts = append(facts, [2]any{"revision", fmt.Sprint(t.Revision)},
					[2]any{"encryption key version", fmt.Sprint(t.Epoch)})
			}
			facts = append(facts, [2]any{"this node uses", t.Uses})
			if t.Differs {
				facts = append(facts, [2]any{"",
					a.Style.Yellow("this node's local Discord token differs from the one stored in the cluster: " +
						"remove the local one")})
			}
			a.PrintFields(facts)
		})
	drop := a.Act(&cobra.Command{
		Use: "drop", Short: "Delete the bot's token from the cluster", Args: terminal.Exactly(),
		Long: "Delete the bot's token from the replicated state. Nodes with a local token fall back to it. " +
			"The others keep their current connections to Discord, but can't open new ones.",
	}, "the token is deleted from the cluster", func(ctx context.Context, c *api.Client, _ []string) error {
		return c.DropBotToken(ctx)
	})
	return terminal.Group("bot-token", "Manage the Discord token stored in the cluster", nil, set, status, drop)
}
