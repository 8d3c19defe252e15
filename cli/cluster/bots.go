package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
)

// botCommands change which bots the cluster has.
type botCommands struct{ *remote.Caller }

func (a botCommands) command() *cobra.Command {
	add := a.Act(&cobra.Command{
		Use: "add NAME", Short: "Add a removed bot again", Args: terminal.Exactly("NAME"),
		Long: "Add a bot again after `botnode bot remove`. " +
			"The bot starts with no data, and with the settings of the node at --http. " +
			"A new bot doesn't need this command: it starts as soon as it is in the nodes' settings.",
	}, "bot %s is added", func(ctx context.Context, c *api.Client, args []string) error {
		return c.AddBot(ctx, args[0])
	})
	return terminal.Group("bot", "Remove a bot from the cluster, or add it again", nil, a.remove(), add)
}

func (a botCommands) remove() *cobra.Command {
	c := &cobra.Command{
		Use: "remove NAME", Short: "Remove a bot with all its data", Args: terminal.Exactly("NAME"),
		Long: "Disconnect a bot from Discord and delete its sessions, caches, store, timers, dead letters, " +
			"token and client keys. Only a backup can restore them. " +
			"Nodes that still have the bot in their settings won't run it.",
	}
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		name := args[0]
		if !*yes {
			if err := a.confirmRemoval(ctx, client, name); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
		defer cancel()
		if err := client.RemoveBot(ctx, name); err != nil {
			return err
		}
		a.Printf("bot %s is removed; now delete it from the nodes' settings\n", terminal.Visible(name))
		return nil
	})
}

// confirmRemoval says what a removal deletes, and asks for the bot's name.
func (a botCommands) confirmRemoval(ctx context.Context, client *api.Client, name string) error {
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	client.Bot = name // the node refuses a name that it doesn't know
	st, err := client.Status(ctx, true)
	if err != nil {
		return err
	}
	has := ""
	if i := slices.IndexFunc(st.Bots, func(b api.Bot) bool { return b.Name == name }); i >= 0 {
		b := st.Bots[i]
		has = fmt.Sprintf(" It has %s, %s and %s.", plural.Of(b.ShardsByState["ready"], "connected shard"),
			plural.Of(b.Guilds, "guild"), plural.Of(b.Timers.Waiting, "timer"))
	}
	return a.Confirm(fmt.Sprintf("This deletes bot %s of cluster %s with its store and all its other data.%s",
		terminal.Visible(name), st.ClusterID, has), name)
}
