//go:build unix

package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// This file has the checks of a worker whose listeners run only once. Such a worker may leave a job undone, so each
// undone job needs a cause, and the user of an undone command has to be told.

// isInterrupted reports whether the run's process has ended before the run.
func (run *listenerRun) isInterrupted() bool { return run.ended.IsZero() && !run.start.Alive() }

// hasOutlastedItsUser reports whether work that no listener awaits was cut short only when the nodes had ceased to
// expect its answer, as they do eight seconds after the event's end. It takes that long only in a paused process.
func (run *listenerRun) hasOutlastedItsUser() bool {
	return run.start != nil && !run.isAwaited && run.start.endedAt.Sub(run.began) > 8*second
}

// life is the life of a process that has ended. It includes the moment of the end, at which a fault may have begun.
func (s *workerStart) life() span { return span{s.at, s.endedAt.Add(time.Nanosecond)} }

// lastRun returns a copy of a job's last run, and whether the job has begun at all.
func (w *workerBooks) lastRun(job string) (run listenerRun, hasBegun bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	runs := w.runs[job]
	if len(runs) == 0 {
		return run, false
	}
	return *runs[len(runs)-1], true
}

func (w *workerBooks) hasEnded(job string) bool {
	run, _ := w.lastRun(job)
	return !run.ended.IsZero()
}

// hasFailedForGood reports whether a job gets no further run even with reruns, although its user has no answer: it is a
// dead letter, or its listener has thrown. w may be nil.
func (w *workerBooks) hasFailedForGood(job string) bool {
	if w == nil {
		return false
	}
	run, _ := w.lastRun(job)
	return w.isDead(job) || run.err != nil
}

// hasDetachedWork reports whether a living process still works on a job whose event is finished.
func (w *workerBooks) hasDetachedWork() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	isAtWork := func(run *listenerRun) bool { return !run.isAwaited && run.ended.IsZero() && run.start.Alive() }
	for _, runs := range w.runs {
		if slices.ContainsFunc(runs, isAtWork) {
			return true
		}
	}
	return false
}

// problemsWithoutReruns is problemsOf for a worker whose listeners run only once.
func (w *workerBooks) problemsWithoutReruns(m fate, answers []time.Time, effects int) (problems []string) {
	if effects > 1 {
		problems = append(problems, fmt.Sprintf("it has taken effect %d times", effects))
	}
	if w.r.restoredMeanwhile(m.at, answers) {
		return problems
	}
	run, _ := w.lastRun(messageJob(m.n))
	isOwed := !run.ended.IsZero() && run.err == nil
	if len(answers) > 1 || (isOwed && len(answers) == 0) {
		problems = append(problems, fmt.Sprintf("its answer is shown %d times", len(answers)))
	}
	// Only a lost node takes writes with it, and only those that no user was told of.
	isSafe := !run.saved.IsZero() && !w.r.mayLoseNode(span{run.saved, run.saved.Add(commitTime)})
	if (isSafe || len(answers) > 0) && effects == 0 {
		problems = append(problems, "the file lacks it")
	}
	return problems
}

// problemsOfMissedTurn judges a job that should have begun in a span of time, whether or not the worker was away. Only
// the loss of a process together with its node explains that it hasn't.
func (w *workerBooks) problemsOfMissedTurn(turn span) []string {
	w.r.result.neverBegun++
	w.mu.Lock()
	defer w.mu.Unlock()
	wasLost := func(s *workerStart) bool {
		couldHaveRunIt := s.at.Before(turn.to) && !s.endedAt.Before(turn.from)
		return couldHaveRunIt && w.r.mayLoseNode(turn.within(s.life()))
	}
	if !slices.ContainsFunc(w.starts, wasLost) {
		return []string{"it has never begun, though no node of the worker was lost"}
	}
	return nil
}

// within returns the part of s that lies in another span.
func (s span) within(other span) span {
	if other.from.After(s.from) {
		s.from = other.from
	}
	if other.to.Before(s.to) {
		s.to = other.to
	}
	return s
}

