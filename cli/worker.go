package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/pause"
)

const (
	// restartEvery is how often the outcome of a restart is polled.
	restartEvery = 100 * time.Millisecond
	// offerWait is how long a restart waits for any supervisor. One that pauses after a crash offers a copy at once.
	offerWait = 5 * time.Second
)

// workerCommands manage the program that the cluster runs for a bot.
type workerCommands struct{ *asker }

func (a workerCommands) command() *cobra.Command {
	status := query(a.asker,
		&cobra.Command{Use: "status", Short: "Show the worker's copies, crashes and lag", Args: exactly()},
		func(ctx context.Context, c *admin.Client, _ []string) (admin.Worker, error) {
			return c.Worker().Status(ctx)
		}, a.show)
	remove := a.act(&cobra.Command{
		Use: "remove", Short: "Forget a worker that nothing runs any more", Args: exactly(),
		Long: "Forget the worker, and the events that wait for it. It is refused while a node or `botnode run` has " +
			"the worker's command. A worker that comes later begins with the events from then on.",
	}, "the worker is removed", func(ctx context.Context, c *admin.Client, _ []string) error {
		return c.Worker().Remove(ctx)
	})
	return group("worker", "The program that the cluster runs for a bot", []string{"workers"},
		status, a.restart(), remove)
}

func (a workerCommands) restart() *cobra.Command {
	c := &cobra.Command{
		Use: "restart", Short: "Replace the worker by a new copy, without losing an event", Args: exactly(),
		Long: "Start the worker's command again, with the files that are on its machine now. The old copy serves " +
			"until the new one is ready, unless the two can't run at once.\n\n" +
			"Returns when the new copy is active. Exits with 1 if it ends before that, and with 3 if neither has " +
			"happened in time. The restart goes on if the command is interrupted.",
	}
	timeout := c.Flags().Duration("timeout", 10*time.Minute, "how long to wait")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, _ []string) error {
		ctx, cancel := context.WithTimeout(ctx, *timeout)
		defer cancel()
		begun := time.Now()
		asked, err := client.Worker().Restart(ctx)
		if err != nil {
			return err
		}
		w, err := a.awaitRestart(ctx, client, asked.Version)
		switch {
		case err != nil && ctx.Err() != nil:
			return admin.WithHint(fmt.Errorf("no new copy is active yet, and the restart goes on: %w", ctx.Err()),
				"`botnode worker status` shows how far it is")
		case err != nil:
			return err
		case w.Started < asked.Version:
			return restartFailed(&w)
		}
		a.printf("the new copy is active at %s after %s\n", visible(orDash(w.Where)), durationText(time.Since(begun)))
		return nil
	})
}

// awaitRestart returns the worker once the restart of a version has succeeded or failed.
func (a workerCommands) awaitRestart(ctx context.Context, c *admin.Client, version uint64) (w admin.Worker, err error) {
	f := follower{printer: a.printer, reached: true}
	seen := time.Now() // when there was a copy or an offer last
	for {
		var gone error
		err := f.ask(ctx, func(ctx context.Context) (err error) {
			if w, err = c.Worker().Status(ctx); errors.Is(err, admin.ErrNotFound) {
				gone, err = err, nil
			}
			return err
		})
		if err = errors.Join(err, gone); err != nil {
			return w, err
		}
		// How a copy has ended is known once its processes are gone.
		ending := slices.ContainsFunc(w.Copies, func(c admin.WorkerCopy) bool { return c.Crashed })
		if w.Started >= version || w.Failed >= version && !ending {
			return w, nil
		}
		if len(w.Copies) > 0 {
			seen = time.Now()
		} else if time.Since(seen) > offerWait {
			return w, admin.WithHint(fmt.Errorf("%w: nothing runs the worker, or offers to", admin.ErrRefused),
				"start a node with the program: `botnode start ... -- COMMAND`")
		}
		if err := pause.For(ctx, restartEvery); err != nil {
			return w, err
		}
	}
}

// restartFailed says why the new copy has ended, and what runs now.
func restartFailed(w *admin.Worker) error {
	now := "the old copy keeps running at " + w.Where
	if w.State != admin.WorkerActive {
		now = "no copy is active, and the command is tried again"
	}
	return admin.WithHint(fmt.Errorf("the new copy has ended before it was ready, at %s; %s", w.Why, now),
		"the program's output is in the log of what runs it")
}

func (a workerCommands) show(w admin.Worker) {
	a.printf("%s", workerTable(a.style, []admin.Worker{w}))
	var offers []string
	copies := newTable(a.style, "copy", "state", "where", "node")
	for _, c := range w.Copies {
		if c.State == "offered" {
			offers = append(offers, c.Where)
		} else {
			copies.add(c.ID, copyState(a.style, c), c.Where, c.Node)
		}
	}
	if len(offers) < len(w.Copies) {
		a.printf("\n%s", copies)
	}
	slices.Sort(offers)
	a.printf("\na new copy can start at: %s\n", visible(orDash(strings.Join(slices.Compact(offers), ", "))))
	a.printf("\nlisteners that ended with an error: %d\nevents closed after their timeout:  %d\n", w.Thrown, w.TimedOut)
	a.printf("requests after their event's end:   %d\ninteractions too old to answer:     %d\n", w.Late, w.Stale)
	if w.Why != "" {
		a.printf("last crash: %s\n", visible(w.Why))
	}
}

func copyState(s style, c admin.WorkerCopy) painted {
	switch {
	case c.Crashed:
		return s.red("crashed")
	case c.Standby:
		return s.grade(c.State) + " (standby)"
	}
	return s.grade(c.State)
}

// workersText is the status's section about workers, "" if no bot has one.
func workersText(s style, st *admin.Status) string {
	var workers []admin.Worker
	for _, b := range st.Bots {
		if b.Worker != nil {
			workers = append(workers, *b.Worker)
		}
	}
	if len(workers) == 0 {
		return ""
	}
	return fmt.Sprintf("\n%s\n%s", s.bold("workers"), workerTable(s, workers).indent("  "))
}

func workerTable(s style, workers []admin.Worker) *table {
	t := newTable(s, "bot", "state", "where", "standby", ">restarts", ">crashes", ">unfinished", ">oldest", ">lost")
	for _, w := range workers {
		var standbys []string
		for _, c := range w.Copies {
			if c.Standby && c.State == "ready" {
				standbys = append(standbys, c.Where)
			}
		}
		oldest := "-"
		if w.Unfinished > 0 {
			oldest = durationText(time.Duration(w.OldestMS) * time.Millisecond)
		}
		t.add(w.Bot, s.grade(w.State), orDash(w.Where), orDash(strings.Join(standbys, ", ")),
			w.Version, w.Crashes, w.Unfinished, oldest, w.Lost)
	}
	return t
}

// noActiveWorker is the condition of `wait --for worker`.
func noActiveWorker(st *admin.Status) string {
	missing := "no bot has a worker"
	for _, b := range st.Bots {
		switch {
		case b.Worker == nil:
		case b.Worker.State != admin.WorkerActive:
			return "the worker of bot " + b.Name + " is " + b.Worker.State
		default:
			missing = ""
		}
	}
	if missing == "" && st.Health == "down" {
		return "the cluster is down"
	}
	return missing
}
