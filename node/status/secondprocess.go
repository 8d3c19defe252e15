package status

import (
	"slices"

	"github.com/botnode/botnode/admin/api"
)

// SecondProcessCondition is what --worker-overlap and --standby need of a bot.
const SecondProcessCondition = "reads its database at each use, keeps nothing of it from its start, " +
	"and writes no file of its own"

// secondProcess finds signs that a bot which runs in two processes doesn't meet the condition for that.
func (f *finder) secondProcess(w *api.Worker) {
	if w.Overlap == api.OverlapFull {
		if why := firstFinding(w.Copies, ownState); why != "" {
			f.add("worker_overlap_unsafe",
				"remove --worker-overlap, which is only for a bot that "+SecondProcessCondition,
				"bot %s runs with --worker-overlap, but the program %s: "+
					"at a deploy the new process loads old data, and then overwrites what users were told is saved",
				w.Bot, why)
		}
		return
	}
	standbys := slices.DeleteFunc(slices.Clone(w.Copies), func(c api.WorkerCopy) bool { return !c.Standby })
	if len(standbys) == 0 {
		return
	}
	if why := firstFinding(w.Copies, ownStateOrJob); why != "" {
		f.add("worker_standby_unsafe",
			"remove --standby, which is only for a bot that "+SecondProcessCondition+
				", and that starts its jobs when it is ready",
			"bot %s has a standby, but the program %s: the standby may repeat work, or take over with outdated data",
			w.Bot, why)
	}
	if database := firstFinding(standbys, func(c *api.WorkerCopy) string { return c.Database }); database != "" {
		f.add("worker_standby_database",
			"remove --standby; or add --standby-stateless if the bot "+SecondProcessCondition,
			"the standby of bot %s has opened a database (%s): it takes over with what it has loaded at its own "+
				"start, such as balances or open tickets, however old that is by then", w.Bot, database)
	}
}

func firstFinding(copies []api.WorkerCopy, of func(*api.WorkerCopy) string) string {
	for i := range copies {
		if found := of(&copies[i]); found != "" {
			return found
		}
	}
	return ""
}

// ownState continues "the program ...", or is "".
func ownState(c *api.WorkerCopy) string {
	switch {
	case c.StateFile != "":
		return "keeps state in " + c.StateFile
	case c.Cache != "":
		return "uses " + c.Cache + ", which is made for one process"
	}
	return ""
}

func ownStateOrJob(c *api.WorkerCopy) string {
	if why := ownState(c); why != "" {
		return why
	}
	return c.Job
}
