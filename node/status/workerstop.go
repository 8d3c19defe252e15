package status

import (
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// describeStop adds the stop of a worker that is stopped, or the end of its last stop.
func describeStop(w *api.Worker, s *fsm.State, b *fsm.Bot, c *fsm.Consumer, now time.Time) {
	stop := &c.Stop
	if stop.ResumedAt != 0 {
		w.SinceResumeMS = max(1, now.UnixMilli()-stop.ResumedAt)
	}
	if !stop.InForce {
		return
	}
	limitBytes, limitMS := backlogLimits(b)
	queued := b.QueuedBytes()
	if b.CatchUpBoundGrows(s) {
		limitBytes = max(limitBytes, queued)
	}
	w.Stop = &api.WorkerStop{
		SinceMS: stop.At, By: stop.By, Notice: stop.Notice, Notices: stop.Notices,
		Ending:      slices.ContainsFunc(c.Copies, func(cp fsm.Copy) bool { return cp.State != fsm.CopyOffered }),
		DropsEvents: stop.DropsEvents, Lost: stop.Lost,
		QueueBytes: queued, LimitBytes: limitBytes, LimitMS: limitMS,
	}
}
