package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
)

// Action is something that the host has decided, and that its caller has to carry out or take note of. It is one of the
// types in this file. Host.Actions returns them.
type Action any

// Conn is the caller's handle for a link, a gateway connection or a request. The host only compares it and hands it
// back.
type Conn any

// These actions take time. If one has a Call, the caller has to end it with Call.End, within a bounded time.
type (
	// Propose proposes Cmd to the cluster, once. It has succeeded when this node has applied the command. A Lazy
	// proposal needs no log entry of its own: it may wait, and go with the next entry that is written for another
	// reason. A Lazy proposal has succeeded as soon as it is committed.
	Propose struct {
		*Call
		Cmd  fsm.Command
		Lazy bool
	}
	// Sync waits until this node has applied all that is committed. It fails if that takes longer than Within.
	Sync struct {
		*Call
		Within time.Duration
	}
	// FetchUser asks Discord for a bot's user id, and sets the Call's User.
	FetchUser struct {
		*Call
		Bot string
	}
	// Measure asks for the round-trip time to Discord. The caller passes it to Host.SetDistance.
	Measure struct{ Bot string }
	// Remember stores what Discord has answered to the requests of a copy's unfinished events. When those events run
	// again, their requests get the stored answers, and are not repeated.
	Remember struct {
		*Call
		Copy uint64
	}
	// Defer sends Discord the deferral that an interaction's record names, and saves the outcome in the record.
	// DecidedRev is the record's Rev after the decision to defer if no node has sent this deferral before, and else 0.
	Defer struct {
		*Call
		Interaction *Interaction
		DecidedRev  uint64
		// Record is the interaction's record, if the host knows it. The node may not have applied it yet.
		Record deferral.Record
		// Notice is the text to send in place of a deferral, if the record says that the bot was stopped.
		Notice string
	}
	// SendNotice tells an interaction's user that the worker won't answer, unless Discord shows an answer. It saves in
	// the interaction's record that this is over.
	SendNotice struct {
		*Call
		Interaction *Interaction
		Text        string
	}
	// Withdraw ends the message that a deferral has left at Discord, and saves that in the interaction's record.
	Withdraw struct {
		*Call
		Interaction *Interaction
		// WasSkipped means that the worker has never run the interaction. That belongs in the list of errors.
		WasSkipped bool
	}
	// UpdateVoice sends D as an Update Voice State (op 4) on the shard of Guild.
	UpdateVoice struct {
		*Call
		Bot   string
		Guild discord.Snowflake
		D     []byte
	}
	// Cancel gives up the earlier action that has the same Call. That action may still take effect.
	Cancel struct{ *Call }
)

// These actions concern connections.
type (
	// Send writes a message to the link of a supervisor or an add-on.
	Send struct {
		Conn    Conn
		Message link.Message
	}
	// Close closes a link.
	Close struct{ Conn Conn }
	// Wake tells a gateway connection to call Stream.Take.
	Wake struct{ Conn Conn }
	// Respond ends the wait that WorkerCopy.AwaitChange has begun for a request.
	Respond struct{ Request Conn }
)

// StepSoon asks for a Step after a link.OpBegan, which is the one input that otherwise needs none.
type StepSoon struct{}

// These actions tell the caller what happens to a copy, in the order of the copy's life. A field Copy that is a number
// is the copy's id.
type (
	// Start announces a worker's new copy. The caller makes a key for the bot with the id User, and sends it to the
	// Supervisor in a link.OpStart.
	Start struct {
		Copy       *WorkerCopy
		Supervisor Conn
		User       discord.Snowflake
		Part       *link.Part // nil unless the copy belongs to a part
	}
	// PartsGivenUp says that the copy is restarted, and that the processes of its supervisor's next copies will share
	// one position in the journal.
	PartsGivenUp struct {
		Copy uint64
		Why  string
	}
	// ClientStarted announces the copy that Host.StartClient has made.
	ClientStarted struct{ Copy *ClientCopy }
	// SlowStart says that a program isn't ready after the start timeout, and is left running. Why is for its owner.
	SlowStart struct {
		Copy uint64
		Why  string
	}
	// AutoRestart says that the copy is going to be replaced because of a setting. Why is for its owner.
	AutoRestart struct {
		Copy uint64
		Why  string
	}
	// Skipped says that an interaction was too old to run. WorkerDown means that no copy served when it came.
	Skipped struct {
		Copy       uint64
		Entry      *fsm.Entry
		WorkerDown bool
	}
	// NeverAnswered says that a copy has run an interaction, and that no answer is to be expected any more.
	NeverAnswered struct {
		Copy        uint64
		Interaction *Interaction
	}
	// Missed says that an event only updates the cache, because it came while the bot was away. IsUndone means that it
	// is instead an interaction whose guild, channel or member was gone by its turn.
	Missed struct {
		Copy     uint64
		Entry    *fsm.Entry
		IsUndone bool
		// IsCounted is false for the bot's own messages.
		IsCounted bool
	}
	// Began says that the copy has begun an event. Deaths is the number of crashes in which that event was running.
	Began struct {
		Copy   uint64
		Entry  *fsm.Entry
		Deaths uint32
	}
	// Finished says that the event at Pos is finished. If Timeout isn't 0, the add-on may have given the event up
	// after that time.
	Finished struct {
		Copy, Pos uint64
		Timeout   time.Duration
	}
	// Blocked says that the program hasn't read its gateway connection for some time.
	Blocked struct {
		Copy uint64
		For  time.Duration
	}
	// Halted says that the copy has begun to stop.
	Halted struct{ Copy uint64 }
	// Exited says that the copy's processes have ended.
	Exited struct {
		Copy uint64
		// Why is empty if the end was planned.
		Why string
		// Suspects are the positions of the events that a crash counts against.
		Suspects []uint64
		// Last has the positions of the unfinished events that don't run again.
		Last []uint64
		// Interrupted has the positions of the events that were cut short, and that the bot's owner is to be told of.
		Interrupted []uint64
		// Blameless means that the program is not the cause.
		Blameless bool
		// WasRemoved means that the state had dropped the copy, and has itself decided what became of its events.
		WasRemoved bool
	}
	// Gone says that the host is done with the copy. The caller revokes the copy's key.
	Gone struct {
		Copy uint64
		Why  string
	}
)

func (h *Host) emit(a Action) { h.actions = append(h.actions, a) }
