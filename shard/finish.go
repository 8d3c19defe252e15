package shard

import (
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/fsm"
)

// ErrFinishing ends a run that would begin a step, which is a slow call to another service, on a node that is about to
// stop.
var ErrFinishing = errors.New("this node is stopping, so the step is left to the next one")

// untilStopped is for how long such a run is postponed: longer than any stop takes.
const untilStopped = 24 * time.Hour

// FinishRuns waits for the runs that are in progress, and returns how many of them outlast ctx. From this call on, new
// runs still begin, but no run may begin a step. So the node must stop afterwards.
func (m *Manager) FinishRuns(ctx context.Context) (left int) {
	m.disp.finishing.Store(true)
	active := make(chan []*execution, 1)
	m.disp.mail.push(dispatchInput{active: active})
	var runs []*execution
	select {
	case runs = <-active:
	case <-ctx.Done():
		_, left = m.Handling()
	}
	for _, x := range runs {
		select {
		case <-x.ctx.Done():
		case <-ctx.Done():
		}
		if x.ctx.Err() == nil {
			left++
		}
	}
	return left
}

// BeforeStep implements StepGate. If it refuses the step, it also cancels the run. Otherwise a handler might take the
// refusal for a failure of the service that the step calls, and tell its user so.
func (x *execution) BeforeStep() error {
	err := x.gate()
	if err == nil && x.d.finishing.Load() {
		x.d.m.o.Machine.View(func(_ uint64, s *fsm.State) {
			if !s.OwnerLacksHandler(x.run.Entry) {
				err = ErrFinishing
			}
		})
	}
	if err != nil {
		x.cancel(err)
	}
	return err
}
