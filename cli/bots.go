package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/plural"
)

// botCommands change which bots the cluster has.
type botCommands struct{ *asker }

func (a botCommands) command() *cobra.Command {
	add := a.act(&cobra.Command{
		Use: "add NAME", Short: "Start a removed bot anew", Args: exactly("NAME"),
		Long: "Start a removed bot anew and without data, as the settings of the node that --http names describe it. " +
			"A bot that the cluster has never had needs no command: it starts once the nodes have it in their settings.",
	}, "the cluster has bot %s", func(ctx context.Context, c *admin.Client, args []string) error {
		return c.AddBot(ctx, args[0])
	})
	return group("bot", "The cluster's bots", nil, a.remove(), add)
}

func (a botCommands) remove() *cobra.Command {
	c := &cobra.Command{
		Use: "remove NAME", Short: "Remove a bot with all its data", Args: exactly("NAME"),
		Long: "Take a bot off Discord, and delete its sessions, caches, store, timers, dead letters, token and " +
			"client keys. Only a backup brings them back. A node that still has the bot in its settings doesn't run it.",
	}
	yes := c.Flags().Bool("yes", false, "don't ask for a confirmation")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		name := args[0]
		if !*yes {
			if err := a.confirmRemoval(ctx, client, name); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		if err := client.RemoveBot(ctx, name); err != nil {
			return err
		}
		a.printf("bot %s is removed; take it out of the nodes' settings\n", visible(name))
		return nil
	})
}

// confirmRemoval says what a removal deletes, and asks for the bot's name.
func (a botCommands) confirmRemoval(ctx context.Context, client *admin.Client, name string) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	client.Bot = name // the node refuses a name that it doesn't know
	st, err := client.Status(ctx, true)
	if err != nil {
		return err
	}
	has := ""
	if i := slices.IndexFunc(st.Bots, func(b admin.Bot) bool { return b.Name == name }); i >= 0 {
		b := st.Bots[i]
		has = fmt.Sprintf(" It has %s, %s and %s.", plural.Of(b.ShardsByState["ready"], "connected shard"),
			plural.Of(b.Guilds, "guild"), plural.Of(b.Timers.Waiting, "timer"))
	}
	return a.confirm(fmt.Sprintf("This deletes bot %s of cluster %s with its store and all its other data.%s",
		visible(name), st.ClusterID, has), name)
}
