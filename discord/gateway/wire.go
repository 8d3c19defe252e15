package gateway

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// InputKind says what an Input is.
type InputKind int

// The inputs of a Machine: what was read, what the connection's owner has ordered, and what went wrong. After the
// semicolon, each comment names the field of Input that the kind uses.
const (
	InHello        InputKind = iota + 1 // op 10; Interval
	InDispatch                          // op 0; Type
	InBeatRequest                       // op 1
	InReconnect                         // op 7
	InInvalid                           // op 9; Resumable
	InAck                               // op 11
	InOther                             // any other op
	InCatchUp                           // a CaughtUp is wanted
	InResume                            // order; Order
	InIdentify                          // order; Order
	InDrop                              // order: end TCP, keep the session
	InCloseSession                      // order: end the session
	InTick                              // time passed
	InWriteFailed                       // the writer failed; Closure
	InFail                              // end the connection for the reason in Closure
	InEnded                             // the reader has ended; Closure counts unless a reason is known
)

// Input is one thing that happens to a connection. The comment on each kind names the fields that it uses.
type Input struct {
	Kind      InputKind
	Interval  time.Duration
	Type      string
	Resumable bool
	Order     any // opaque to the machine, handed back with DoResume or DoIdentify
	Closure   Closure
}

// Do says what an Output asks for.
type Do int

// The outputs of a Machine. The first seven are reports to the Sink.
const (
	DoHello     Do = iota + 1 // Duration: the heartbeat interval
	DoDispatch                // the event that was stepped
	DoInvalid                 // Resumable
	DoReconnect               //
	DoLatency                 // Duration: a heartbeat's round trip
	DoOther                   // the payload that was stepped
	DoCaughtUp                // the answer to InCatchUp
	DoClosed                  // Closure; the last output of all
	DoBeat                    // write a heartbeat, ahead of everything
	DoResume                  // write op 6; Order
	DoIdentify                // write op 2; Order
	DoClose                   // write a close frame with 1000
	DoDrop                    // end TCP without a close frame
	DoIgnore                  // the input makes no sense here; log it
)

// Output is one thing to be done.
type Output struct {
	Do        Do
	Duration  time.Duration
	Resumable bool
	Order     any
	Closure   Closure
}

// The causes of a Closure: constant texts, fit for a log key and a metric label.
const (
	CauseDropped       = "dropped"                    // Drop was called
	CauseSessionClosed = "session closed"             // CloseSession was called
	CauseCloseFrame    = "close frame"                // Discord closed, with Code
	CauseLost          = "connection lost"            // TCP or TLS ended without a close frame
	CauseZombie        = "heartbeat not acknowledged" // a heartbeat went unanswered
	CauseNoHello       = "no hello"                   // deadline passed
	CauseNoReady       = "no ready"                   // deadline passed
	CauseNoResumed     = "no resumed"                 // deadline passed
	CauseMalformed     = "malformed frame"            // not a gateway payload
	CauseTooBig        = "message too big"            // above Options.MaxMessage
	CauseWrite         = "write failed"               // or took longer than WriteTimeout
	CauseOrder         = "invalid IDENTIFY or RESUME" // an IDENTIFY or RESUME above 4,096 bytes
)

// Closure is how a connection ended.
type Closure struct {
	// Code is what Discord closed with; 0 if there was no close frame from it.
	// It is 1000 after CloseSession.
	Code discord.CloseCode
	// Err is the detail, for logs; nil if Cause says it all.
	Err error
	// Cause is one of the Cause constants.
	Cause string
	// Verdict is what the end means for the session.
	Verdict discord.Verdict
}

// Dispatch is one event, op 0. READY and RESUMED are events like any other.
type Dispatch struct {
	Seq  int64
	Type string
	// Data is the raw JSON of d, owned by the receiver.
	Data []byte
	// Deep says that Data nests deeper than MaxDepth. It is JSON, but must not be given to a recursive
	// parser: store it, and give it no effect.
	Deep bool
	// Fields are the members of Data, or empty if unknown. They are valid only during the call.
	Fields []jsonscan.Field
}

// Sink receives the reports of a Conn, one after another, on the reader's goroutine. Blocking is
// back-pressure: nothing is read meanwhile, heartbeats go on, and no deadline runs. A blocked call must
// return when the owner drops the connection, because Run returns only after Closed.
type Sink interface {
	// Hello says that the connection is usable and an order is awaited.
	Hello(interval time.Duration)
	// Dispatch is every event, in the order of the stream.
	Dispatch(e Dispatch)
	// InvalidSession is op 9. The connection awaits another order, or Drop.
	InvalidSession(resumable bool)
	// Reconnect is op 7: Discord is about to close the connection. It may come
	// before Hello.
	Reconnect()
	// Latency is the round trip of a heartbeat.
	Latency(d time.Duration)
	// Closed comes exactly once, last.
	Closed(c Closure)
}

// OpSink is implemented by a Sink that wants payloads with an opcode that this
// package does not know. d is valid during the call only.
type OpSink interface {
	Op(op discord.Opcode, d []byte)
}

// CatchUpSink is implemented by a Sink that uses Conn.CatchUp.
type CatchUpSink interface {
	// CaughtUp says that everything Discord had sent before CatchUp has been read.
	CaughtUp()
}

// Identify is what IDENTIFY carries besides the token.
type Identify struct {
	Shard          [2]int // index and count; a count of 0 omits the field
	Intents        discord.Intents
	Properties     Properties
	Presence       []byte // raw JSON object, nil for none
	LargeThreshold int    // 50 to 250, 0 for Discord's default
}

// Properties describe the client to Discord; empty fields get defaults.
type Properties struct {
	OS      string `json:"os"`
	Browser string `json:"browser"`
	Device  string `json:"device"`
}
