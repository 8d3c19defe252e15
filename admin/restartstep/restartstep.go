// Package restartstep (not public API) says how far the replacement of a worker's process has got. The status and the
// list of releases both show that.
package restartstep

import (
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// Of returns the step that the replacement of a worker's process has reached. It returns nil if nothing is being
// replaced: either a process serves and no restart is waiting, or no process runs at all, or the worker is stopped.
// For a worker with parts, it is the step of one part that doesn't serve yet, or of the whole rollout.
func Of(b *fsm.Bot, now time.Time) *api.RestartStep {
	worker, _ := b.Consumer(fsm.WorkerConsumer)
	step := ofConsumer(&worker, now)
	parts := b.PartsInUse()
	if len(parts) == 0 || worker.Stop.InForce {
		return step
	}
	done := 0
	isRolling := worker.Version > max(worker.Started, worker.Failed) || b.AwaitsLaunches()
	for i := range parts {
		part := &parts[i]
		active, serves := part.Loaded()
		version, _ := b.WantedOf(part)
		if serves && active.Version >= version && !b.AwaitsTurn(part) {
			done++
		}
		ofPart := ofConsumer(part, now)
		if ofPart == nil && serves && b.IsCanary(part, &active) {
			ofPart = &api.RestartStep{Step: api.StepCanary}
		}
		if step == nil && ofPart != nil {
			step = ofPart
			step.Part = part.Shards.String()
		}
	}
	if step == nil && (done < len(parts) || isRolling) {
		step = &api.RestartStep{Step: api.StepRolling}
	}
	if step != nil {
		step.Done = done
		step.Parts = len(parts)
	}
	return step
}

func ofConsumer(worker *fsm.Consumer, now time.Time) *api.RestartStep {
	if wait := worker.Quiet; wait.For != "" {
		return &api.RestartStep{Step: api.StepWaiting, For: wait.For, LeftMS: max(0, wait.Until-now.UnixMilli())}
	}
	has := func(match func(fsm.Copy) bool) bool { return slices.ContainsFunc(worker.Copies, match) }
	starts := func(cp fsm.Copy) bool { return cp.State == fsm.CopyStarting || cp.State == fsm.CopyReady }
	loads := func(cp fsm.Copy) bool { return cp.State == fsm.CopyActive && cp.IsLoading }
	switch _, serves := worker.Loaded(); {
	case serves, worker.Stop.InForce:
		return nil
	case has(func(cp fsm.Copy) bool { return cp.State == fsm.CopyDraining }):
		return &api.RestartStep{Step: api.StepDraining}
	case has(func(cp fsm.Copy) bool { return loads(cp) || (starts(cp) && cp.Pinned) }): // pinned means logged in
		return &api.RestartStep{Step: api.StepLoading}
	case has(starts):
		return &api.RestartStep{Step: api.StepStarting}
	}
	return nil
}
