package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/base/plural"
)

// reshardEvery is how often the progress is polled.
const reshardEvery = time.Second

func (a shardCommands) reshard() *cobra.Command {
	c := &cobra.Command{
		Use: "reshard --to N", Short: "Increase the bot's shard count without downtime", Args: terminal.Exactly(),
		Long: "Increase the bot's shard count without downtime. N must be a multiple of the current count. " +
			"One shard at a time, the new shards take over their guilds. No event is lost or handled twice. " +
			"Each new shard uses one of Discord's daily session starts.\n\n" +
			"The command returns when all new shards have taken over. " +
			"Resharding continues if the command is interrupted.",
	}
	var req api.ReshardRequest
	c.Flags().IntVar(&req.To, "to", 0, "the new `NUMBER` of shards")
	c.Flags().BoolVar(&req.DryRun, "dry-run", false,
		"don't reshard; show how long it would take, and how many of Discord's daily session starts it would use")
	c.Flags().BoolVar(&req.Abort, "abort", false, "cancel resharding; possible until the first new shard takes over")
	detach := c.Flags().Bool("detach", false, "don't wait for resharding to finish")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if (req.To > 0) == req.Abort {
			return terminal.Usagef("reshard needs --to N or --abort")
		}
		if !req.Abort {
			a.announceManagerShards(ctx, client, req.To)
		}
		got, err := client.Reshard(ctx, req)
		if err == nil && got.VoiceCalls > 0 && got.To != got.From {
			a.Printf("resharding disconnects the bot's %s\n", plural.Of(got.VoiceCalls, "voice call"))
		}
		switch {
		case err != nil:
			return err
		case req.Abort:
			a.Printf("%s keeps its %d shards\n", got.Bot, got.From)
			return nil
		case req.DryRun:
			a.Printf("%s has %d shards. Resharding to %d takes %d session starts (%d left today) and about %s\n",
				got.Bot, got.From, got.To, got.Starts, got.Left,
				terminal.DurationText(time.Duration(got.RestMS)*time.Millisecond))
			return nil
		case *detach:
			a.Printf("resharding %s to %d shards; `botnode status` shows the progress\n", got.Bot, got.To)
			return nil
		}
		return a.followReshard(ctx, client, req)
	})
}

// announceManagerShards says what resharding means for a worker's manager that has asked for the number of shards.
func (a shardCommands) announceManagerShards(ctx context.Context, client *api.Client, to int) {
	w, err := client.Worker().Status(ctx)
	// The bot may have no worker. Any other failure is left for the request to reshard to report.
	if err != nil || len(w.Parts) == 0 || w.ManagerShardsTold == 0 || w.ManagerShardsTold == to {
		return
	}
	a.Printf("The bot's manager has asked for the number of shards and got %d. After resharding it gets %d at its "+
		"next start, also after a crash. With `totalShards: 'auto'` it then replaces all its processes.\n"+
		"To choose the time, run `botnode restart` after resharding. To keep the processes as they are, "+
		"set `totalShards: %d` in the manager before its next start.\n",
		w.ManagerShardsTold, to, w.Parts[0].TotalShards)
}

// followReshard prints the progress until resharding is done.
func (a shardCommands) followReshard(ctx context.Context, client *api.Client, req api.ReshardRequest) error {
	begun := time.Now()
	printedDone := -1
	f := remote.Follower{Printer: a.Printer, Reached: true}
	for {
		var got api.Reshard
		err := f.Ask(ctx, func(ctx context.Context) (err error) {
			got, err = client.Reshard(ctx, req) // repeating the request only reports the progress
			return err
		})
		if err != nil {
			return err
		}
		if got.From == req.To {
			a.Printf("%s has %d shards now (took %s)\n", got.Bot, got.From, terminal.DurationText(time.Since(begun)))
			return nil
		}
		if got.Done != printedDone {
			printedDone = got.Done
			a.Printf("%d of %d new shards have taken over; about %s remaining\n",
				got.Done, got.To, terminal.DurationText(time.Duration(got.RestMS)*time.Millisecond))
		}
		if pause.For(ctx, reshardEvery) != nil {
			return fmt.Errorf("resharding continues in the background (see `botnode status`): %w", ctx.Err())
		}
	}
}
