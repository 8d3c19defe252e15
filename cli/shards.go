package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
)

// shardCommands manage the placement and the sessions of shards.
type shardCommands struct{ *asker }

func (a shardCommands) command() *cobra.Command {
	list := query(a.asker, &cobra.Command{Use: "list", Short: "List the shards", Args: exactly()},
		func(ctx context.Context, c *admin.Client, _ []string) ([]admin.Shard, error) { return c.Shards(ctx) },
		func(shards []admin.Shard) {
			bots := false
			for _, s := range shards {
				bots = bots || s.Bot != shards[0].Bot
			}
			a.printf("%s", shardTable(a.style, shards, bots))
		})
	show := query(a.asker, &cobra.Command{Use: "show N", Short: "Show a shard", Args: exactly("N")},
		func(ctx context.Context, c *admin.Client, args []string) (admin.Shard, error) {
			return c.Shard(ctx, args[0])
		},
		a.show)
	return group("shard", "The bot's shards", []string{"shards"}, list, show, a.move(), a.renew(), a.connectCommand(), a.disconnectCommand())
}

func (a shardCommands) renew() *cobra.Command {
	c := &cobra.Command{
		Use: "renew N", Short: "Have a new session take over from a shard's present one", Args: exactly("N"),
		Long: "Begin a new session for a shard, where the present one doesn't bring what it should.\n\n" +
			"The two live side by side for some seconds, until it is certain that no event is lost or handled twice. It costs one of the day's session starts. " +
			"A shard that isn't connected gets its new session at once; what Discord sent in between is lost, and a gap is on record.",
	}
	return a.remote(c, commandTimeout, func(ctx context.Context, client *admin.Client, args []string) error {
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
			a.printf("shard %d of %d goes on with its session until a new one takes over\n", got.ID, got.Total)
			a.warnf("that has not happened yet: `botnode status` says so if Discord refuses it\n")
			return nil
		}
		if got.State != "ready" {
			a.printf("shard %d of %d begins a new session at %s\n", got.ID, got.Total, orDash(got.Owner))
			a.warnf("it is not ready yet: `botnode status` says why, `botnode wait --for ready` waits\n")
			return nil
		}
		a.printf("shard %d of %d has a new session at %s after %s\n", got.ID, got.Total, orDash(got.Owner), durationText(time.Since(begun)))
		return nil
	})
}

// refusedSession returns why Discord rejects a shard's new session, or nil.
func (a shardCommands) refusedSession(ctx context.Context, client *admin.Client, sh *admin.Shard) error {
	code := "bot_refused"
	switch {
	case sh.Succeeding:
		code = "successor_refused"
	case sh.State == "ready":
		return nil
	}
	st, err := a.status(ctx, client, false)
	if err != nil {
		return err
	}
	for _, p := range st.Problems {
		if p.Code == code && strings.Contains(p.Message, "bot "+sh.Bot) {
			return admin.WithHint(fmt.Errorf("%w: %s", admin.ErrRefused, p.Message), p.Hint)
		}
	}
	return nil
}

// releaseText explains the flag of shard move and takeover.
const releaseText = "--release takes that back: the cluster places by itself again."

func (a shardCommands) move() *cobra.Command {
	c := &cobra.Command{
		Use: "move N --to ID", Short: "Move a shard to a node, where it stays", Args: exactly("N"),
		Long: "Move a shard to a node and keep it there (pin it), until that node's process ends, or it is drained or removed. " + releaseText,
	}
	to := c.Flags().String("to", "", "the `NODE` that gets the shard")
	release := c.Flags().Bool("release", false, "take the pin away: the cluster places the shard again")
	return a.remote(c, commandTimeout, func(ctx context.Context, client *admin.Client, args []string) error {
		if (*to == "") != *release {
			return usagef("shard move needs --to ID or --release")
		}
		begun := time.Now()
		if err := client.MoveShard(ctx, args[0], *to); err != nil {
			return err
		}
		if *release {
			a.printf("shard %s is not pinned any more\n", args[0])
			return nil
		}
		a.printf("%s has shard %s after %s\n", *to, args[0], durationText(time.Since(begun)))
		return nil
	})
}

func (a shardCommands) show(s admin.Shard) {
	rows := [][2]any{
		{"bot", s.Bot}, {"shard", fmt.Sprintf("%d of %d", s.ID, s.Total)}, {"owner", orDash(s.Owner)}, {"pinned to", orDash(s.Pin)}, {"state", a.style.grade(s.State)},
		{"epoch", fmt.Sprint(s.Epoch)}, {"seq", fmt.Sprint(s.Seq)}, {"guilds", fmt.Sprint(s.Guilds)},
		{"latency", fmt.Sprintf("%.1f ms", s.LatencyMS)}, {"unacked", fmt.Sprint(s.Unacked)},
	}
	if s.NextTryMS > 0 {
		rows = append(rows, [2]any{"next try", "in " + durationText(time.Duration(s.NextTryMS)*time.Millisecond)})
	}
	if t := s.LastTakeover; t != nil {
		rows = append(rows, [2]any{"takeover", takeoverText(t)}, [2]any{"replayed", fmt.Sprint(t.Replayed)},
			[2]any{"at", t.At.Local().Format(time.DateTime)})
	}
	a.facts(rows)
}

func (a shardCommands) takeover() *cobra.Command {
	c := &cobra.Command{
		Use: "takeover --to ID", Short: "Move all shards of the bot to one node, where they stay", Args: exactly(),
		Long: "Move all shards of the bot to one node and keep them there (pin them), until that node's process ends, or it is drained or removed. " + releaseText,
	}
	to := c.Flags().String("to", "", "the `NODE` that gets the bot")
	release := c.Flags().Bool("release", false, "take the pins away: the cluster places the shards again")
	return a.remote(c, commandTimeout, func(ctx context.Context, client *admin.Client, _ []string) error {
		if (*to == "") != *release {
			return usagef("takeover needs --to ID or --release")
		}
		if err := client.Takeover(ctx, *to); err != nil {
			return err
		}
		if *release {
			a.printf("the shards are not pinned any more\n")
			return nil
		}
		a.printf("%s has all shards\n", *to)
		return nil
	})
}
