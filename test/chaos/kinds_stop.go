//go:build unix

package chaos

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// This file has `botnode stop` and `botnode resume`, with their checks.

// lookEvery is how often the run looks for processes while none may run.
const lookEvery = 100 * time.Millisecond

// workerStop has the times in which the worker may have been stopped, and in which it certainly was.
type workerStop struct{ possible, certain span }

// stopWorker stops the worker, and resumes it at the fault's end. No backup is saved or restored meanwhile, since a
// restore brings back the backup's stop.
func stopWorker(r *run, f fault) (string, func(), error) {
	w := r.worker
	if !r.backups.TryLock() {
		return "", nil, fmt.Errorf("%w: another stop or a restore is under way", errSkipped)
	}
	stop := &workerStop{possible: span{from: time.Now()}}
	r.noteCanary("stop", f)
	var stoppedAt *node
	r.insist("the worker isn't stopped", func(ctx context.Context, n *node) error {
		stoppedAt = n
		_, err := n.client.Worker().Stop(ctx, api.StopOptions{})
		return err
	})
	stop.certain.from = time.Now()
	r.did("stop")
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() { w.watchStop(ctx, stoppedAt) })
	return "the worker is stopped", func() {
		defer r.backups.Unlock()
		cancel()
		watcher.Wait()
		stop.certain.to = time.Now()
		r.insist("the worker isn't resumed", func(ctx context.Context, n *node) error {
			_, err := n.client.Worker().Resume(ctx)
			return err
		})
		stop.possible.to = time.Now()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.stops = append(w.stops, stop)
	}, nil
}

// watchStop checks that no process runs from the moment at which `botnode stop` would return, until ctx ends.
func (w *workerBooks) watchStop(ctx context.Context, n *node) {
	for hasReturned := false; sleep(ctx.Done(), lookEvery); {
		if !hasReturned {
			status, err := n.client.Worker().Status(ctx)
			hasReturned = err == nil && status.Stop != nil && !status.Stop.Ending
		}
		if hasReturned && !w.noProcessRuns("while the worker is stopped") {
			return
		}
	}
}

// noProcessRuns reports a violation if it returns false. A process on a node that is cut off may live on, but paused.
func (w *workerBooks) noProcessRuns(when string) bool {
	for _, s := range w.alive() {
		if s.Runs() {
			w.r.violate("the worker's process%s of %.1fs runs %s", describePart(s.Process), w.r.since(s.at), when)
			return false
		}
	}
	return true
}

func (w *workerBooks) mayHaveBeenStopped(s span) bool {
	return slices.ContainsFunc(w.stops, func(stop *workerStop) bool { return stop.possible.meets(s) })
}

// mayHaveMetAStop also counts the stop of an exec, during which commands wait, and get no notice.
func (w *workerBooks) mayHaveMetAStop(s span) bool {
	w.r.mu.Lock()
	hasExec := slices.ContainsFunc(w.r.records, func(x record) bool {
		return x.kind.name == "worker-exec-stop" && s.meets(span{x.begun, x.end})
	})
	w.r.mu.Unlock()
	return hasExec || w.mayHaveBeenStopped(s)
}

// noteCanary counts an operator's action apart if it meets a canary.
func (r *run) noteCanary(action string, f fault) {
	if r.isInCanary(f) {
		r.did(action + "-in-canary")
	}
}

// problemsOfStop checks that a command gets the notice of a stop only because of a stop, and never runs then, and that
// a command during a stop gets it. isRefused means that the command has got it.
func (c *commands) problemsOfStop(x command) (isRefused bool, problems []string) {
	w := c.r.worker
	if w == nil {
		return false, nil
	}
	notices := c.timesOf(x, api.DefaultNotice)
	if len(notices) == 0 {
		isInside := func(stop *workerStop) bool {
			return x.at.After(stop.certain.from) && x.at.Add(promptly).Before(stop.certain.to)
		}
		if slices.ContainsFunc(w.stops, isInside) && c.couldBeAcknowledged(x) {
			problems = append(problems, "it came during a stop, and got no notice of that")
		}
		return false, problems
	}
	c.r.did("refuse")
	if !w.mayHaveBeenStopped(span{x.at, notices[0]}) {
		problems = append(problems, "it got the notice of a stop, though there was none")
	}
	if _, hasBegun := w.lastRun(commandJob(x.n)); hasBegun {
		problems = append(problems, "it got the notice of a stop, and has run")
	}
	return true, problems
}
