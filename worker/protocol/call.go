package protocol

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// callState is how far the caller has got with an action that takes time.
type callState uint8

const (
	callPending callState = iota
	// callCompleted means that the action was carried out. A proposal has a result then, which may be a refusal.
	callCompleted
	// callFailed means that the action has failed or timed out. It may have taken effect all the same.
	callFailed
)

// Call stands for an action that takes time. The code that has asked for the action keeps the Call, and looks at it in
// later steps. A nil *Call stands for no action: it is neither pending, nor failed, nor succeeded.
type Call struct {
	// User is the result of FetchUser.
	User discord.Snowflake

	state  callState
	cmd    fsm.Command // what a proposal has proposed
	result fsm.Result
	// retryAt is when a failed proposal is repeated; 0 until a step has seen the failure.
	retryAt Time
}

// End is the input that ends an action. If ok is false, the outcome is unknown. Only a proposal has a result.
func (c *Call) End(result fsm.Result, ok bool) {
	c.result = result
	c.state = callFailed
	if ok {
		c.state = callCompleted
	}
}

func (c *Call) pending() bool   { return c != nil && c.state == callPending }
func (c *Call) completed() bool { return c != nil && c.state == callCompleted }
func (c *Call) failed() bool    { return c != nil && c.state == callFailed }

// succeeded reports whether the action has completed and, if it is a proposal, was not refused.
func (c *Call) succeeded() bool { return c.completed() && c.result.Code == fsm.OK }

// propose proposes a command once.
func (h *Host) propose(cmd fsm.Command) *Call {
	call := &Call{cmd: cmd}
	h.emit(Propose{Call: call, Cmd: cmd})
	return call
}

// committed reports whether there is nothing to wait for: the proposal has a result, or call is nil. It repeats a
// proposal that has failed, after a pause. That is safe, since each command about consumers may be applied twice.
func (h *Host) committed(call *Call) bool {
	if call.failed() {
		if call.retryAt == 0 {
			call.retryAt = h.at.Now + RetryAfter
		}
		if h.due(call.retryAt) {
			*call = Call{cmd: call.cmd}
			h.emit(Propose{Call: call, Cmd: call.cmd})
		}
	}
	return call == nil || call.completed()
}

// cancel gives up those of the calls that are pending.
func (h *Host) cancel(calls ...*Call) {
	for _, call := range calls {
		if call.pending() {
			h.emit(Cancel{call})
		}
	}
}
