package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// view is what one copy sees of the replicated state during one step.
type view struct {
	state    *fsm.State
	bot      *fsm.Bot // not nil if the state lists the copy
	consumer *fsm.Consumer
	me       fsm.Copy // the copy's own record in the consumer
	page     page     // what the copy has read from the journal in this step
}

func newView(state *fsm.State, ref fsm.ConsumerRef) view {
	return view{state: state, bot: state.Bot(ref.Bot), consumer: consumerOf(state, ref)}
}

// hasActiveCopy reports whether any copy of the consumer is active, the viewing copy included.
func (v *view) hasActiveCopy() bool {
	_, ok := v.consumer.Active()
	return ok
}

// owns reports whether the viewing copy is the one that has to run the event at a position.
func (v *view) owns(pos uint64) bool { return v.consumer.Owner(pos) == v.me.ID }

// needsNoRun reports whether no listener should be called for an event.
func (v *view) needsNoRun(e *fsm.Entry) bool {
	return v.isFinished(e) || v.deletesStub(e) || v.bot.IsRefused(e)
}

// isFinished reports whether the consumer has finished an event, or another part that had the event's guild before.
func (v *view) isFinished(e *fsm.Entry) bool {
	if v.consumer.Finished(e.Pos) {
		return true
	}
	return v.bot.HasParts() && fsm.IsOfWorker(v.consumer.Name) && v.bot.WorkerHasFinished(e.Guild, e.Pos)
}

// deletesStub reports whether an event is the deletion of a stub: the message that a deferral left behind when the
// answer became a follow-up. If its listeners saw that event, discord.js would end the collectors of the answer.
func (v *view) deletesStub(e *fsm.Entry) bool {
	return e.Type == discord.EventMessageDelete &&
		v.bot.IsStub(discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "id"))))
}

// isPastDrainLimit reports whether the viewing copy drains, and leaves the event at a position to its successor.
func (v *view) isPastDrainLimit(pos uint64) bool {
	return v.me.State == fsm.CopyDraining && pos > v.me.DrainLimit
}

// overtakesDrainingCopy reports whether the event at a position would run before an earlier event that another,
// draining copy may not have begun yet. A draining copy runs the events up to the position DrainLimit, and
// consumer.Read is the position up to which events are reported as read.
func (v *view) overtakesDrainingCopy(pos uint64) bool {
	return slices.ContainsFunc(v.consumer.Copies, func(other fsm.Copy) bool {
		drains := other.ID != v.me.ID && other.State == fsm.CopyDraining
		hasUnreadEvents := other.DrainLimit > v.consumer.Read
		return drains && hasUnreadEvents && pos > other.DrainLimit
	})
}

// consumerOf returns the consumer that ref names, or an empty one if the state has none. It is only for reading, and
// valid during this step.
func consumerOf(state *fsm.State, ref fsm.ConsumerRef) *fsm.Consumer {
	if b := state.Bot(ref.Bot); b != nil {
		if c := b.PeekConsumer(ref.Consumer); c != nil {
			return c
		}
	}
	return &fsm.Consumer{}
}
