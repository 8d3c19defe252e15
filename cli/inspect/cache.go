package inspect

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

func (a viewCommands) cache() *cobra.Command {
	guild := &cobra.Command{
		Use: "guild ID [LIST]", Short: "Print a cached guild, or one of its lists, as Discord's JSON",
		Long: "Print a cached guild as Discord's JSON, or one of its lists: channels, roles, members, emojis, " +
			"voice_states, threads.",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 1 || len(args) > 2 {
				return terminal.Usagef("%s needs a guild ID, optionally followed by a LIST such as roles",
					cmd.CommandPath())
			}
			return nil
		},
	}
	a.Remote(guild, 0, linearizable(guild, func(ctx context.Context, c *api.Client, args []string) error {
		if len(args) == 2 {
			return a.guildList(ctx, c, args[0], args[1])
		}
		ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		defer cancel()
		raw, err := c.Guild(ctx, args[0])
		if err != nil {
			return err
		}
		return a.PrintJSON(raw)
	}))
	user := &cobra.Command{Use: "user ID", Short: "Print a cached user as Discord's JSON", Args: terminal.Exactly("ID")}
	a.Remote(user, remote.ReadTimeout,
		linearizable(user, func(ctx context.Context, c *api.Client, args []string) error {
			raw, err := c.User(ctx, args[0])
			if err != nil {
				return err
			}
			return a.PrintJSON(raw)
		}))
	stats := remote.Query(a.Caller,
		&cobra.Command{Use: "stats", Short: "Show how much is cached", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.CacheStats, error) {
			return c.CacheStats(ctx)
		},
		func(stats []api.CacheStats) {
			t := terminal.NewTable(a.Style, "kind", "policy", ">count", ">size", ">evicted")
			for _, k := range stats {
				policy := k.Policy
				if k.Sweeping {
					policy += " (sweeping)"
				}
				t.Add(k.Kind, policy, fmt.Sprint(k.Count), terminal.BytesText(uint64(k.Bytes)), fmt.Sprint(k.Evicted))
			}
			a.Printf("%s", t)
		})
	return terminal.Group("cache", "Inspect the cached Discord objects", nil, guild, user, stats)
}

// cacheRead is the body of a command that reads a cache.
type cacheRead = func(ctx context.Context, c *api.Client, args []string) error

// linearizable adds the flag --linearizable to cmd. It returns a function that calls read, and that first waits for the
// caches to be up to date if the flag is set.
func linearizable(cmd *cobra.Command, read cacheRead) cacheRead {
	asked := cmd.Flags().Bool("linearizable", false,
		"first wait for the cache to include every event received from Discord so far")
	return func(ctx context.Context, c *api.Client, args []string) error {
		if *asked {
			bounded, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
			defer cancel()
			if err := c.SyncCaches(bounded); err != nil {
				return err
			}
		}
		return read(ctx, c, args)
	}
}

// guildList prints one of a guild's lists, such as its members. It reads page by page, because some guilds have a
// million members.
func (a viewCommands) guildList(ctx context.Context, c *api.Client, id, kind string) error {
	return remote.EachPage(ctx, func(ctx context.Context, cursor string) ([]json.RawMessage, string, error) {
		return c.GuildListPage(ctx, id, kind, cursor)
	}, remote.JSONArray[json.RawMessage](a.Printer))
}
