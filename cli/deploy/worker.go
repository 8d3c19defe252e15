package deploy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// workerCommands manage the program that the cluster runs for a bot.
type workerCommands struct{ *remote.Caller }

func (a workerCommands) command() *cobra.Command {
	status := remote.Query(a.Caller,
		&cobra.Command{Use: "status", Short: "Show the worker's processes, crashes and lag", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) (api.Worker, error) {
			return c.Worker().Status(ctx)
		}, func(w api.Worker) { inspect.ShowWorkerStatus(a.Caller, w) })
	remove := a.Act(&cobra.Command{
		Use: "remove", Short: "Remove a worker that is no longer in use", Args: terminal.Exactly(),
		Long: "Remove the worker and discard its queued events. " +
			"First stop every node or `botnode run` process that was started with `-- COMMAND`. " +
			"A worker that is added later receives only new events.",
	}, "the worker is removed", func(ctx context.Context, c *api.Client, _ []string) error {
		return c.Worker().Remove(ctx)
	})
	return terminal.Group("worker", "Manage the bot's worker (its discord.js or discord.py process)",
		[]string{"workers"},
		status, a.restart(), a.endLingering(), remove)
}

func (a workerCommands) endLingering() *cobra.Command {
	return a.Remote(&cobra.Command{
		Use: "end-lingering", Short: "End the old worker processes that stay after a deploy", Args: terminal.Exactly(),
		Long: "With worker_overlap, the old process lingers after a deploy for its open menus, questions, timers " +
			"and voice connections. This ends them. Listeners that are at work get worker_drain_timeout to finish.",
	}, remote.CommandTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		w, err := client.Worker().Status(ctx)
		if err != nil {
			return err
		}
		if err := client.Worker().EndLingering(ctx); err != nil { // in any case, since the status may lag
			return err
		}
		old := slices.DeleteFunc(w.Copies, func(c api.WorkerCopy) bool { return c.State != "draining" })
		if len(old) == 0 {
			a.Printf("no old worker process lingers\n")
		}
		for _, c := range old {
			a.Printf("the old worker process %s on %s is ending\n", terminal.Visible(c.ID), terminal.Visible(c.Where))
		}
		return nil
	})
}

func (a workerCommands) restart() *cobra.Command {
	c := &cobra.Command{
		Use: "restart", Short: "Restart the worker at a quiet moment", Args: terminal.Exactly(),
		Long: "Start a new worker process from the bot's current files, for example to deploy a new version. " +
			"The old process serves until no menu, form or question is in use, and then exits. " +
			"Slash commands wait until the new one has loaded, and other events are skipped until its login " +
			"(see worker_replay). " +
			"With worker_overlap it starts beside the old one.\n\n" +
			"Returns when the new process is active. Exits with 1 if the new process exits first, " +
			"or with 3 on timeout. The restart continues if the command is interrupted.",
	}
	c.Flags().Duration("timeout", 10*time.Minute, "how long to wait in all")
	part := c.Flags().String("part", "", "restart only the process that has these `SHARDS`, such as 3 or 0-2")
	inspect.AddWaitFlags(c.Flags())
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		wait, err := inspect.WaitFlags(c.Flags())
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, inspect.TimeoutAfterWait(c.Flags()))
		defer cancel()
		begun := time.Now()
		if c.Flags().Changed("part") {
			return a.restartPart(ctx, client, *part, wait)
		}
		before, _ := client.Worker().Status(ctx) // the restart reports the error
		inspect.WarnOfOverlap(a.Printer, before.OverlapUnsafe)
		asked, err := askForRestart(ctx, client, wait)
		if err != nil {
			return err
		}
		if err := a.followStart(ctx, client, asked.Version, begun); err != nil {
			return err
		}
		if after, err := client.Worker().Status(ctx); err == nil && after.Interrupted > before.Interrupted {
			a.Warnf("events that were still running, and were cut off: %d; `botnode errors` lists them\n",
				after.Interrupted-before.Interrupted)
		}
		if before.Overlap != api.OverlapFull {
			a.warnOfStale(ctx, client, before.Stale)
		}
		return nil
	})
}

// followStart reports the progress and the outcome of the restart or the resume of a version.
func (a workerCommands) followStart(ctx context.Context, client *api.Client, version uint64, begun time.Time) error {
	progress := inspect.RestartProgress{Printer: a.Printer}
	w, err := a.awaitRestart(ctx, client, version, progress.ShowWorker)
	switch {
	case err != nil && ctx.Err() != nil:
		err := fmt.Errorf("no new worker process is active yet; the restart continues: %w", ctx.Err())
		return errs.WithHint(err, "`botnode worker status` shows the progress")
	case err != nil:
		return err
	case w.Started < version:
		return restartFailed(&w)
	}
	if len(w.Parts) > 0 {
		a.Printf("the new processes of all %d parts are active after %s\n",
			len(w.Parts), terminal.DurationText(time.Since(begun)))
		return nil
	}
	a.Printf("the new worker process is active on %s after %s\n",
		terminal.Visible(terminal.OrDash(w.Where)), terminal.DurationText(time.Since(begun)))
	return nil
}

