// Package story records what became of events, for `botnode why`. The story of an event says when the event came, which
// handlers wanted it, how their runs ended, and which requests they sent to Discord. Each node records what it did
// itself, on its own disk, and a search merges the records of all nodes. See docs/design/stories.md.
package story

import (
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/events/origin"
)

// Record is what one node saw of an event at one time: its arrival, runs, or both. The records of one event, in the
// order of their times, are its story.
type Record struct {
	Event Event
	// Node names the node that recorded it, and Version the version of its program.
	Node, Version string
	// Arrival is set by the node that read the event from Discord, or that owned the timer.
	Arrival *Arrival
	Runs    []Run
}

// Event identifies an event, and has all that a search looks for.
type Event struct {
	Bot string
	// Generation and Pos name the journal's entry. Pos is 0 if the event didn't enter the journal.
	Generation, Pos uint64
	// Shard, Session and Seq name the event at Discord. Session is empty for a timer.
	Shard   int
	Session string
	Seq     int64
	Type    string
	// At is when the event was read, or when the timer fired.
	At time.Time
	// Guild, Channel, User and Message are 0 where the event has none. Message is an interaction's id, too.
	Guild, Channel, User, Message discord.Snowflake
	// Name is the command's path, the component's custom id, the schedule's name, or the timer's "function/key".
	Name string
	// Kind says what an interaction is.
	Kind origin.Kind
	// Text is the message's content. It is empty unless the operator has asked for it.
	Text string
}

// CommandOrType returns the name under which a worker's runs and errors are counted, since its listeners have no names:
// the path of a command, or else the event's type.
func (e *Event) CommandOrType() string {
	if e.Kind == origin.Command {
		return e.Name
	}
	return e.Type
}

// Arrival says who wanted an event.
type Arrival struct {
	// Wanted names the handlers, or the worker, that were to get the event.
	Wanted []string
	// Skipped lists the handlers that didn't get the event. An item without a Handler has a reason that applies to all
	// handlers.
	Skipped []Skip
	// NoContent says that Discord left out the message's text, as it does without the intent MESSAGE_CONTENT. In an
	// Arrival without Wanted and Skipped, it says that the program which made the record's run hadn't asked for that
	// intent.
	NoContent bool
}

// Skip is a handler that didn't get an event, and why.
type Skip struct {
	Handler string
	Reason  Reason
}

// Reason says why an event wasn't handled.
type Reason string

// The reasons.
const (
	NoHandler Reason = "no_handler" // nobody listens to the type
	Filtered  Reason = "filtered"   // a handler's filter rejected it
	NoCommand Reason = "no_command" // the program has no such command, component or modal
	TooOld    Reason = "too_old"    // it was older than the handler accepts, or than Discord lets it be answered

	// WorkerDown is TooOld for an interaction that came before the worker's copy began to serve.
	WorkerDown Reason = "worker_down"
	// BotStopped is for a command that came while the worker was stopped, and that has got the notice.
	BotStopped Reason = "bot_stopped"
)

// The reasons for which an event only updates a worker's cache.
const (
	Away   Reason = "away"   // it came while the bot was away
	Undone Reason = "undone" // what it is about was gone by its turn

	// Stored stories may have these reasons too.
	Replaced  Reason = "replaced"
	NewerChat Reason = "newer_chat"
	ReplayOff Reason = "replay_off"
)

// IsSuperseded reports whether the reason is one of those.
func (r Reason) IsSuperseded() bool {
	return r == Away || r == Undone || r == Replaced || r == NewerChat || r == ReplayOff
}

// Run is one attempt of one handler, or one delivery to a worker.
type Run struct {
	Handler string
	Attempt int
	// Release and Commit name a worker's code. Release is 0 if the code wasn't deployed with `botnode deploy`.
	Release uint64 `json:",omitempty"`
	Commit  string `json:",omitempty"`
	// Part has the shards of the worker's part that has made the run, or is "".
	Part string `json:",omitempty"`
	// NoAddon says that the worker has no add-on. Done then only means that it has read the event. The Err of a Late
	// run then describes a request for an unknown event, which the node has refused while this one waited in vain.
	NoAddon bool `json:",omitempty"`
	// Began minus the event's At is the run's wait.
	Began time.Time
	Took  time.Duration
	End   End
	// Err is the error's text, without secrets. ErrorID is the id that the user was shown.
	Err, ErrorID string
	// Caught has the errors that a worker's listeners have printed or logged, and haven't thrown.
	Caught []CaughtError `json:",omitempty"`
	// Final says that the run has failed, and that no attempt follows.
	Final bool
	// WaitsFor says what holds up a run that is Running, Queued or Postponed. If the run waits for an earlier event
	// (ForLane), Behind is that event's position, if it is known.
	WaitsFor Wait
	Behind   uint64
	// Requests has the first and the last requests. Omitted counts those in between.
	Requests []Request
	Omitted  int
	// Writes counts the changes of the store that committed with the run.
	Writes int
	// Timers lists the timers and announcements that committed with the run.
	Timers []Timer
	// Span is what Trace has begun for the run. It isn't stored.
	Span any `json:"-"`

	// The remaining fields are for `botnode errors`, and aren't stored either. Command is the registered name of an
	// interaction's function. Stack is the stack of Err. RefusedAt maps each HTTP status with which Discord has refused
	// a request to the stack of the last such request.
	Command   string              `json:"-"`
	Stack     stack.Stack         `json:"-"`
	RefusedAt map[int]stack.Stack `json:"-"`
	// Died names the loop, task or thread of a worker that Err has ended. Only the list of errors gets such a run.
	Died string `json:"-"`
	// Crash says how a worker's process ended, if it crashed during this run. Stack is then the stack of the crash.
	Crash string `json:"-"`
	// Interrupted has a record, with one run, of each other event that the same end of the process has interrupted.
	Interrupted []Record `json:"-"`
}

