package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// While commits are quick, a shard has one batch in flight, and new events accumulate for the next. A batch is bounded
// in bytes and in time, so on slow commits that would fall ever further behind. Further batches therefore follow those
// in flight. The Proposer keeps their order, and the state refuses a batch whose predecessor it lacks.

const (
	// slowCommit is the longest time for which a batch in flight holds the next one up.
	slowCommit = 100 * time.Millisecond
	// seemOlderMS bounds how much older an interaction may seem than it is. It seems older if its batch has an earlier
	// interaction, because all events of a batch carry the time of the first one.
	seemOlderMS = 100
)

// proposeEvents proposes the events that aren't in flight yet, in as many batches as they need, unless they have to
// wait for the proposal in flight.
func (o *Owner) proposeEvents(now Time, sid string, epoch uint64) {
	// Events can be committed only for the session that the state has, and so only after its READY is applied.
	if o.conn.readyPending || o.view.SID != sid {
		return
	}
	follows := o.inflight != nil
	if at, may := o.followAt(now); follows && (!may || now < at) {
		return
	}
	for events := o.unproposed(); len(events) > 0; {
		n, size := o.batchLength(events)
		// The second argument says that nobody is in a hurry for the batch, and that other shards propose at this
		// moment too.
		f := o.proposeShared(o.batch(events[:n], sid, epoch), o.waitsUntil() > 0 && o.Shard.Layout > 1)
		f.lastSeq = events[n-1].S
		f.proposedAt = now
		f.bytes = size
		f.follows = follows
		if previous := o.inflight; previous != nil {
			f.earlier = append(previous.earlier, previous) //nolint:gocritic // the list passes to the newest batch
			previous.earlier = nil
		}
		o.inflight = f
		events = events[n:]
		if !o.mayBeFollowed() {
			return
		}
	}
}

// unproposed returns the buffered events that are in no batch in flight.
func (o *Owner) unproposed() []bufEvent {
	if o.inflight == nil {
		return o.buf
	}
	i, _ := slices.BinarySearchFunc(o.buf, o.inflight.lastSeq+1, func(e bufEvent, s int64) int {
		return cmp.Compare(e.S, s)
	})
	return o.buf[i:]
}

// mayBeFollowed reports whether the proposal in flight is a batch, and has events behind it that may be proposed before
// its outcome is known. A batch that has failed goes alone, so that a node without a leader repeats little. So does a
// large event, since it may be sent in fragments, which other batches would pass.
func (o *Owner) mayBeFollowed() bool {
	f := o.inflight
	if f.events() == nil || f.retryAt != 0 || o.LastRead() <= f.lastSeq {
		return false
	}
	return !isLarge(&f.events().Evs[0]) && !isLarge(&o.unproposed()[0].Event) && !o.addsToCongestion()
}

// addsToCongestion reports whether the node has very much in flight, and this shard its share of that. When Discord
// replays an outage to a hundred shards, all their buffers together would hold up every other command for seconds.
func (o *Owner) addsToCongestion() bool {
	if o.IsCongested == nil || !o.IsCongested() {
		return false
	}
	bytes := o.inflight.bytes
	for _, f := range o.inflight.earlier {
		bytes += f.bytes
	}
	return bytes >= flushBytes
}

func isLarge(e *fsm.Event) bool { return len(e.Raw) > fsm.MaxBatch }

// followAt reports whether further events may follow the batch in flight, and when to look at them next.
func (o *Owner) followAt(now Time) (at Time, may bool) {
	// A node that isn't fresh runs no handler. What is committed for it waits until it counts as silent, whereas the
	// next owner gets the other events from Discord at once.
	if !o.mayBeFollowed() || !o.fresh(now) {
		return 0, false
	}
	f := o.inflight
	// An interaction doesn't wait, unless that batch hasn't waited either. A flood would cost a batch for each command.
	if o.conn.lastInteraction > f.lastSeq && !f.follows {
		return now, true
	}
	// Succeed, Settle and Repair are proposed only when no batch is in flight, so such a moment has to come.
	if o.next.phase != Idle || o.view.Owes > 0 || o.repair != nil {
		return 0, false
	}
	if slowAt := f.proposedAt + slowCommit; now < slowAt {
		return slowAt, true
	}
	events := o.unproposed()
	at = events[0].due
	size := 0
	for i := range events {
		at = min(at, events[i].due)
		size += events[i].size()
	}
	if size >= flushBytes {
		return now, true
	}
	return at, true
}

// batchLength returns how many of some events go into the next batch, and their size. The first event always does,
// however large it is. The batch ends when it is full, before an event that is marked as a jump, or before an
// interaction that would seem too old in it, and so might pass for one that has expired.
func (o *Owner) batchLength(events []bufEvent) (n, size int) {
	size = events[0].size()
	batchAt := o.readAt(events)
	for n = 1; n < len(events); n++ {
		e := &events[n]
		wouldSeemOld := e.Type == discord.EventInteractionCreate && e.at-batchAt > seemOlderMS
		if e.jump || size+e.size() > fsm.MaxBatch || wouldSeemOld {
			break
		}
		size += e.size()
	}
	return n, size
}

// batch returns the command that commits some events.
func (o *Owner) batch(events []bufEvent, sid string, epoch uint64) *fsm.Events {
	first := &events[0]
	cmd := &fsm.Events{
		Bot: o.Bot, Shard: o.Shard, Epoch: epoch, SID: sid, Session: o.view.Session,
		Prev: first.prev, At: o.readAt(events), Jump: first.jump, Evs: make([]fsm.Event, len(events)),
	}
	// The audience says which events somebody wants. Blank strips a presence update of its data if nobody needs that.
	audience := o.view.Audience
	if o.view.Owes > 0 {
		// After a change of sessions, the new one may repeat events that are applied already (Owes counts them). Such
		// repeats are recognized by their data, so no event may be stripped.
		audience = fsm.Audience{}
	}
	for i := range events {
		cmd.Evs[i] = audience.Blank(&events[i].Event)
	}
	return cmd
}

// handleEarlierAnswer handles the answer to a batch that later ones have followed. If that batch has failed, the state
// will refuse the later ones. So they are forgotten, and the failed batch is the proposal in flight again.
func (o *Owner) handleEarlierAnswer(in Answered) {
	if o.inflight == nil {
		return
	}
	earlier := o.inflight.earlier
	i := slices.IndexFunc(earlier, func(f *proposal) bool { return f.id == in.ID })
	if i < 0 {
		return
	}
	hasResult := !in.Unknown && !in.TooLarge
	if hasResult && (in.Result.Code == fsm.OK || in.Result.Code == fsm.Old) {
		o.trim(in.Result.C)
		return
	}
	o.inflight = earlier[i]
	o.inflight.earlier = earlier[:i]
}
