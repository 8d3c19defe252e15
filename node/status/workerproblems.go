package status

import (
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/plural"
)

const (
	// crashLoop is the number of recent crashes from which a worker is reported.
	crashLoop = 3
	// waitingLimitMS is how long an event may wait to be given to an active copy.
	waitingLimitMS = 60_000
)

// hintWorkerOutput says where the cause of a worker's failure is.
const hintWorkerOutput = "see the worker's output in the log of its node, or of `botnode run`"

// worker finds what keeps a bot's worker from its events.
func (f *finder) worker(b *api.Bot) {
	w := b.Worker
	if w == nil {
		return
	}
	switch {
	case w.State == api.WorkerDown || w.State == api.WorkerStarting:
		f.workerDown(w)
	case w.WaitingMS > waitingLimitMS || w.OldestMS > fsm.InteractionLife+waitingLimitMS:
		f.add("worker_lags", "`botnode worker status` shows whether the worker is catching up; if not, "+
			hintWorkerOutput,
			"the worker of bot %s has %s unfinished, the oldest for %s", b.Name, events(w.Unfinished), age(w.OldestMS))
	}
	if w.RecentCrashes >= crashLoop {
		f.add("worker_crashing", hintWorkerOutput+"; fix the crash, then run `botnode worker restart`",
			"the worker of bot %s has crashed %d times in five minutes; last crash: %s",
			b.Name, w.RecentCrashes, w.Why)
	}
	if w.State == api.WorkerActive && w.Failed > w.Started {
		f.add("worker_deploy_failed", "fix the program or put the old files back, then run `botnode worker restart`",
			"the new version of bot %s's worker failed to start, so the old process can't be replaced if it ends; "+
				"last crash: %s", b.Name, w.Why)
	}
	unsafe := w.Handover
	if w.Overlap == api.OverlapNone {
		unsafe = w.OverlapWhy
	}
	if unsafe != "" && slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Standby }) {
		f.add("worker_standby_unsafe", "remove --standby, or add --worker-overlap if two processes do no harm",
			"bot %s has a standby, but %s: the standby may repeat work, or take over with outdated data",
			b.Name, unsafe)
	}
	if lacks := discord.Intents(w.Intents&^f.Configs[b.Name].Intents) & discord.IntentsAll; lacks != 0 && w.Node != "" {
		f.add("missing_intents", "run `botnode worker restart` to add the intents back",
			"the worker of bot %s asks for the intents %v, which were removed from the configuration", b.Name, lacks)
	}
}

// workerDown says why no copy is active.
func (f *finder) workerDown(w *api.Worker) {
	message := "bot " + w.Bot + " has no active worker"
	hint := "start a node with your bot's command: `botnode start ... -- COMMAND`. " +
		"If the bot no longer needs a worker, run `botnode worker remove`"
	switch i := slices.IndexFunc(w.Copies, starts); {
	case i >= 0:
		message += ": a worker process is starting on " + w.Copies[i].Where
		hint = "wait with `botnode wait --for worker`; if it persists, " + hintWorkerOutput
	case w.RecentCrashes > 0:
		hint = "botnode restarts the worker automatically after a delay; " + hintWorkerOutput
	case len(w.Copies) > 0:
		hint = "check `botnode worker status`; note that a draining node doesn't start worker processes"
	}
	if w.Unfinished > 0 {
		message += "; " + events(w.Unfinished) + " waiting, the oldest for " + age(w.OldestMS)
	}
	if w.Why != "" && w.RecentCrashes < crashLoop { // else worker_crashing says it
		message += "; last crash: " + w.Why
	}
	f.add("worker_down", hint, "%s", message)
}

func starts(c api.WorkerCopy) bool {
	return c.State == fsm.CopyStarting.String() || c.State == fsm.CopyReady.String()
}

// doWithout returns the advice to do without refused intents, by setting those that remain. A worker that asks for a
// refused one would only add it again.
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
