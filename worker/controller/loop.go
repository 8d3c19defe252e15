package controller

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

// loop makes the protocol take a step, in which it decides what to do, until the host ends. A step is due after each
// input, after each change of the replicated state, and at the time that the previous step has named.
func (h *Host) loop() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for h.ctx.Err() == nil {
		changed := h.o.Backend.Changed() // taken before the step, so that no change is missed
		var next protocol.Time
		h.locked(func() {
			at := h.moment()
			h.o.Backend.View(func(s *fsm.State) {
				next = h.protocol.Step(at, s)
				for _, c := range h.copies {
					c.dropFinishedForeignRuns(s)
				}
			})
			h.noteChanges()
			for _, c := range h.copies {
				if c.haltedAt.IsZero() {
					c.runs.recordSlow()
				}
			}
			if h.protocol.Idle() { // the node has no worker, so changes of the state needn't wake the loop
				changed = nil
			}
		})
		timer.Reset(next - time.Since(h.timeZero))
		select {
		case <-changed:
		case <-h.wake:
		case <-timer.C:
		case <-h.ctx.Done():
		}
	}
}

// moment returns what the protocol has to know besides the state: the time, and whether the node reaches its cluster.
func (h *Host) moment() protocol.Moment {
	now := time.Since(h.timeZero)
	return protocol.Moment{
		Now: now, Wall: h.o.Backend.Wall().UnixMilli(), Contact: h.o.Contact() == nil,
		LeadsAlone: h.o.LeadsAlone != nil && h.o.LeadsAlone(),
	}
}

// input calls f, which tells the protocol of something that has happened, and then wakes the loop for a step.
func (h *Host) input(f func()) {
	h.locked(f)
	h.wake.raise()
}

// locked calls f under h.mu, so that f may use the protocol. It then carries out the actions that the protocol has
// asked for.
func (h *Host) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	for _, a := range h.protocol.Actions() {
		h.carryOut(a)
	}
}

// viewLocked is like locked, and also gives f the state that this node has applied.
func (h *Host) viewLocked(f func(*fsm.State)) { h.locked(func() { h.o.Backend.View(f) }) }

// carryOut does what an action of the protocol asks for. h.mu is held, so carryOut never waits: whatever takes time
// runs in a goroutine.
func (h *Host) carryOut(action protocol.Action) {
	switch a := action.(type) {
	case protocol.Propose:
		h.propose(a)
	case protocol.Sync:
		h.startCall(a.Call, a.Within, func(ctx context.Context) (fsm.Result, error) {
			return fsm.Result{}, h.o.Backend.Sync(ctx)
		})
	case protocol.FetchUser:
		h.startCall(a.Call, applyTimeout, func(ctx context.Context) (fsm.Result, error) {
			a.User = h.fetchUser(ctx, a.Bot) // the protocol reads User only after the call has ended
			return fsm.Result{}, nil
		})
	case protocol.Remember:
		attempts := h.copies[a.Copy].openAttempts()
		h.startCall(a.Call, requestsWait, func(ctx context.Context) (fsm.Result, error) {
			rememberAnswers(ctx, attempts)
			return fsm.Result{}, nil
		})
	case protocol.Measure:
		h.wg.Go(func() { h.measureDistance(a.Bot) })
	case protocol.Defer:
		h.sendDeferral(a)
	case protocol.SendNotice:
		h.sendNotice(a)
	case protocol.Withdraw:
		h.withdrawDeferral(a)
	case protocol.UpdateVoice:
		h.sendVoiceUpdate(a)
	case protocol.Cancel:
		h.calls[a.Call]()
	case protocol.Send:
		a.Conn.(*peer).send(a.Message)
	case protocol.Close:
		a.Conn.(*peer).close()
	case protocol.Wake:
		a.Conn.(*Stream).wake.raise()
	case protocol.Respond:
		a.Request.(signal).raise()
	case protocol.StepSoon:
		h.wake.raise()
	case protocol.Start:
		h.startWorker(a)
	case protocol.ClientStarted:
		h.addCopy(a.Copy, a.Copy.Ref, a.Copy.ID, 0)
	case protocol.PartsGivenUp:
		h.logPartsGivenUp(a)
	case protocol.SlowStart:
		h.copies[a.Copy].noteSlowStart(a.Why)
	case protocol.AutoRestart:
		h.copies[a.Copy].noteAutoRestart(a.Why)
	case protocol.Skipped:
		h.copies[a.Copy].noteTooOld(a)
	case protocol.Missed:
		h.copies[a.Copy].noteMissed(a)
	case protocol.NeverAnswered:
		h.listNeverAnswered(a)
	case protocol.Began:
		c := h.copies[a.Copy]
		c.runs.begin(a.Entry, a.Deaths, c.worker != nil && c.worker.LacksAddon())
	case protocol.Finished:
		if c := h.copies[a.Copy]; c != nil { // a gateway connection may outlast its copy
			c.finishEvent(a)
		}
	case protocol.Blocked:
		h.copies[a.Copy].logBlocked(a.For)
	case protocol.Halted:
		h.copies[a.Copy].beginToStop()
	case protocol.Exited:
		h.copies[a.Copy].recordExit(a)
	case protocol.Gone:
		h.copies[a.Copy].remove(a.Why)
	}
}

// propose starts to propose a command. A report of a copy's progress first waits until the files that the copy has
// written are committed. h.mu is held.
func (h *Host) propose(a protocol.Propose) {
	reporter := h.reporter(a.Cmd)
	h.startCall(a.Call, applyTimeout, func(ctx context.Context) (fsm.Result, error) {
		if err := reporter.commitFiles(ctx); err != nil {
			return fsm.Result{}, err
		}
		if a.Lazy { // the command may wait for the next entry of the log
			return fsm.Result{}, h.o.Backend.Report(ctx, a.Cmd)
		}
		if _, isAllow := a.Cmd.(*fsm.Allow); isAllow { // it is frequent, and the protocol waits for it in the state
			return h.o.Backend.Propose(ctx, a.Cmd)
		}
		if isDecisionToDefer(a.Cmd) {
			return h.proposeDeferral(ctx, a.Cmd)
		}
		return h.apply(ctx, a.Cmd)
	})
}

// startCall runs do in a goroutine, with a timeout. When do has returned, the protocol gets the result as the end of
// the call. h.mu is held.
func (h *Host) startCall(call *protocol.Call, within time.Duration, do func(context.Context) (fsm.Result, error)) {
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
