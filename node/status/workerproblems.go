package status

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

const (
	// CrashLoop is the number of recent crashes from which a worker or a node is reported.
	CrashLoop = 3
	// waitingLimitMS is how long an event may wait to be given to an active copy.
	waitingLimitMS = 30_000
)

// hintWorkerOutput says where the cause of a worker's failure is.
const hintWorkerOutput = "see the worker's output with `botnode logs`"

// worker finds the problems of a bot's worker.
func (f *finder) worker(b *api.Bot) {
	w := b.Worker
	if w == nil {
		return
	}
	f.files(w)
	switch {
	case w.State == api.WorkerWaiting:
		f.notDeployed(w)
	case w.State == api.WorkerDown || w.State == api.WorkerStarting:
		if !f.partsDown(w) {
			f.workerDown(w)
		}
	case w.State == api.WorkerActive && f.isNodeLost(w.Node):
		f.add("worker_down", "bring that node back, or start a node that can run the bot",
			"the worker of bot %s is on node %s, which doesn't respond, and no other node has taken over",
			b.Name, w.Node)
	case lags(w):
		f.add("worker_lags", lagHint(w),
			"the worker of bot %s has %s unfinished, the oldest for %s%s",
			b.Name, events(w.Unfinished), age(w.OldestMS), cmp.Or(describeWait(w), describeUnnamedWait(w)))
	}
	f.workerBacklog(w)
	if w.RecentCrashes >= CrashLoop {
		f.add("worker_crashing", hintWorkerOutput+"; if the fault is in the code, fix it, and run "+deployCommand(w),
			"the worker of bot %s has crashed %d times in five minutes; %s",
			b.Name, w.RecentCrashes, w.LastUnplannedEnd())
	}
	f.failedDeploy(w)
	// In the other states, worker_down reports the obstacles.
	if w.State == api.WorkerActive || w.State == api.WorkerReplacing || w.State == api.WorkerStopped {
		f.cannotTakeOver(b)
	}
	f.workerHome(w)
	f.memoryLimit(w)
	f.addonMisfit(w)
	f.stateFiles(w)
	f.differentCode(w)
	f.secondProcess(w)
	f.managerShards(b)
	lacks := discord.Intents(w.Intents&^f.Configs[b.Name].Intents) & discord.IntentsAll
	if lacks != 0 && w.Node != "" {
		f.add("missing_intents", "run `botnode worker restart` to add the intents back",
			"the worker of bot %s asks for the intents %v, which were removed from the configuration", b.Name, lacks)
	}
}

// addonMisfit reports a worker that has fewer guarantees than its library usually gets.
func (f *finder) addonMisfit(w *api.Worker) {
	for _, usage := range activeUsages(w) {
		if usage.AddonMisfit != "" {
			f.add("worker_addon_misfit",
				"use the latest discord.js 14 or discord.py 2, outside of any bundle, or upgrade botnode",
				"botnode's add-on doesn't fit the library of bot %s: %s", w.Bot, usage.AddonMisfit)
			return
		}
	}
}

// isNodeLost reports whether a node doesn't respond. Without a quorum, it may be this node that is cut off.
func (f *finder) isNodeLost(id string) bool {
	isLost := func(n api.Node) bool { return n.ID == id && !n.Alive }
	return slices.ContainsFunc(f.Status.Nodes, isLost) && !noQuorum(f.Status)
}

// lags reports whether a worker is too far behind the events. The time in which it was stopped doesn't count.
func lags(w *api.Worker) bool {
	if w.Stop != nil {
		return false
	}
	mayHaveRunMS := cmp.Or(w.SinceResumeMS, math.MaxInt64)
	waitsTooLong := min(w.WaitingMS, mayHaveRunMS) > waitingLimitMS
	runsTooLong := min(w.OldestMS, mayHaveRunMS) > fsm.InteractionLife+waitingLimitMS
	return waitsTooLong || runsTooLong
}

// describeWait says what a worker's events wait for, as the node of its process sees that, or returns "". It passes
// over the processes that start or end beside an active one.
func describeWait(w *api.Worker) string {
	for _, c := range w.Copies {
		isBesideActive := w.State == api.WorkerActive && c.State != fsm.CopyActive.String()
		if !isBesideActive && c.Usage != nil && c.Usage.EventsWaitFor != "" {
			return "; events wait for " + c.Usage.EventsWaitFor
		}
	}
	return ""
}

// describeUnnamedWait is describeWait for a worker whose processes name no reason, or whose nodes haven't answered.
func describeUnnamedWait(w *api.Worker) string {
	switch step := cmp.Or(w.Restart, &api.RestartStep{}).Step; {
	case step == api.StepMigrating || step == api.StepExec:
		return "; events wait for an operator's command"
	case w.State == api.WorkerReplacing:
		return "; events wait for the next process"
	}
	return "; events wait for a process to take them, or for its node to report that"
}

// isInCrashLoop reports whether a bot's worker keeps crashing, and has no process that serves.
func isInCrashLoop(b api.Bot) bool {
	w := b.Worker
	if w == nil || w.RecentCrashes < CrashLoop {
		return false
	}
	return w.State == api.WorkerDown || w.State == api.WorkerStarting
}

// lagHint says what to do about a worker that lags. An operator's command has no time limit, so it may be the cause.
func lagHint(w *api.Worker) string {
	switch step := cmp.Or(w.Restart, &api.RestartStep{}); step.Step {
	case api.StepMigrating:
		return "the bot waits for a deploy's migration; `botnode logs` shows its output, and `botnode rollback` ends it"
	case api.StepExec:
		return "the bot waits for the end of a `botnode exec --stop`, which runs on node " + step.For
	}
	return "`botnode worker status` shows whether the worker is catching up; if not, " + hintWorkerOutput
}

