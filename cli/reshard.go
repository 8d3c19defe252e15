package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/plural"
)

// reshardEvery is how often the progress is polled.
const reshardEvery = time.Second

func (a shardCommands) reshard() *cobra.Command {
	c := &cobra.Command{
		Use: "reshard --to N", Short: "Give the bot more shards while it runs", Args: exactly(),
		Long: "Give the bot more shards while it runs: a multiple of those that it has. The new ones take over their guilds one after the other, and no event is lost or handled twice. " +
			"Each takes one of the day's session starts.\n\n" +
			"Returns when all have their guilds. It goes on if the command is interrupted.",
	}
	var req admin.ReshardRequest
	c.Flags().IntVar(&req.To, "to", 0, "the `NUMBER` of shards")
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "only say what it takes")
	c.Flags().BoolVar(&req.Abort, "abort", false, "give it up, as long as no new shard has its guilds")
	detach := c.Flags().Bool("detach", false, "return at once")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, _ []string) error {
		if (req.To > 0) == req.Abort {
			return usagef("reshard needs --to N or --abort")
		}
		got, err := client.Reshard(ctx, req)
		if err == nil && got.VoiceCalls > 0 && got.To != got.From {
			a.printf("new shards end the bot's %s\n", plural.Of(got.VoiceCalls, "voice call"))
		}
		switch {
		case err != nil:
			return err
		case req.Abort:
			a.printf("%s keeps its %d shards\n", got.Bot, got.From)
			return nil
		case req.DryRun:
			a.printf("%s has %d shards. %d take %d session starts, of %d that are left today, and about %s\n",
				got.Bot, got.From, got.To, got.Starts, got.Left, durationText(time.Duration(got.RestMS)*time.Millisecond))
			return nil
		case *detach:
			a.printf("%s gets %d shards; `botnode status` shows how far it is\n", got.Bot, got.To)
			return nil
		}
		return a.followReshard(ctx, client, req)
	})
}

// followReshard prints the progress until resharding is done.
func (a shardCommands) followReshard(ctx context.Context, client *admin.Client, req admin.ReshardRequest) error {
	begun, last := time.Now(), -1
	f := follower{printer: a.printer, reached: true}
	for {
		var got admin.Reshard
		err := f.ask(ctx, func(ctx context.Context) (err error) {
			got, err = client.Reshard(ctx, req) // repeating the request only reports the progress
			return err
		})
		if err != nil {
			return err
		}
		if got.From == req.To {
			a.printf("%s has %d shards after %s\n", got.Bot, got.From, durationText(time.Since(begun)))
			return nil
		}
		if got.Done != last {
			last = got.Done
			a.printf("%d of %d new shards have their guilds; the others take about %s\n", got.Done, got.To, durationText(time.Duration(got.RestMS)*time.Millisecond))
		}
		if pause.For(ctx, reshardEvery) != nil {
			return fmt.Errorf("it goes on: `botnode status` shows how far it is: %w", ctx.Err())
		}
	}
}
