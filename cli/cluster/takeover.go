package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a shardCommands) takeover() *cobra.Command {
	c := &cobra.Command{
		Use: "takeover --to ID", Short: "Move the bot to one node and pin it there", Args: terminal.Exactly(),
		Long: "Move all of the bot's shards, and its worker if it has one, to one node. They are pinned there until " +
			"that node stops, is drained or is removed. The worker is restarted without waiting for a quiet moment. " +
			unpinText,
	}
	to := c.Flags().String("to", "", "the `NODE` to move the bot to")
	release := c.Flags().Bool("release", false, "unpin the bot and return to automatic placement")
	timeout := c.Flags().Duration("timeout", 5*time.Minute, "how long to wait for the worker; 0 doesn't wait")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if (*to == "") != *release {
			return terminal.Usagef("takeover needs --to ID or --release")
		}
		forShards, cancelShards := context.WithTimeout(ctx, remote.CommandTimeout)
		defer cancelShards()
		before, _ := client.Worker().Status(forShards) // the bot may have no worker
		if err := client.Takeover(forShards, *to); err != nil {
			return err
		}
		if *release {
			a.Printf("the shards are not pinned any more\n")
			if before.Home.Pin != "" {
				a.Printf("nor is the worker; `botnode status` says when it returns, if it has a home node\n")
			}
			return nil
		}
		a.Printf("%s has all shards\n", *to)
		if before.Bot == "" || *timeout <= 0 {
			return nil
		}
		forWorker, cancelWorker := context.WithTimeout(ctx, *timeout)
		defer cancelWorker()
		err := a.followWorkerTo(forWorker, client, *to, &before)
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("the worker isn't active on %s yet; the move continues: %w", *to, err)
			return errs.WithHint(err, "`botnode worker status` shows the progress")
		}
		return err
	})
}

// followWorkerTo reports the progress and the outcome of the worker's move to the node that it was pinned to.
func (a shardCommands) followWorkerTo(ctx context.Context, c *api.Client, to string, before *api.Worker) error {
	f := remote.Follower{Printer: a.Printer, Reached: true}
	progress := inspect.RestartProgress{Printer: a.Printer}
	seen := time.Now() // when the move was last possible
	for {
		w, err := inspect.AskForWorker(ctx, &f, c)
		if err != nil {
			return err
		}
		// The reason for a crash is known only when the crashed process is gone, so a failure waits for that.
		isEnding := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Crashed })
		failure, hasFailed := w.Home.FailedMoves[to]
		obstacle := whyNoMove(&w, to)
		switch {
		case isActiveOnlyOn(&w, to):
			a.Printf("the worker is active on %s\n", to)
			a.warnOfFilesLeft(before, to)
			return nil
		case hasFailed && !isEnding:
			return errs.WithHint(fmt.Errorf("%w: the worker has failed to start on %s", errs.ErrRefused, failure),
				"it starts on another node again; see `botnode logs`, then repeat the command, "+
					"or run `botnode takeover --release`")
		case obstacle == "":
			seen = time.Now()
		case time.Since(seen) > inspect.OfferWait:
			a.Warnf("the worker hasn't moved: %s\n", terminal.Visible(obstacle))
			return nil
		}
		progress.ShowWorker(&w)
		if err := pause.For(ctx, inspect.RestartEvery); err != nil {
			return err
		}
	}
}

func isActiveOnlyOn(w *api.Worker, node string) bool {
	return w.State == api.WorkerActive && !slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool {
		return c.State == "active" && c.Node != node
	})
}

// whyNoMove says what keeps a worker from moving to the node of a takeover, or returns "".
func whyNoMove(w *api.Worker, to string) string {
	there := slices.IndexFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Node == to })
	switch {
	case there < 0:
		return "node " + to + " doesn't offer to run it; `botnode worker status` lists those that do"
	case w.Home.Pin != to:
		return "its pin has ended"
	case w.Stop != nil:
		return "it is stopped, and starts on " + to + " after `botnode resume`"
	case w.Copies[there].Obstacle != "" && w.Copies[there].Obstacle != api.WorkerInstalling:
		return "it can't start on " + to + ": " + w.Copies[there].ObstacleWhy
	}
	return ""
}

// warnOfFilesLeft names the files that the worker had written on its previous node, and that aren't replicated.
func (a shardCommands) warnOfFilesLeft(before *api.Worker, to string) {
	for _, folder := range before.Folders {
		written := (&fsm.Folder{StateFiles: folder.StateFiles}).WrittenFiles()
		if folder.Node == before.Node && folder.Node != to && len(written) > 0 {
			a.Warnf("these files aren't replicated, and have stayed on %s: %s\n",
				folder.Node, terminal.Visible(strings.Join(written, ", ")))
		}
	}
}
