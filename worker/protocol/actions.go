package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// Action is one of the types below.
type Action any

// Conn is the caller's handle for a link or a gateway connection. It is comparable.
type Conn any

// The actions that take time. The caller ends the Call of each, within a bounded time.
type (
	// Propose proposes Cmd once. It has succeeded when this node has applied the command. A Lazy one may wait for the
	// next entry of the log, and has succeeded when it is committed.
	Propose struct {
		*Call
		Cmd  fsm.Command
		Lazy bool
	}
	// Sync waits up to Within until this node has applied all that is committed.
	Sync struct {
		*Call
		Within time.Duration
	}
	// FetchUser asks Discord for a bot's user, and sets the Call's User.
	FetchUser struct {
		*Call
		Bot string
	}
	// Measure asks for the distance to Discord, which Host.SetDistance takes.
	Measure struct{ Bot string }
	// Remember stores what Discord has answered to the requests of a copy's unfinished events.
	Remember struct {
		*Call
		Copy uint64
	}
	// Defer sends the deferral that an interaction's record names, and saves its outcome. First means that no node
	// has sent it before.
	Defer struct {
		*Call
		Interaction *Interaction
		First       bool
	}
	// Withdraw deletes the deferral or the stub of an interaction whose record is Withdrawn, and saves that.
	Withdraw struct {
		*Call
		Interaction *Interaction
	}
	// UpdateVoice sends D as an op 4 on the shard of Guild.
	UpdateVoice struct {
		*Call
		Bot   string
		Guild discord.Snowflake
		D     []byte
	}
	// Cancel gives an earlier action up. It may still take effect.
	Cancel struct{ *Call }
)

// The actions on connections.
type (
	// Send writes to a link.
	Send struct {
		Conn    Conn
		Message link.Message
	}
	// Close closes a link.
	Close struct{ Conn Conn }
	// Wake has a gateway connection call Stream.Take.
	Wake struct{ Conn Conn }
)

// The actions that follow a copy's life, in its order.
type (
	// Start makes a copy known. If it has a Supervisor, that is sent link.OpStart with a new key for User.
	Start struct {
		Copy       *Copy
		Supervisor Conn
		User       discord.Snowflake
	}
	// Loaded tells that events no longer wait for a shard's program to load.
	Loaded struct {
		Copy uint64
		Took time.Duration
	}
	// Skipped tells of an interaction that is too old for the copy. WorkerDown means that no copy served when it came.
	Skipped struct {
		Copy       uint64
		Entry      *fsm.Entry
		WorkerDown bool
	}
	// Began tells that the copy runs an event, which was running in so many Deaths.
	Began struct {
		Copy   uint64
		Entry  *fsm.Entry
		Deaths uint32
	}
	// Finished tells that an event is finished. If Timeout isn't 0, the add-on may have closed it after that time.
	Finished struct {
		Copy, Pos uint64
		Timeout   time.Duration
	}
	// Blocked tells that the program hasn't read its connection for a time.
	Blocked struct {
		Copy uint64
		For  time.Duration
	}
	// Halted tells that the copy begins to stop.
	Halted struct{ Copy uint64 }
	// Exited tells that its processes have ended. Why is empty if that was planned. A crash counts against Suspects.
	Exited struct {
		Copy     uint64
		Why      string
		Suspects []uint64
		// Last lists the unfinished events that don't run again.
		Last []uint64
		// Blameless says that the program isn't the cause.
		Blameless bool
	}
	// Gone tells that the host is done with the copy, whose key ends.
	Gone struct {
		Copy uint64
		Why  string
	}
)

// Call is an action that is under way. The methods that read it accept nil, which is none.
type Call struct {
	// User is the result of FetchUser.
	User discord.Snowflake

	cmd     fsm.Command
	over    bool
	ok      bool
	result  fsm.Result
	retryAt Time // 0 until a Step has seen the failure
}

// End is the input that ends an action. Unless it is ok, its outcome is unknown. Only a proposal has a result.
func (c *Call) End(result fsm.Result, ok bool) { c.over, c.ok, c.result = true, ok, result }

func (c *Call) pending() bool   { return c != nil && !c.over }
func (c *Call) failed() bool    { return c != nil && c.over && !c.ok }
func (c *Call) succeeded() bool { return c != nil && c.ok && c.result.Code == fsm.OK }

func (h *Host) emit(a Action) { h.actions = append(h.actions, a) }

// propose proposes a command once.
func (h *Host) propose(cmd fsm.Command) *Call {
	call := &Call{cmd: cmd}
	h.emit(Propose{Call: call, Cmd: cmd})
	return call
}

// committed reports whether a proposal has a result, and repeats one that has failed. All commands of consumers may
// be repeated.
func (h *Host) committed(call *Call) bool {
	if call.failed() && call.retryAt == 0 {
		call.retryAt = h.at.Now + RetryAfter
	}
	if call.failed() && h.due(call.retryAt) {
		*call = Call{cmd: call.cmd}
		h.emit(Propose{Call: call, Cmd: call.cmd})
	}
	return call == nil || call.ok
}

// cancel gives up those of the calls that are under way.
func (h *Host) cancel(calls ...*Call) {
	for _, call := range calls {
		if call.pending() {
			h.emit(Cancel{call})
		}
	}
}
