package status

import (
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/forget"
)

// backlogLimits returns how many bytes of events may wait for a bot's worker, and for how many milliseconds.
func backlogLimits(b *fsm.Bot) (bytes, ms int64) {
	bytes, ms = b.Config.CatchUpBounds()
	if kept, bounded := forget.KeptAtLeast(b); bounded {
		ms = min(ms, kept.Milliseconds())
	}
	return bytes, ms
}

// describeBacklog adds how close the events that wait for a worker are to being dropped. It needs w.WaitingMS and
// w.Stop. Running events don't count, or one slow listener would look like a backlog.
func describeBacklog(w *api.Worker, s *fsm.State, b *fsm.Bot) {
	if w.WaitingMS == 0 || (w.Stop != nil && w.Stop.DropsEvents) {
		return
	}
	w.BacklogBytes = b.QueuedBytes()
	limitBytes, limitMS := backlogLimits(b)
	w.BacklogUsed = backlogUsed(w, limitBytes, limitMS, b.CatchUpBoundGrows(s))
}

// backlogUsed returns how full a backlog is by size or by age, whichever is more. If sizeGrows, no event is dropped for
// the size before it has waited for fsm.LeastCatchUpMS.
func backlogUsed(w *api.Worker, limitBytes, limitMS int64, sizeGrows bool) float64 {
	bySize := float64(w.BacklogBytes) / float64(limitBytes)
	if sizeGrows {
		bySize = min(bySize, float64(w.WaitingMS)/fsm.LeastCatchUpMS)
	}
	byAge := float64(w.WaitingMS) / float64(limitMS)
	return min(1, max(bySize, byAge))
}

// workerBacklog reports a worker's backlog that is at least half full.
func (f *finder) workerBacklog(w *api.Worker) {
	const hint = "get the worker running, or raise the limits with `botnode config set catch_up_bytes=SIZE " +
		"catch_up_time=DURATION`; every node needs the memory for that size"
	if w.BacklogUsed >= 1 {
		f.add("worker_backlog_full", hint,
			"the backlog of bot %s's worker is full, so new events will replace the oldest (%d lost in all)",
			w.Bot, w.Lost)
	} else if w.BacklogUsed >= 0.5 {
		f.add("worker_backlog_grows", hint,
			"the backlog of bot %s's worker is %d %% full; at 100 %% its oldest events are lost",
			w.Bot, int(100*w.BacklogUsed))
	}
}