// nextBeginning returns when the worker began the first message that must come after m, or else the present.
func (w *workerBooks) nextBeginning(m said) time.Time {
	w.r.books.mu.Lock()
	defer w.r.books.mu.Unlock()
	for _, next := range w.r.books.said {
		isInSameOrder := next.shard == m.shard && (!w.r.o.parts || next.guild == m.guild)
		if run, hasBegun := w.lastRun(messageJob(next.n)); hasBegun && isInSameOrder && next.at.After(m.at) {
			return run.began
		}
	}
	return time.Now()
}

// judgeInterruption checks that only a crash or a fault cuts a run short. The caller holds w.mu.
func (w *workerBooks) judgeInterruption(job string, run *listenerRun) {
	if !run.isInterrupted() {
		return
	}
	w.r.result.interrupted++
	lifetime := span{run.began, run.start.life().to}
	if !w.mayBeCutShort(run, lifetime.to) && !w.mayMissDrain(job, run) {
		w.r.violate("the worker's run of %s from %.1fs was cut short at %.1fs, though nothing has crashed",
			job, w.r.since(lifetime.from), w.r.since(lifetime.to))
	}
}

// mayBeCutShort reports whether a crash, or a fault of its node, may have ended a run before a time. A process whose
// node has lost Discord gets only a short drain.
func (w *workerBooks) mayBeCutShort(run *listenerRun, before time.Time) bool {
	during := span{run.began, before}
	hasSucceeded := !run.ended.IsZero() && run.err == nil
	hadShortDrain := !hasSucceeded && w.r.wasBlocked(run.start.Dir, during)
	return run.start.mayHaveCrashed() || w.r.mayInterruptWorker(during) || hadShortDrain
}

// mayMissDrain reports whether a planned end may have cut a job's run short. A process without a successor takes events
// until its SIGTERM, so it can't wait for them all. Only a slash command can be left to the next process instead.
func (w *workerBooks) mayMissDrain(job string, run *listenerRun) bool {
	canWait := w.r.o.replaysAll || strings.HasPrefix(job, commandPrefix)
	wasRefused := run.err != nil && strings.Contains(run.err.Error(), `"worker_stopped"`)
	wasCutShort := run.isInterrupted() || wasRefused
	return !canWait && wasCutShort && run.start.wasTerminated
}

// judgeCount checks that the status counts each event that was interrupted, or lost before it began.
func (w *workerBooks) judgeCount(ctx context.Context) {
	if !w.r.o.runsListenersOnce() || len(w.r.restorations()) > 0 { // a restore brings an older count back
		return
	}
	var status api.Worker
	err := wait.Try(answerLimit, func() (err error) {
		status, err = w.r.cluster.nodes[0].client.Worker().Status(ctx)
		return err
	})
	if err != nil {
		w.r.violate("the worker's status: %v", err)
		return
	}
	interrupted := w.interruptedListeners()
	if undone := len(interrupted) + w.r.result.neverBegun; status.Interrupted < uint64(undone) {
		w.r.violate("the status counts %d interrupted events, and there were at least %d", status.Interrupted, undone)
		for _, job := range interrupted {
			w.logRuns(job)
		}
	}
}

