package deferral

import (
	"time"

	"github.com/botnode/botnode/discord"
)

// Record is what the cluster keeps of an interaction whose first answer at Discord isn't the one that the program
// believes in: a node has deferred it, or an earlier run has answered it.
type Record struct {
	// Rev counts the changes. It is 0 if there is no record.
	Rev uint64

	// Type and Private are those of the node's deferral. Type is 0 if there is none.
	Type    uint8
	Private bool
	Outcome Outcome

	// ClaimedAt is when a node began to deliver the program's first answer, in Unix milliseconds. The deferral isn't
	// withdrawn for DeliverWithin.
	ClaimedAt int64
	// Answered means that this answer is delivered. Sum is the hash of its content.
	Answered bool
	Sum      uint64
	// Original is the follow-up that the program takes for @original, or 0.
	Original discord.Snowflake

	// Unfilled means that the program has yet to fill a deferral of its own, which is private if UnfilledPrivate.
	Unfilled, UnfilledPrivate bool
	// Placeholder means that Original only stands for that deferral. FillSum is the hash of what has filled it.
	Placeholder bool
	FillSum     uint64

	// Stub is the real @original, once it shows the text Stub.
	Stub discord.Snowflake
	// Withdrawn means that the real @original is to be deleted, and Deleted that this is done.
	Withdrawn, Deleted bool
}

// FormUnanswered is what the user of a deferred form is told if the program gives no answer.
const FormUnanswered = "The bot didn't answer this form, perhaps because it was restarted. Please try again."

// DeliverWithin bounds the requests that deliver one first answer.
const DeliverWithin = 2 * time.Minute

// Outcome is what has become of a deferral. If several nodes have sent it, the highest counts.
type Outcome uint8

// The outcomes of a deferral.
const (
	Unsent   Outcome = iota
	Preceded         // the interaction had an answer
	Expired          // it came too late
	Unclear          // a repeat was refused, perhaps because of the first try
	Accepted
)

// AnsweredInTime reports whether Discord has taken the program's own first answer.
func (r *Record) AnsweredInTime() bool { return r.Answered && r.Sum == 0 }

// InDoubt reports whether Discord has the node's deferral or the program's answer, and it isn't known which.
func (r *Record) InDoubt() bool { return r.MayBeDeferred() && r.Outcome != Accepted && !r.Answered }

// MayBeDeferred reports whether Discord has the node's deferral, or may yet get it.
func (r *Record) MayBeDeferred() bool {
	return r.Type != 0 && r.Outcome != Preceded && r.Outcome != Expired
}