func askForRestart(ctx context.Context, c *api.Client, wait *time.Duration) (api.WorkerRestart, error) {
	if wait == nil {
		return c.Worker().Restart(ctx)
	}
	return c.Worker().RestartWithin(ctx, *wait)
}

// awaitRestart returns the worker once the restart of a version has succeeded or failed. Until then it calls
// progress with each status.
func (a workerCommands) awaitRestart(
	ctx context.Context, c *api.Client, version uint64, progress func(*api.Worker),
) (w api.Worker, err error) {
	f := remote.Follower{Printer: a.Printer, Reached: true}
	seen := time.Now() // when a start was last possible
	for {
		if w, err = inspect.AskForWorker(ctx, &f, c); err != nil {
			return w, err
		}
		// The reason for a crash is known only when the crashed process is gone, so a failure waits for that.
		ending := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Crashed })
		succeeded := w.Started >= version && !inspect.HasPartsToGo(w.Restart)
		failed := w.Failed >= version && w.Started < version && !ending
		if succeeded || failed {
			return w, nil
		}
		if w.Stop != nil && w.Version >= version {
			return w, errs.WithHint(errStoppedMeanwhile, inspect.HintResume)
		}
		progress(&w)
		if why := inspect.WhyNoStart(&w); why == "" {
			seen = time.Now()
		} else if time.Since(seen) > inspect.OfferWait {
			hint := "`botnode status` says what to do; the restart happens once a node can start the worker"
			if len(w.Copies) == 0 {
				hint = "start a node with the bot's command: `botnode start ... -- COMMAND`"
			}
			return w, errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, why), hint)
		}
		if err := pause.For(ctx, inspect.RestartEvery); err != nil {
			return w, err
		}
	}
}

// warnOfStale warns of the interactions that have expired during a restart. They are counted only as the new process
// catches up, so warnOfStale waits for that. before is the count before the restart.
func (a workerCommands) warnOfStale(ctx context.Context, c *api.Client, before uint64) {
	ctx, cancel := context.WithTimeout(ctx, inspect.CatchUpWait)
	defer cancel()
	stale := before
	_ = pause.Poll(ctx, inspect.RestartEvery, func() bool { // after a timeout, the count so far will do
		w, err := c.Worker().Status(ctx)
		stale = max(stale, w.Stale)
		return err != nil || w.WaitingMS < time.Second.Milliseconds()
	})
	if stale > before {
		a.Warnf("interactions that failed while no process ran: %d; "+
			"to shorten the start, build before you restart\n", stale-before)
	}
}

// restartFailed says why the new copy has ended, and what runs now.
func restartFailed(w *api.Worker) error {
	now := "the old process keeps running on " + w.Where
	if w.Unserved != "" {
		now = "shards " + w.Unserved + " have no active process, and botnode will try to start one again"
	} else if w.State != api.WorkerActive {
		now = "no worker process is active, and botnode will try to start one again"
	}
	return errs.WithHint(fmt.Errorf("the new worker process didn't get ready (on %s); %s", w.Why, now),
		hintWorkerOutput)
}

// restartPart restarts one part of the worker, and waits for the outcome.
func (a workerCommands) restartPart(ctx context.Context, client *api.Client, name string, wait *time.Duration) error {
	if name == "" {
		return terminal.Usagef("--part is empty: name a shard, or leave the flag out to restart all parts")
	}
	begun := time.Now()
	asked, err := client.Worker().RestartPart(ctx, name, wait)
	if err != nil {
		return err
	}
	f := remote.Follower{Printer: a.Printer, Reached: true}
	progress := inspect.RestartProgress{Printer: a.Printer}
	for {
		w, err := inspect.AskForWorker(ctx, &f, client)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(w.Parts, func(p api.WorkerPart) bool { return p.Name == asked.Part })
		switch {
		case i < 0:
			return fmt.Errorf("%w: the worker no longer has part %s", errs.ErrNotFound, asked.Part)
		case w.Stop != nil:
			return errs.WithHint(errStoppedMeanwhile, inspect.HintResume)
		case w.Parts[i].Started >= asked.Version:
			a.Printf("the new process of part %s is active on %s after %s\n",
				terminal.Visible(asked.Part), terminal.Visible(terminal.OrDash(w.Parts[i].Where)),
				terminal.DurationText(time.Since(begun)))
			return nil
		case w.Parts[i].Failed >= asked.Version:
			err := fmt.Errorf("the new process didn't get ready (on %s)", w.Parts[i].Why)
			return errs.WithHint(err, hintWorkerOutput)
		}
		progress.ShowWorker(&w)
		if err := pause.For(ctx, inspect.RestartEvery); err != nil {
			return fmt.Errorf("part %s has no new process yet; its restart continues: %w", asked.Part, err)
		}
	}
}