// interruptedListeners returns the jobs that were cut short while their listeners awaited them.
func (w *workerBooks) interruptedListeners() (jobs []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for job, runs := range w.runs {
		if runs[0].isAwaited && runs[0].isInterrupted() {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// mayLoseNode reports whether a fault may have ended a node, or cut it off, in a span of time.
func (r *run) mayLoseNode(s span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		return x.kind.losesNode() && x.begun.Before(s.to) && x.end.Add(commitTime).After(s.from)
	})
}

// restoreMayForget reports whether a backup from before a job's first run was restored before its second.
func (r *run) restoreMayForget(first, next *listenerRun) bool {
	return slices.ContainsFunc(r.restorations(), func(x *restoration) bool {
		return !first.began.Before(x.saved.from) && first.start.at.Before(x.restored.to) &&
			next.began.After(x.restored.from)
	})
}

func isNotice(p sim.Posted) bool { return p.Content == deferral.Interrupted.DefaultText() }

// noticesOf returns when a command's user was told of an interruption.
func (c *commands) noticesOf(x command) []time.Time {
	return c.timesOf(x, deferral.Interrupted.DefaultText())
}

// timesOf returns when a command's user was shown a text.
func (c *commands) timesOf(x command, text string) (times []time.Time) {
	for _, p := range c.r.cluster.Sim.Ledger().Posted() {
		if p.Interaction == x.id && p.Content == text {
			times = append(times, p.At)
		}
	}
	return times
}

// awaitNotices gives the cluster time for the last notices, since its status doesn't say that one is due.
func (c *commands) awaitNotices() {
	_ = wait.Try(answerLimit, func() error { // problemsOfInterruption reports the missing ones
		shown := c.r.posts()
		acknowledged := c.acknowledged()
		waits := func(x command) bool {
			return acknowledged[x.id] && len(shown.of("answer", x.n)) == 0 && len(c.noticesOf(x)) == 0 &&
				!c.r.worker.hasEnded(commandJob(x.n)) && len(c.timesOf(x, api.DefaultNotice)) == 0
		}
		return wait.That(!slices.ContainsFunc(c.all, waits), "a notice is missing")
	})
}

// problemsOfInterruption checks that a command which wasn't run to its end has an answer or one notice, and that no
// other command has a notice.
func (c *commands) problemsOfInterruption(x command, answers []time.Time, acknowledged bool) (problems []string) {
	notices := c.noticesOf(x)
	run, hasBegun := c.r.worker.lastRun(commandJob(x.n))
	if len(notices) > 0 {
		c.r.result.notices++
	}
	if acknowledged && !hasBegun {
		problems = append(problems, c.r.worker.problemsOfMissedTurn(span{x.at, c.endOfTurn(x, notices)})...)
	}
	if acknowledged && run.ended.IsZero() && len(answers)+len(notices) == 0 && !run.hasOutlastedItsUser() {
		problems = append(problems, "it was interrupted, and got neither an answer nor the notice")
	}
	if len(notices) > 1 && !c.r.mayLoseResponse(notices[0]) {
		problems = append(problems, fmt.Sprintf("its notice is shown %d times", len(notices)))
	}
	if len(notices) > 0 && hasBegun && run.start.Alive() {
		problems = append(problems, "it got the notice, though its process lives")
	}
	if len(notices) > 0 && len(answers) > 0 && answers[0].Before(notices[0]) && !c.r.mayLoseResponse(answers[0]) {
		problems = append(problems, "it got the notice after its answer")
	}
	return problems
}

// endOfTurn returns the time by which a command that has never begun must have been lost. Only in a full replay do
// later messages wait for it.
func (c *commands) endOfTurn(x command, notices []time.Time) time.Time {
	switch {
	case c.r.o.replaysAll:
		return c.r.worker.nextBeginning(x.said)
	case len(notices) > 0:
		return notices[0]
	}
	return time.Now()
}

// judgeAnswersStay checks that users still see each answer that they were shown: no notice may replace one.
func (c *commands) judgeAnswersStay() {
	for _, p := range c.r.cluster.Sim.Ledger().Posted() {
		if p.Interaction == 0 || !strings.HasPrefix(p.Content, "answer ") {
			continue
		}
		if now := c.contentOf(p); now != p.Content {
			c.r.violate("%q of %.1fs was replaced by %q", p.Content, c.r.since(p.At), now)
		}
	}
}

// contentOf returns what a post's message shows now; "" if it is gone.
func (c *commands) contentOf(p sim.Posted) string {
	for _, raw := range c.r.cluster.Sim.History(p.Channel) {
		var message struct{ ID, Content string }
		if json.Unmarshal(raw, &message) == nil && message.ID == p.ID.String() {
			return message.Content
		}
	}
	return ""
}
