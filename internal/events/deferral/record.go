package deferral

import (
	"time"

	"github.com/botnode/botnode/discord"
)

// Record is what the cluster keeps of an interaction whose first answer at Discord isn't the one that the program has
// given: a node has deferred the interaction in the program's place, or an earlier run of the event has answered it. An
// interaction whose user is to get a Notice has a record too.
type Record struct {
	// Rev counts the changes of the record. It is 0 if the cluster has no record.
	Rev uint64

	// Type, Private and Outcome describe the node's deferral. Type is 0 if no node has deferred the interaction.
	// It is Message if the bot was stopped when the interaction came: see IsRefusal.
	Type    uint8
	Private bool
	Outcome Outcome

	// ClaimedAt is when a node began to deliver the program's first answer, in Unix milliseconds. No node withdraws the
	// deferral until DeliverWithin after that.
	ClaimedAt int64
	// Answered means that the program's first answer is delivered. Sum is the hash of that answer's content.
	Answered bool
	Sum      uint64
	// Original is the follow-up that stands in for the message @original in the program's requests, or 0.
	Original discord.Snowflake

	// Unfilled means that the program's first answer was a deferral of its own, which it has yet to fill.
	// UnfilledPrivate means that this deferral is private.
	Unfilled, UnfilledPrivate bool
	// Placeholder means that the follow-up Original has no content yet, and only stands in for the program's deferral.
	// FillSum is the hash of the content that has filled the deferral.
	Placeholder bool
	FillSum     uint64

	// Stub is the id of the real @original, once that has been edited to the text of the constant Stub.
	Stub discord.Snowflake
	// Withdrawn means that the real @original is to be deleted, or to show Unanswered, and Deleted that this is done.
	Withdrawn, Deleted bool

	// Notice is what the user is to be told in place of the program's answer, and NoticeStage how far that has got.
	Notice      Notice
	NoticeStage NoticeStage
}

// Unanswered takes the place of a node's "thinking" if the program gives no answer. Without the deferral, Discord would
// have shown an error.
const Unanswered = "The bot didn't respond."

// FormUnanswered is what the user of a deferred form is told if the program gives no answer.
const FormUnanswered = "The bot didn't answer this form, perhaps because it was restarted. Please try again."

// DeliverWithin bounds the requests that deliver one first answer.
const DeliverWithin = 2 * time.Minute

// Outcome is what has become of a node's deferral. If several nodes have sent the deferral, the highest outcome counts.
type Outcome uint8

// The outcomes of a deferral.
const (
	Unsent   Outcome = iota // no response of Discord is recorded yet
	Preceded                // Discord has refused it, because the interaction had an answer already
	Expired                 // Discord has refused it, because it came too late
	Unclear                 // Discord has refused it, but perhaps because it had accepted an earlier try
	Accepted                // Discord has accepted it
)

// MayHaveBeenAccepted reports whether Discord has accepted the deferral, or perhaps an earlier try of it.
func (o Outcome) MayHaveBeenAccepted() bool { return o == Accepted || o == Unclear }

// AnsweredInTime reports whether Discord has accepted the program's own first answer. Only the delivery of a late
// answer sets Sum.
func (r *Record) AnsweredInTime() bool { return r.Answered && r.Sum == 0 }

// InDoubt reports whether it is still unknown which of the two Discord has accepted: the node's deferral, or the
// program's answer.
func (r *Record) InDoubt() bool { return r.MayBeDeferred() && r.Outcome != Accepted && !r.Answered }

// MayBeDeferred reports whether Discord has the node's deferral, or may yet get it.
func (r *Record) MayBeDeferred() bool {
	return r.Type != 0 && !r.IsRefusal() && r.Outcome != Preceded && r.Outcome != Expired
}

// IsRefusal reports whether the node's first answer is no deferral, but the message that the bot is stopped.
func (r *Record) IsRefusal() bool { return r.Type == Message }
