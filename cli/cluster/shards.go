package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// shardCommands manage the placement and the sessions of shards.
type shardCommands struct{ *remote.Caller }

func (a shardCommands) command() *cobra.Command {
	list := remote.Query(a.Caller, &cobra.Command{Use: "list", Short: "List the shards", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.Shard, error) { return c.Shards(ctx) },
		func(shards []api.Shard) {
			bots := false
			for _, s := range shards {
				bots = bots || s.Bot != shards[0].Bot
			}
			a.Printf("%s", inspect.ShardTable(a.Style, shards, bots))
		})
	show := remote.Query(a.Caller, &cobra.Command{Use: "show N", Short: "Show a shard", Args: terminal.Exactly("N")},
		func(ctx context.Context, c *api.Client, args []string) (api.Shard, error) {
			return c.Shard(ctx, args[0])
		},
		a.show)
	return terminal.Group("shard", "List and manage the bot's shards", []string{"shards"}, list,
		show, a.move(), a.renew(), a.connectCommand(), a.disconnectCommand())
}

func (a shardCommands) renew() *cobra.Command {
	c := &cobra.Command{
		Use: "renew N", Short: "Replace a shard's gateway session with a new one", Args: terminal.Exactly("N"),
		Long: "Start a new session for a shard, for example if the current one is missing events. " +
			"Its guilds then repair the cache. " +
			"For a worker's list of members, run `botnode restart` afterwards.\n\n" +
			"The two sessions overlap for a few seconds, so that no event is lost or handled twice. " +
			"A node renews one shard of a bot at a time, and the others wait with their present sessions. " +
			"This uses one of Discord's daily session starts. A shard that isn't connected starts its new session " +
			"immediately; events sent in the meantime are lost, and a gap is recorded.",
	}
	return a.Remote(c, remote.CommandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		shard, err := shardNumber(args[0])
		if err != nil {
			return err
		}
		begun := time.Now()
		got, err := client.RenewShard(ctx, shard)
		if err != nil {
			return err
		}
		if err := a.refusedSession(ctx, client, &got); err != nil {
			return err
		}
		if got.Succeeding {
			a.Printf("shard %d of %d keeps its session until a new one takes over\n", got.ID, got.Total)
			a.Warnf("the shard hasn't switched to its new session yet: " +
				"it may wait for another shard's renewal, or `botnode status` shows that Discord rejected it\n")
			return nil
		}
		if got.State != "ready" {
			a.Printf("shard %d of %d is starting a new session on %s\n", got.ID, got.Total, terminal.OrDash(got.Owner))
			a.Warnf("the shard is not ready yet: see `botnode status`, or run `botnode wait --for ready`\n")
			return nil
		}
		a.Printf("shard %d of %d has a new session on %s after %s\n",
			got.ID, got.Total, terminal.OrDash(got.Owner), terminal.DurationText(time.Since(begun)))
		return nil
	})
}

// refusedSession returns why Discord rejects a shard's new session, or nil.
func (a shardCommands) refusedSession(ctx context.Context, client *api.Client, sh *api.Shard) error {
	code := "bot_refused"
	switch {
	case sh.Succeeding:
		code = "successor_refused"
	case sh.State == "ready":
		return nil
	}
	st, err := inspect.Status(ctx, a.Caller, client, false)
	if err != nil {
		return err
	}
	for _, p := range st.Problems {
		if p.Code == code && strings.Contains(p.Message, "bot "+sh.Bot) {
			return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, p.Message), p.Hint)
		}
	}
	return nil
}

// unpinText explains the flag --release of `shard move` and `takeover`.
const unpinText = "Use --release to return to automatic placement."

func (a shardCommands) move() *cobra.Command {
	c := &cobra.Command{
		Use: "move N --to ID", Short: "Move a shard to a node and pin it there", Args: terminal.Exactly("N"),
		Long: "Move a shard to a node and pin it there until that node stops, is drained or is removed. " + unpinText,
	}
	to := c.Flags().String("to", "", "the `NODE` to move the shard to")
	release := c.Flags().Bool("release", false, "unpin the shard and return to automatic placement")
	return a.Remote(c, remote.CommandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		if (*to == "") != *release {
			return terminal.Usagef("shard move needs --to ID or --release")
		}
		begun := time.Now()
		if err := client.MoveShard(ctx, args[0], *to); err != nil {
			return err
		}
		if *release {
			a.Printf("shard %s is not pinned any more\n", args[0])
			return nil
		}
		a.Printf("%s has shard %s now (took %s)\n", *to, args[0], terminal.DurationText(time.Since(begun)))
		return nil
	})
}

func (a shardCommands) show(s api.Shard) {
	rows := [][2]any{
		{"bot", s.Bot}, {"shard", fmt.Sprintf("%d of %d", s.ID, s.Total)},
		{"owner", terminal.OrDash(s.Owner)}, {"pinned to", terminal.OrDash(s.Pin)}, {"state", a.Style.Grade(s.State)},
		{"epoch", fmt.Sprint(s.Epoch)}, {"seq", fmt.Sprint(s.Seq)}, {"guilds", fmt.Sprint(s.Guilds)},
		{"latency", fmt.Sprintf("%.1f ms", s.LatencyMS)}, {"unacked", fmt.Sprint(s.Unacked)},
	}
	if s.NextTryMS > 0 {
		rows = append(rows,
			[2]any{"next try", "in " + terminal.DurationText(time.Duration(s.NextTryMS)*time.Millisecond)})
	}
	if t := s.LastTakeover; t != nil {
		rows = append(rows, [2]any{"takeover", inspect.TakeoverText(t)}, [2]any{"replayed", fmt.Sprint(t.Replayed)},
			[2]any{"at", t.At.Local().Format(time.DateTime)})
	}
	a.PrintFields(rows)
}