// CaughtError is an error that a worker's listener has printed or logged.
type CaughtError struct {
	At time.Time
	// Text is without secrets.
	Text string
	// Stack is for `botnode errors`, and isn't stored.
	Stack stack.Stack `json:"-"`
}

// End says how a run ended.
type End string

// The ends of a run.
const (
	Running    End = "running"     // not ended when it was recorded; a later record of the run replaces it
	Done       End = "done"        // it succeeded
	Rejected   End = "rejected"    // a check, a cooldown or the handler told the user no
	Failed     End = "failed"      // it returned an error
	Panicked   End = "panicked"    // it panicked
	TimedOut   End = "timed_out"   // it ran longer than its timeout
	Conflict   End = "conflict"    // what it had read changed, so it ran again
	Stopped    End = "stopped"     // its node or worker stopped, or lost the shard
	DeadLetter End = "dead_letter" // it failed for the last time
	Late       End = "late"        // no run, but a worker's request or caught error after the event's run had ended
	Deferred   End = "deferred"    // no run, but a node's deferral for a worker or a client
	Queued     End = "queued"      // no run yet: it couldn't begin for a while. Any later run replaces it
	Postponed  End = "postponed"   // it has given up waiting for a rate limit, and runs again when that is over

	Interrupted End = "interrupted" // its worker's process ended, and it doesn't run again
	Notified    End = "notified"    // no run, but a node's notice to the user that the worker has restarted
	Unanswered  End = "unanswered"  // no run, but a worker's command without an answer, for the list of errors
	DeadMenu    End = "dead_menu"   // no run, but a node's notice to the user that a menu has ended with its process
)

// IsNotice reports whether the end stands for a node's notice to the user.
func (e End) IsNotice() bool { return e == Notified || e == DeadMenu }

// Wait is what a run waits for. It is empty while the handler's own code runs.
type Wait string

// The waits.
const (
	ForLimit    Wait = "limit"    // a rate limit
	ForResponse Wait = "response" // Discord's response to a request
	ForCommit   Wait = "commit"   // the commit of its writes, or of another run's writes to the same keys
	ForLane     Wait = "lane"     // an earlier event of its channel, guild or user
	ForPlace    Wait = "place"    // a free slot: the handler already has as many runs as it may have
)

// Request is a request to Discord's API.
type Request struct {
	// Method and Route are as in "POST /channels/{id}/messages": without ids and tokens.
	Method, Route string
	// Channel is the channel in the route, if any.
	Channel discord.Snowflake
	Began   time.Time
	// Took includes Waited, the time spent waiting for rate limits.
	Took, Waited time.Duration
	// Status is 0 if no response came, and Code is Discord's error code.
	Status, Code int
	// Field is the first field of the body that Discord found invalid, such as "embeds.0.title".
	Field string `json:",omitempty"`
	// Err says why no response came, or why the request wasn't sent. See also RefusedByNode.
	Err string
	// Remembered says that the response is the node's: it has repeated an earlier refusal or response, or Discord has
	// refused the request because an earlier one had its effect.
	Remembered bool
	// Answer says that the request shows the user something: a message, a reaction, or an interaction's response.
	// Deferral says that it only tells Discord that a response will follow.
	Answer, Deferral bool
}

// Timer is a timer or an announcement that a run has set. When it fires, it gets a story of its own, whose Event has
// the same Name and an At that is no earlier than Due.
type Timer struct {
	Name string
	Due  time.Time
}

// AnswerTimer is the function that sends the answers which a handler has announced. Its timers' names begin with it.
const AnswerTimer = "botnode.answer"

// Query selects records. A record matches if it has all of the ids that are set.
type Query struct {
	Bot                           string
	Guild, Channel, User, Message discord.Snowflake
	Pos                           uint64
	// NotUser leaves out a user's events.
	NotUser discord.Snowflake `json:",omitempty"`
	// Generation is the generation of the journal that Pos refers to; 0 for any.
	Generation uint64
	// Name is an Event's Name.
	Name string
	// PathPart leaves out all but the commands whose path has these words, such as "remindme" for "util/remindme".
	PathPart     string `json:",omitempty"`
	Since, Until time.Time
	// Limit bounds the number of events, of which the newest are returned.
	Limit int
}

// Excludes reports whether NotUser or PathPart leaves an event out.
func (q *Query) Excludes(e *Event) bool {
	if q.NotUser != 0 && q.NotUser == e.User {
		return true
	}
	if q.PathPart == "" {
		return false
	}
	return e.Kind != origin.Command || !strings.Contains("/"+e.Name+"/", "/"+q.PathPart+"/")
}

// Recorder takes records. Record never blocks, and the caller doesn't use the record afterwards. Records may share
// the lists of their arrivals, which nobody changes in place.
type Recorder interface {
	Record(*Record)
}
