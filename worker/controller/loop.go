package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

// loop has the rules take their steps, until the host ends.
func (h *Host) loop() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for h.ctx.Err() == nil {
		changed := h.o.Backend.Changed() // first, so that no change is missed
		var next protocol.Time
		h.locked(func() {
			at := h.moment()
			h.o.Backend.View(func(s *fsm.State) { next = h.rules.Step(at, s) })
			for _, c := range h.copies {
				if c.haltedAt.IsZero() {
					c.runs.recordSlow()
				}
			}
			if h.rules.Idle() {
				changed = nil
			}
		})
		timer.Reset(next - time.Since(h.epoch))
		select {
		case <-changed:
		case <-h.wake:
		case <-timer.C:
		case <-h.ctx.Done():
		}
	}
}

func (h *Host) moment() protocol.Moment {
	now := time.Since(h.epoch)
	return protocol.Moment{Now: now, Wall: h.o.Backend.Wall().UnixMilli(), Contact: h.o.Contact() == nil}
}

// input gives the rules an input, after which they take a step.
func (h *Host) input(f func()) {
	h.locked(f)
	h.wake.raise()
}

// locked calls f, which may use the rules, and carries out what they have decided.
func (h *Host) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	for _, a := range h.rules.Actions() {
		h.carryOut(a)
	}
}

// viewLocked is locked for an input that needs the applied state.
func (h *Host) viewLocked(f func(*fsm.State)) { h.locked(func() { h.o.Backend.View(f) }) }

// carryOut never waits. The lock is held.
func (h *Host) carryOut(action protocol.Action) {
	switch a := action.(type) {
	case protocol.Propose:
		reporter := h.reporter(a.Cmd)
		h.call(a.Call, applyTimeout, func(ctx context.Context) (fsm.Result, error) {
			if err := reporter.commitFiles(ctx); err != nil {
				return fsm.Result{}, err
			}
			if a.Lazy {
				return fsm.Result{}, h.o.Backend.Report(ctx, a.Cmd)
			}
			return h.apply(ctx, a.Cmd)
		})
	case protocol.Sync:
		h.call(a.Call, a.Within, func(ctx context.Context) (fsm.Result, error) {
			return fsm.Result{}, h.o.Backend.Sync(ctx)
		})
	case protocol.FetchUser:
		h.call(a.Call, applyTimeout, func(ctx context.Context) (fsm.Result, error) {
			a.User = h.fetchUser(ctx, a.Bot) // the rules read it only after the call's end
			return fsm.Result{}, nil
		})
	case protocol.Remember:
		attempts := slices.Collect(maps.Values(h.copies[a.Copy].attempts))
		h.call(a.Call, requestsWait, func(ctx context.Context) (fsm.Result, error) {
			rememberAnswers(ctx, attempts)
			return fsm.Result{}, nil
		})
	case protocol.Measure:
		h.wg.Go(func() { h.measure(a.Bot) })
	case protocol.Defer:
		h.sendDeferral(a)
	case protocol.Withdraw:
		h.callLate(a.Call, a.Interaction, func(ctx context.Context, l *rest.Late) error { return l.Withdraw(ctx) })
	case protocol.UpdateVoice:
		h.updateVoice(a)
	case protocol.Cancel:
		h.calls[a.Call]()
	case protocol.Send:
		a.Conn.(*peer).send(a.Message)
	case protocol.Close:
		a.Conn.(*peer).close()
	case protocol.Wake:
		a.Conn.(*Stream).wake.raise()
	case protocol.Start:
		h.start(a)
	case protocol.ClientStarted:
		h.addCopy(a.Copy, a.Copy.Ref, a.Copy.ID, 0)
	case protocol.Loaded:
		h.loaded(a)
	case protocol.Skipped:
		h.copies[a.Copy].runs.tooOld(a.Entry, a.WorkerDown)
	case protocol.Began:
		h.copies[a.Copy].runs.begin(a.Entry, a.Deaths)
	case protocol.Finished:
		if c := h.copies[a.Copy]; c != nil { // a connection may outlast its copy
			c.finished(a)
		}
	case protocol.Blocked:
		h.copies[a.Copy].blocked(a.For)
	case protocol.Halted:
		h.copies[a.Copy].halted()
	case protocol.Exited:
		h.copies[a.Copy].exited(a)
	case protocol.Gone:
		h.copies[a.Copy].gone(a.Why)
	}
}

// call does what takes time in a goroutine, and tells the rules of its end. The lock is held.
func (h *Host) call(call *protocol.Call, within time.Duration, do func(context.Context) (fsm.Result, error)) {
	ctx, cancel := context.WithTimeout(h.ctx, within)
	h.calls[call] = cancel
	h.wg.Go(func() {
		defer cancel()
		res, err := do(ctx)
		h.input(func() {
			delete(h.calls, call)
			call.End(res, err == nil)
		})
	})
}
