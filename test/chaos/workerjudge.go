//go:build unix

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// settled returns nil once the worker runs the current release, that release works, and no event is left for it.
func (w *workerBooks) settled(ctx context.Context) error {
	client := w.r.cluster.nodes[0].client
	releases, err := client.Releases().Progress(ctx, 0)
	if err != nil {
		return err
	}
	status, err := client.Worker().Status(ctx)
	if err != nil {
		return err
	}
	running := w.running()
	switch {
	case running == nil || status.State != "active" || status.Unfinished > 0 || releases.Next != 0:
		return fmt.Errorf("the worker is %s, with %d events left: %+v, %+v",
			status.State, status.Unfinished, status, releases)
	case running.Release != releases.Current:
		return fmt.Errorf("the worker runs release %d, and %d is current", running.Release, releases.Current)
	case w.hasDetachedWork():
		return errors.New("the worker still does work that no listener awaits")
	case w.r.o.parts:
		return w.partsSettled(ctx, status, releases.Current)
	}
	return w.hasNewestSettings(running)
}

// judge checks the worker's jobs. It returns how often each job has taken effect, according to the cluster's copy of
// the worker's files.
func (w *workerBooks) judge(ctx context.Context, fates []fate) (effects map[string]int) {
	effects, err := w.effects(ctx)
	if err != nil {
		w.r.violate("the worker's file: %v", err)
	}
	for _, c := range w.r.communities {
		c.judge()
	}
	shown := w.r.posts()
	for _, m := range fates {
		if !isForWorker(m.n) {
			continue
		}
		problemsOf := w.problemsOf
		if w.r.o.runsListenersOnce() {
			problemsOf = w.problemsWithoutReruns
		}
		answers := shown.of("worker", m.n)
		problems := problemsOf(m, answers, effects[messageJob(m.n)])
		for _, problem := range append(problems, w.problemsOfDelivery(m, answers)...) {
			w.r.violate("the worker's message %d of %.1fs: %s", m.n, w.r.since(m.at), problem)
			w.logRuns(messageJob(m.n))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for job, runs := range w.runs {
		w.judgeRuns(job, runs)
		if !w.r.o.parts {
			w.judgeStarts(job, runs)
		}
		w.r.result.listeners += len(runs)
	}
	if w.r.o.parts {
		w.judgeOverlaps()
		w.judgeCalls()
		w.judgeCanaries()
	}
	w.judgeMisses()
	w.judgeVariables()
	w.judgeMigrations()
	w.r.result.processes = len(w.starts)
	return effects
}

// effects reads the worker's file from the cluster, unless the worker has parts.
func (w *workerBooks) effects(ctx context.Context) (map[string]int, error) {
	if w.r.o.parts {
		return w.effectsInDatabase(), nil
	}
	time.Sleep(2 * second) // writes that no request has followed are committed within about a second
	var state workerState
	err := wait.Try(answerLimit, func() error {
		archive, err := w.r.cluster.nodes[0].client.Files().Get(ctx, dataFolder)
		if err != nil {
			return err
		}
		defer func() { _ = archive.Close() }()
		files, err := filetar.Read(archive, fileset.Set{}, fileset.MaxBytes)
		if err != nil || files.Get(stateFile) == nil {
			return err
		}
		return json.Unmarshal(files.Contents(stateFile).Bytes(), &state)
	})
	effects := map[string]int{}
	for job, keys := range state.Keys {
		effects[job] = len(keys)
	}
	return effects, err
}

// problemsOfDelivery checks a message against the rule of absences.
func (w *workerBooks) problemsOfDelivery(m fate, answers []time.Time) []string {
	a := m.arrival(messageJob(m.n))
	if _, hasBegun := w.lastRun(a.job); !hasBegun && m.counts && !w.r.restoredMeanwhile(m.at, answers) {
		return w.problemsOfMissing(a, w.nextBeginning(m.said))
	}
	return w.problemsOfRuns(a)
}

func (w *workerBooks) problemsOf(m fate, answers []time.Time, effects int) (problems []string) {
	if effects > 1 {
		problems = append(problems, fmt.Sprintf("it has taken effect %d times", effects))
	}
	if w.r.restoredMeanwhile(m.at, answers) {
		return problems
	}
	// problemsOfDelivery judges a message that has never begun.
	run, hasBegun := w.lastRun(messageJob(m.n))
	counts := m.counts && hasBegun && !w.mayMissDrain(messageJob(m.n), &run)
	isOwed := counts && !w.hasGivenUp(messageJob(m.n))
	lacksAnswer := isOwed && len(answers) == 0
	if len(answers) > 1 || lacksAnswer {
		problems = append(problems, fmt.Sprintf("its answer is shown %d times", len(answers)))
	}
	mustHaveEffect := (counts && !w.isDead(messageJob(m.n))) || len(answers) > 0
	if mustHaveEffect && effects == 0 {
		problems = append(problems, "the file lacks it")
	}
	return problems
}

// judgeRuns checks that a listener runs again only with reruns and after a crash, and fails only because of a fault at
// Discord.
func (w *workerBooks) judgeRuns(job string, runs []*listenerRun) {
	for i, run := range runs {
		hasFailed := run.err != nil && !w.mayMissDrain(job, run)
		if hasFailed && !w.r.requestMayFail(span{run.began, run.ended}, run.err) {
			w.r.violate("the worker's listener of %s has failed at %.1fs: %v", job, w.r.since(run.ended), run.err)
		}
		if w.r.o.runsListenersOnce() {
			w.judgeInterruption(job, run)
		}
		if i == 0 {
			continue
		}
		earlier := runs[i-1]
		if w.r.o.runsListenersOnce() && !w.r.restoreMayForget(earlier, run) {
			w.r.violate("the worker's listener of %s has begun twice, at %.1fs and at %.1fs",
				job, w.r.since(earlier.began), w.r.since(run.began))
		}
		if earlier.start == run.start {
			w.r.violate("one process of the worker has run %s twice", job)
		}
		if !w.mayBeCutShort(earlier, run.began) && !w.mayMissDrain(job, earlier) {
			w.r.violate("the worker has run %s at %.1fs and again at %.1fs, though nothing has crashed",
				job, w.r.since(earlier.began), w.r.since(run.began))
		}
	}
}

// judgeStarts checks that no answered job was lost: each process that started after users saw the job's answer must
// have found the job in its file.
func (w *workerBooks) judgeStarts(job string, runs []*listenerRun) {
	for _, run := range runs {
		if !run.hasAnswered() || run.err != nil {
			continue
		}
		for i, start := range w.starts {
			isUndone := slices.ContainsFunc(w.r.restorations(), func(x *restoration) bool {
				mayLackIt := run.ended.After(x.saved.from) && run.saved.Before(x.restored.to)
				return mayLackIt && start.at.After(x.restored.from)
			})
			if start.at.After(run.ended) && !isUndone && !slices.Contains(start.jobs, job) {
				w.r.violate("the worker's process %d has started without %s, which was answered at %.1fs",
					i+1, job, w.r.since(run.ended))
			}
		}
	}
}

// requestMayFail reports whether a fault explains why a request has failed.
func (r *run) requestMayFail(s span, err error) bool {
	const unknownInteraction = `"code":10062` // it was too late for its answer, which the judge of commands looks at
	if strings.Contains(strings.ReplaceAll(err.Error(), " ", ""), unknownInteraction) {
		return true
	}
	// A restore ends the worker's requests and kills its process at the same moment, and either may come first.
	endedByRestore := func(x *restoration) bool { return !s.to.Before(x.restored.from) && !s.to.After(x.restored.to) }
	if slices.ContainsFunc(r.restorations(), endedByRestore) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		cutsOffDiscord := x.kind.ofDiscord() || x.kind.name == "net-all"
		// A fault that fails some number of requests is still there after a time in which nobody makes any.
		var inUseSince time.Duration
		for _, used := range uncovered(span{x.end, s.from}, slices.Clone(r.idleTimes)) {
			inUseSince += used.to.Sub(used.from)
		}
		return cutsOffDiscord && x.begun.Before(s.to) && inUseSince < discordRest
	})
}

// mayInterruptWorker reports whether a fault may have killed the worker, or taken it from its node, in a span of time.
// Deploys, restarts and an operator's moves may not.
func (r *run) mayInterruptWorker(s span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		return x.kind.interrupts() && x.begun.Before(s.to) && x.end.Add(commitTime).After(s.from)
	})
}

// interrupts reports whether a kind of fault may end a worker's process, or its contact with the cluster, without
// notice.
func (k *kind) interrupts() bool { return k.losesNode() || k.name == "worker-kill" }

// losesNode reports whether a kind of fault may end a node, or its contact with the cluster, without notice.
func (k *kind) losesNode() bool {
	for _, prefix := range []string{"kill", "net", "member", "op-restore", "op-to", "op-forget-slow", "disk-slow"} {
		if strings.HasPrefix(k.name, prefix) {
			return true
		}
	}
	return k.sick != nil && k.sick.movesWorker
}
