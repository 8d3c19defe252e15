package shard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard/protocol"
)

// Delivery is the input of one invocation of a handler.
type Delivery struct {
	Entry   *fsm.Entry
	Handler string
	// Attempt counts the handler's attempts at the entry from 1, and Repeat says that
	// an earlier one may have had an effect.
	Attempt uint32
	Repeat  bool
	// Excused is how many of the earlier attempts were not failures, and don't count toward the handler's limit.
	Excused uint32
	// Urgent says that a person waits for the entry to be handled.
	Urgent bool
	// Waits is to be told when the handler's requests wait for Discord's limits.
	Waits rest.Waits
	// Gate returns nil if the handler may write to Discord now: this node is
	// fresh and still the entry's runner.
	Gate func() error
	// Steps is asked before each step. It is nil in the Delivery of a Failure, which follows the last attempt.
	Steps StepGate
	// Attempts says whether a failure would be final. Like Steps, it is nil in the Delivery of a Failure.
	Attempts Attempts
	// Crashes is asked before the program's function is called. It is nil if there is nothing to ask.
	Crashes CrashGate
	// Extend gives the run the given time from now on, if it has less left. It is nil unless the entry is an
	// interaction and the handler has no Timeout of its own.
	Extend func(time.Duration)
	// Notes collects what the run does, for the event's story. It is nil if no stories are recorded.
	Notes *story.Notes
}

// StepGate decides whether a run may begin a slow call to another service.
type StepGate interface {
	// BeforeStep returns nil if the run may begin the call. Otherwise the run is over, and is repeated without counting
	// as a failure.
	BeforeStep() error
}

// Attempts knows whether a handler has another attempt.
type Attempts interface {
	// IsFinal reports whether the handler would be given up if its run failed now, with this outcome.
	IsFinal(Outcome) bool
}

// Outcome is the result of a handler's run.
type Outcome struct {
	Err error
	// Late says that the handler was not run, since its answer would come too late.
	Late bool
	// Reads, Ranges and Writes of the key-value store commit with the acknowledgement.
	Reads  []fsm.KVRead
	Ranges []fsm.KVRange
	Writes []fsm.KVChange
	// Link has further conditions if the commit doesn't wait for earlier ones on the same keys. If it comes before one
	// of those, End isn't called, and Again has to return an outcome that proposes it again.
	Link fsm.Link
	// Proposed, if set, is called each time that the commit has got its place among this node's proposals.
	Proposed func()
	// Settle, if set, returns the outcome to commit instead of this one, which then has no reads or writes. It waits
	// for other runs to commit, which doesn't count against the handler's timeout. It returns false if the handler
	// has to run again.
	Settle func(ctx context.Context) (Outcome, bool)
	// End, if set, is called once, when it is known whether this run committed its writes.
	End func(committed bool)
	// Again, if set, rebuilds the outcome from the current state after a conflict, without running the handler again.
	// It returns false if the handler has to run again.
	Again func() (Outcome, bool)
	// Postpone, together with Err, is how long the handler has to wait before it can do its work. That counts as
	// neither a failure nor an attempt.
	Postpone time.Duration
	// Waited, together with Err, is how long the run's requests to Discord have taken, with their waits for limits.
	Waited time.Duration
}

// Handlers run the handlers of a bot's program. Handle is called on many
// goroutines, must return soon after its context ends, and may panic.
type Handlers interface {
	Handle(ctx context.Context, d Delivery) Outcome
	// Policy returns how a handler is to be run. It is called often.
	Policy(handler string) HandlerPolicy
}

// Skipper is implemented by Handlers that can tell from the payload alone which handlers will ignore an event. The
// Skipper is asked on the node that reads the event from Discord.
type Skipper interface {
	// Skips returns those handlers' names, sorted. The caller doesn't modify the list.
	Skips(event string, raw []byte) []string
}

// HandlerPolicy says how a handler is run. Zero values mean the defaults.
type HandlerPolicy struct {
	// Timeout bounds one attempt, without its waits for limits; default is the manager's HandlerTimeout.
	Timeout time.Duration
	// Attempts is the number of failures after which an entry becomes a dead letter for the handler; default is the
	// bot's max_attempts.
	Attempts int
	// Backoff is the wait after the first failure. It doubles with each further failure, up to a hundred times the
	// first; default 100 ms.
	Backoff time.Duration
	// FinalTimeout says that an attempt which runs out of time is the last.
	FinalTimeout bool
	// Order is the order in which the handler wants its events.
	Order protocol.Order
	// Window is how old an interaction may be before the handler has no use for it;
	// 0 for any age.
	Window time.Duration
	// Harmless says that the handler can't crash its process, so that no death of a node is blamed on its entries.
	Harmless bool
}

// Errors that end a handler's context or refuse its writes. Package node/why recognizes the texts of ErrFinal and
// errDeadline in stored dead letters and stories.
var (
	// ErrNotRunner means that another node runs the entry now.
	ErrNotRunner = errors.New("another node has taken over this event")
	// ErrNotFresh means that no leader has answered this node recently, so another node may be running the entry.
	ErrNotFresh = errors.New("this node has lost contact with the leader")
	// ErrNoHandler is the outcome of a handler that the program doesn't have:
	// the entry is a dead letter for it at once, since no attempt can help.
	ErrNoHandler = errors.New("handler is not registered on this node")
	// ErrUnreadable is the outcome of a handler whose event the program can't decode. A retry can't help.
	ErrUnreadable = errors.New("can't decode the event")
	// ErrFinal is the outcome of a handler whose failure is permanent.
	ErrFinal    = errors.New("another attempt would fail, too")
	errRefused  = fmt.Errorf("the cluster refused to mark the event as handled: %w", ErrNotRunner)
	errDeadline = errors.New("the handler did not return in time")
)
