package status

import (
	"slices"
	"time"

	"github.com/botnode/botnode/admin"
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
const hintWorkerOutput = "the program's output is in the log of what runs it"

// worker finds what keeps a bot's worker from its events.
func (f *finder) worker(b *admin.Bot) {
	w := b.Worker
	if w == nil {
		return
	}
	switch {
	case w.State == admin.WorkerDown || w.State == admin.WorkerStarting:
		f.workerDown(w)
	case w.WaitingMS > waitingLimitMS || w.OldestMS > fsm.InteractionLife+waitingLimitMS:
		f.add("worker_lags", "`botnode worker status` shows whether they get fewer; if not, "+hintWorkerOutput,
			"the worker of bot %s has %s unfinished, the oldest for %s", b.Name, events(w.Unfinished), age(w.OldestMS))
	}
	if w.RecentCrashes >= crashLoop {
		f.add("worker_crashing", hintWorkerOutput+"; fix it, then `botnode worker restart`",
			"the worker of bot %s has ended %d times in five minutes, last at %s", b.Name, w.RecentCrashes, w.Why)
	}
	if lacks := discord.Intents(w.Intents&^f.Configs[b.Name].Intents) & discord.IntentsAll; lacks != 0 && w.Node != "" {
		f.add("missing_intents", "`botnode worker restart` adds them again",
			"the worker of bot %s asks for the intents %v, which were taken out of the configuration", b.Name, lacks)
	}
}

// workerDown says why no copy is active.
func (f *finder) workerDown(w *admin.Worker) {
	message := "bot " + w.Bot + " has no active worker"
	hint := "start a node with the program, `botnode start ... -- COMMAND`; to do without it, `botnode worker remove`"
	switch i := slices.IndexFunc(w.Copies, starts); {
	case i >= 0:
		message += ": a copy is starting at " + w.Copies[i].Where
		hint = "wait: `botnode wait --for worker`; if it lasts, " + hintWorkerOutput
	case w.RecentCrashes > 0:
		hint = "it is started again after a pause, if a node has the command; " + hintWorkerOutput
	case len(w.Copies) > 0:
		hint = "`botnode worker status` shows its copies; none starts on a node that is draining"
	}
	if w.Unfinished > 0 {
		message += "; waiting for it: " + events(w.Unfinished) + ", the oldest for " + age(w.OldestMS)
	}
	if w.Why != "" && w.RecentCrashes < crashLoop { // else worker_crashing says it
		message += "; last crash: " + w.Why
	}
	f.add("worker_down", hint, "%s", message)
}

func starts(c admin.WorkerCopy) bool {
	return c.State == fsm.CopyStarting.String() || c.State == fsm.CopyReady.String()
}

// doWithout returns the advice to do without refused intents, by setting those that remain. A worker that asks for a
// refused one would only add it again.
func (f *finder) doWithout(b *admin.Bot, remaining discord.Intents) string {
	advice := "`botnode config set intents=" + remaining.Setting(f.program(b.Name).Needs) + "`"
	if b.Worker == nil {
		return advice
	}
	if asked := discord.Intents(b.Worker.Intents) & discord.IntentsPrivileged &^ remaining; asked != 0 {
		return "take " + asked.String() + " out of the worker's program, restart it, and " + advice
	}
	return advice
}

func events(n uint64) string { return plural.Of(int(n), "event") } //nolint:gosec // the journal is far smaller

func age(ms int64) string { return (time.Duration(ms) * time.Millisecond).Round(time.Second).String() }
