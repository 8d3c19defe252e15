package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// maxScanned bounds how many events are read to count those that wait for some shards. The count for a longer backlog
// is an estimate from its beginning.
const maxScanned = 2000

// describeParts adds a worker's parts to its description. past has the history of the worker, and gets those of the
// parts.
func describeParts(w *api.Worker, b *fsm.Bot, past *workerHistory, now time.Time) {
	parts := b.PartsInUse()
	if b.Config.WorkerParts != "" && b.HasReplicatedPaths() {
		w.NotSpread = "only one node can use the bot's replicated files. If they are only secrets or configuration, " +
			"move them to `botnode env` or into the deployed code, and run `botnode files remove PATH`"
	} else if b.Config.WorkerParts != "" && len(w.Home.Nodes) == 1 {
		w.NotSpread = "the placement prefers " + w.Home.Nodes[0] + "; run `botnode config set placement=spread`"
	}
	if len(parts) == 0 {
		past.parts = nil
		return
	}
	main, _ := b.Consumer(fsm.WorkerConsumer)
	histories := make(map[string]*workerHistory, len(parts))
	for i := range parts {
		c := &parts[i]
		c.Stop = main.Stop
		history := past.parts[c.Name]
		if history == nil && w.State == api.WorkerReplacing { // a manager's parts are made anew at a planned restart
			history = newHistory(c)
			history.served = past.served
		}
		histories[c.Name] = noteIn(history, c, now)
		part := describePart(b, c, now)
		part.State = histories[c.Name].state(c, now)
		part.Canary = main.Rollout.Canary == c.Name
		w.Parts = append(w.Parts, part)
		w.Unfinished += part.Unfinished
		w.OldestMS = max(w.OldestMS, part.OldestMS)
		_, waitingMS := unfinishedAfter(b, c.Shards, c.Read, now)
		w.WaitingMS = max(w.WaitingMS, waitingMS)
		w.RecentCrashes = max(w.RecentCrashes, len(histories[c.Name].crashed))
	}
	past.parts = histories
	if main.Begun { // it keeps the events of the shards that no part has
		unfinished, oldestMS := unfinishedAfter(b, fsm.ShardList{}, main.Watermark(), now)
		w.Unfinished = max(w.Unfinished, unfinished)
		w.OldestMS = max(w.OldestMS, oldestMS)
	}
	unserved := b.UnservedShards()
	if len(unserved.IDs) > 0 {
		w.Unserved = fmt.Sprintf("%v of %d", unserved, unserved.Total)
		if main.Begun {
			_, waitingMS := unfinishedAfter(b, unserved, main.Read, now)
			w.WaitingMS = max(w.WaitingMS, waitingMS)
		}
	}
	needsMain := parts[0].Source == fsm.NotSupervised || parts[0].Source == fsm.FromManager
	w.State = stateOfParts(w, needsMain, len(unserved.IDs) > 0)
}

func describePart(b *fsm.Bot, c *fsm.Consumer, now time.Time) api.WorkerPart {
	active, _ := c.Active()
	part := api.WorkerPart{
		Name: c.Shards.String(), Shards: c.Shards.IDs, TotalShards: c.Shards.Total,
		Node: active.Node.ID, Where: active.Where, Release: active.Release,
		Version: c.Version, Started: c.Started, Failed: c.Failed, Crashes: c.ProgramCrashes(),
		Why: c.LastCrash(), WhyIsLoss: c.LostCopies.IsLast,
	}
	if c.Begun {
		part.Unfinished, part.OldestMS = unfinishedAfter(b, c.Shards, c.Watermark(), now)
	}
	return part
}

// stateOfParts returns the worst state of the parts and, if needsMain, of the main consumer, whose state w has.
func stateOfParts(w *api.Worker, needsMain, hasUnserved bool) string {
	if w.Stop != nil {
		return api.WorkerStopped
	}
	var states []string
	if needsMain {
		states = append(states, w.State)
	}
	for _, part := range w.Parts {
		// While the main consumer's process is replaced as planned, its children have no copies.
		if part.State != api.WorkerDown || w.State != api.WorkerReplacing {
			states = append(states, part.State)
		}
	}
	for _, state := range []string{api.WorkerDown, api.WorkerStarting, api.WorkerReplacing} {
		if slices.Contains(states, state) {
			return state
		}
	}
	if hasUnserved { // the program may yet start processes for the other shards
		return api.WorkerStarting
	}
	return api.WorkerActive
}

// unfinishedAfter counts the unfinished events of some shards after a position, and returns the age of the oldest.
func unfinishedAfter(b *fsm.Bot, shards fsm.ShardList, pos uint64, now time.Time) (count uint64, oldestMS int64) {
	var scanned uint64
	for e := range b.RetainedFrom(pos + 1) {
		if scanned == maxScanned {
			return count * (b.LastPos - pos) / scanned, oldestMS
		}
		scanned++
		if shards.HasGuild(e.Guild) && !b.WorkerHasFinished(e.Guild, e.Pos) {
			count++
			oldestMS = max(oldestMS, now.UnixMilli()-e.At)
		}
	}
	return count, oldestMS
}

// partsDown says which shards of a worker with parts have no active process. It reports false if the problem is that of
// the whole worker.
func (f *finder) partsDown(w *api.Worker) bool {
	if !slices.ContainsFunc(w.Parts, func(p api.WorkerPart) bool { return p.State == api.WorkerActive }) {
		return false
	}
	message := "shards " + w.Unserved + " of bot " + w.Bot + " have no active process"
	hint := "wait with `botnode wait --for worker`; if it persists, " + hintWorkerOutput
	i := slices.IndexFunc(w.Parts, func(p api.WorkerPart) bool { return p.State != api.WorkerActive })
	switch {
	case w.Unserved == "":
		message = "the manager of bot " + w.Bot + " has no active process"
	case i < 0:
		hint = "unless the bot is still starting, its program has only some shards: start all its processes from one " +
			"command, or give each `botnode run` its own SHARDS and SHARD_COUNT, or let botnode hand out the shards " +
			"with `botnode config set worker_parts=N`"
	}
	if w.Unserved != "" && w.Unfinished > 0 {
		message += "; " + events(w.Unfinished) + " waiting, the oldest for " + age(w.OldestMS) + describeWait(w)
	}
	if i >= 0 && w.Parts[i].Why != "" && w.RecentCrashes < CrashLoop {
		message += "; " + w.Parts[i].LastUnplannedEnd()
	}
	f.add("worker_down", hint, "%s", message)
	return true
}

// managerShards notes that a manager would get another number of shards at its next start. The node knows that the
// manager has asked for the number, but not what it has done with the answer.
func (f *finder) managerShards(b *api.Bot) {
	told := b.Worker.ManagerShardsTold
	if told == 0 || b.Layout == 0 || told == int(b.Layout) {
		return
	}
	total := b.Worker.Parts[0].TotalShards
	f.note("worker_shards_change",
		fmt.Sprintf("to choose the time, run `botnode restart`; to keep the processes as they are, "+
			"set `totalShards: %d` in the manager before its next start", total),
		"the manager of bot %s has asked for the number of shards and got %d, but gets %d at its next start, "+
			"also after a crash; with `totalShards: 'auto'` it then replaces all its processes", b.Name, told, b.Layout)
}
