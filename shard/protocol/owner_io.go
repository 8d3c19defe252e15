package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/urgency"
)

// Input is something that happened, passed to Owner.Step.
type Input interface{ step(o *Owner, now Time) }

// The inputs of an Owner. Those with a Conn are ignored unless that
// connection is the current one.
type (
	// Tick is the passing of time.
	Tick struct{}
	// Applied carries the shard's applied state and the time until which the node is fresh.
	Applied struct {
		View       View
		FreshUntil Time
	}
	// Connected reports HELLO on a connection.
	Connected struct{ Conn uint64 }
	// ReadyRead reports READY, with the whole payload.
	ReadyRead struct {
		Conn     uint64
		SID, URL string
		S        int64
		At       int64
		Raw      []byte
	}
	// EventRead reports a dispatch event other than READY.
	EventRead struct {
		Conn    uint64
		At      int64
		Event   fsm.Event
		Urgency urgency.Level
		// More says that another input follows at once. Nothing is proposed before that.
		More bool
		// Queued is how long ago the event was read.
		Queued Time
	}
	// Invalidated reports op 9.
	Invalidated struct {
		Conn      uint64
		Resumable bool
	}
	// ReconnectAsked reports op 7.
	ReconnectAsked struct{ Conn uint64 }
	// Closed reports the end of a connection that the owner did not drop
	// itself, or a dial that failed.
	Closed struct {
		Conn    uint64
		Verdict discord.Verdict
		Code    discord.CloseCode // 0 without a close frame
		// Disallowed says that Discord has closed the connection because of its intents. Denied then has the privileged
		// intents that the application lacks according to its flags, if the flags could be read.
		Disallowed bool
		Denied     discord.Intents
		// Refused says that the handshake was answered with 429 or 403. RetryAfter is the wait that the answer has
		// asked for, or 0.
		Refused    bool
		RetryAfter time.Duration
	}
	// Answered reports the outcome of a proposal. Unknown means that the outcome isn't known; TooLarge means that the
	// log has not accepted the proposal and never will.
	Answered struct {
		ID       uint64
		Unknown  bool
		TooLarge bool
		Result   fsm.Result
	}
	// CaughtUp reports that a connection has delivered everything Discord had sent by the time of its CatchUp.
	CaughtUp struct{ Conn uint64 }
	// Announced tells a planned target that it will get the shard under Epoch.
	Announced struct{ Epoch uint64 }
	// Orphaned says that the shard's owner is dead, and that this node may get it under Epoch.
	Orphaned struct{ Epoch uint64 }
	// TriedAgain tells an owner whose dials fail to retry now, since another node got a HELLO.
	TriedAgain struct{ Epoch uint64 }
	// HandedOver tells a planned target that the old owner has dropped its
	// connection on seeing Epoch.
	HandedOver struct{ Epoch uint64 }
	// Restart makes a stopped owner try again, for example after the token was replaced.
	Restart struct{}
)

// Action is something that an Owner wants done.
type Action interface{ action() }

// The actions of an Owner.
type (
	// Dial opens a connection. URL is the session's address, or "" for the general one. With Next the connection is
	// for the successor session, and runs alongside the shard's connection.
	Dial struct {
		Conn uint64
		URL  string
		Next bool
	}
	// Inherit makes the connection that was dialled with Next the shard's connection.
	Inherit struct{ Conn uint64 }
	// Drop ends a connection without a close frame, so that its session survives. With End it ends the session too.
	Drop struct {
		Conn uint64
		End  bool
	}
	// Resume writes RESUME.
	Resume struct {
		Conn uint64
		SID  string
		Seq  int64
	}
	// Identify writes IDENTIFY with these intents.
	Identify struct {
		Conn    uint64
		Intents uint64
		Shard   fsm.ShardKey
	}
	// Prepare tells this node's Owner of a future shard to connect up to HELLO.
	Prepare struct{ Shard fsm.ShardKey }
	// PassOn tells the future shard's Owner that this Owner has dropped the new session's connection.
	PassOn struct{ Shard fsm.ShardKey }
	// CatchUp asks a connection to report, with CaughtUp, when it has delivered everything that Discord has sent so
	// far.
	CatchUp struct{ Conn uint64 }
	// Propose proposes a command. A retry has the same ID and bytes.
	Propose struct {
		ID         uint64
		Generation uint64
		Cmd        fsm.Command
		// Shared says that other shards propose at this moment too, and that nobody waits for the command in a hurry.
		Shared bool
	}
	// AskPermit asks the leader for an identify permit.
	AskPermit struct {
		Key   uint32
		Epoch uint64
		Ask   uint64
	}
	// Prepared tells the leader that a planned move's connection has its HELLO.
	Prepared struct{ Epoch uint64 }
	// Stranded tells the leader that this node has had no HELLO for a while. Again marks a repeated report.
	Stranded struct {
		Epoch uint64
		Again bool
	}
	// ResumeRefused tells the leader that Discord doesn't let this node resume the session of the previous owner.
	ResumeRefused struct{ Epoch uint64 }
	// Late says that Discord has answered IDENTIFY with nothing but heartbeats for a while.
	Late struct{}
	// Contested says that the session has begun to be lost right after each RESUME.
	Contested struct{}
	// Released tells the new owner that this node has dropped its connection.
	Released struct {
		To    fsm.NodeRef
		Epoch uint64
	}
)

func (Dial) action()      {}
func (Inherit) action()   {}
func (CatchUp) action()   {}
func (Prepare) action()   {}
func (PassOn) action()    {}
func (Drop) action()      {}
func (Resume) action()    {}
func (Identify) action()  {}
func (Propose) action()   {}
func (AskPermit) action() {}
func (Prepared) action()  {}
func (Stranded) action()  {}
func (Late) action()      {}
func (Contested) action() {}
func (Released) action()  {}

func (ResumeRefused) action() {}