// deployCommand returns the command that brings changed code into service.
func deployCommand(w *api.Worker) string {
	if w.Release != nil || w.RolledBack != nil {
		return "`botnode deploy`"
	}
	return "`botnode worker restart`"
}

func (f *finder) notDeployed(w *api.Worker) {
	message := "is waiting for its first deploy"
	next := api.WorkerLacksProgram
	if w.NextRelease != nil {
		message = "starts when " + w.NextRelease.String() + " is installed"
		next = api.WorkerInstalling
	}
	f.add("worker_not_deployed", obstacleCures[next], "bot %s %s", w.Bot, message)
}

// failedDeploy reports new code that doesn't serve, because it was rolled back or has failed to start.
func (f *finder) failedDeploy(w *api.Worker) {
	if r := w.RolledBack; r != nil {
		how := "didn't get ready"
		hint := "see `botnode logs` and `botnode errors`; fix the bot, then run `botnode deploy`"
		if r.State == fsm.ReleaseCrashed.String() {
			how = "kept crashing"
		} else if r.State == fsm.ReleaseCanaryFailed.String() {
			how = "failed in its first part"
		} else if r.State == fsm.ReleaseMigrationFailed.String() {
			how = "failed in its migration"
			hint = "`botnode logs` has its output; fix it, then run `botnode deploy --migrate COMMAND` again"
		}
		if r.SavedFiles != "" && w.State != api.WorkerActive {
			hint = "its migration stays; if the older code can't start on the migrated data, run " +
				"`botnode files restore " + r.SavedFiles + "`; otherwise " + hint
		}
		f.add("worker_rolled_back", hint,
			"%s of bot %s %s, and was rolled back to %s: %s", r, w.Bot, how, codeName(w.Release), r.Why)
	}
	// A rollback begins a version of its own. So after one, Failed is below Version, unless the code that was rolled
	// back to has failed to start too.
	failureWasRolledBack := w.RolledBack != nil && w.Failed < w.Version
	if w.State != api.WorkerActive || w.Failed <= w.Started || failureWasRolledBack {
		return
	}
	hint := "fix the program or put the old files back, then run `botnode worker restart`"
	if w.Release != nil {
		hint = hintWorkerOutput + "; fix the cause, then run `botnode worker restart` or `botnode deploy`"
	}
	f.add("worker_deploy_failed", hint,
		"the new version of bot %s's worker failed to start, so the old process can't be replaced if it ends; %s",
		w.Bot, w.LastUnplannedEnd())
}

// workerDown says why no copy is active.
func (f *finder) workerDown(w *api.Worker) {
	message := "bot " + w.Bot + " has no active worker"
	hint := "start a node with your bot's command: `botnode start ... -- COMMAND`. " +
		"If the bot no longer needs a worker, run `botnode worker remove`"
	blocked, cure := obstacles(w.Copies)
	switch i := slices.IndexFunc(w.Copies, starts); {
	case i >= 0:
		message += ": a worker process is starting on " + w.Copies[i].Where
		hint = "wait with `botnode wait --for worker`; if it persists, " + hintWorkerOutput
	case blocked != "" && !awaitsRetry(w):
		hint = cure
	case w.RecentCrashes > 0:
		hint = "botnode restarts the worker automatically after a delay; " + hintWorkerOutput
	case len(w.Copies) > 0:
		hint = "check `botnode worker status`; note that a draining node doesn't start worker processes"
	}
	if blocked != "" {
		message += "; it can't start " + blocked
	}
	if w.Unfinished > 0 {
		message += "; " + events(w.Unfinished) + " waiting, the oldest for " + age(w.OldestMS)
	}
	message += describeWait(w)
	if w.Why != "" && w.RecentCrashes < CrashLoop { // otherwise worker_crashing reports the crash
		message += "; " + w.LastUnplannedEnd()
	}
	f.add("worker_down", hint, "%s", message)
}

// awaitsRetry reports whether some node of the worker is only pausing after a crash. Such a node offers no copy
// meanwhile, so it is recognized by having no copy with an obstacle.
func awaitsRetry(w *api.Worker) bool {
	return w.RecentCrashes > 0 && slices.ContainsFunc(w.Folders, func(folder api.WorkerFolder) bool {
		blocked := func(c api.WorkerCopy) bool { return c.Node == folder.Node && c.Obstacle != "" }
		return !slices.ContainsFunc(w.Copies, blocked)
	})
}

func starts(c api.WorkerCopy) bool {
	return c.State == fsm.CopyStarting.String() || c.State == fsm.CopyReady.String()
}

// doWithout returns the advice to do without refused intents, by setting the intents that remain. If the bot's worker
// asks for a refused intent, the advice is to change the worker first, since it would add the intent again.
func (f *finder) doWithout(b *api.Bot, remaining discord.Intents) string {
	advice := "`botnode config set intents=" + remaining.Setting(f.requirements(b.Name).Needs) + "`"
	if b.Worker == nil {
		return advice
	}
	if asked := discord.Intents(b.Worker.Intents) & discord.IntentsPrivileged &^ remaining; asked != 0 {
		return "remove " + asked.String() + " from the worker's program, restart the worker, and run " + advice
	}
	return advice
}

func events(n uint64) string { return plural.Of(int(n), "event") } //nolint:gosec // the journal is far smaller

func age(ms int64) string { return (time.Duration(ms) * time.Millisecond).Round(time.Second).String() }
