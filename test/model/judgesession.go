package model

import (
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// The oracle checks each command against what the simulated Discord has really sent. pre and post are the shard's state
// before and after the command, in which C is the sequence number of the last committed event. I1 and I7 are invariants
// of docs/design/model.md.
//
// A session's stream has all events that Discord has sent on it, and o.progress counts those that are applied. A
// happening is something that has occurred at Discord, and an event's field world has its number. Two sessions of a
// shard may report the same happening, which has to be applied only once. The second report is "owed", and left out. A
// gap record is the cluster's admission that events may be missing.

// judgeReidentify checks that a session is ended on purpose only to change its intents, and for only one shard at a
// time.
func (o *oracle) judgeReidentify(c *fsm.Reidentify, pre observation) {
	o.s.stats.Renewed++
	o.m.View(func(_ uint64, st *fsm.State) {
		b := st.Bot(botName)
		planned := 0
		for _, sh := range b.Shards() {
			if sh.Planned {
				planned++
			}
		}
		if planned != 1 || pre.sh.Intents == b.Config.Intents || pre.sh.SID != c.SID {
			o.s.fail("I7", "session %s of %v was ended on purpose: %d are, intents %d of %d",
				c.SID, c.Shard, planned, pre.sh.Intents, b.Config.Intents)
		}
	})
}

// judgeReady checks a new session. If it replaces another session, there must be a gap record (I7). judgeReady also
// begins the session's bookkeeping for I1.
func (o *oracle) judgeReady(r *fsm.Ready, pre, post observation) {
	if pre.sh.Sessions > 0 && post.gaps != pre.gaps+1 {
		o.s.fail("I7", "%s replaced a session of %v without a gap record", r.SID, r.Shard)
	}
	o.m.View(func(_ uint64, st *fsm.State) {
		b := st.Bot(botName)
		if g := b.Gaps; pre.sh.Planned && g[len(g)-1].Kind != "planned" {
			o.s.fail("I7", "%s follows a session that was ended on purpose, and its gap record says %s",
				r.SID, g[len(g)-1].Kind)
		}
	})
	if pre.sh.Sessions > 0 {
		o.commit(commit{gap: true, k: r.Shard})
	}
	if o.progress[r.SID] > 0 {
		o.s.fail("I1", "the READY of %s was applied twice", r.SID)
	}
	o.progress[r.SID] = 1
	o.peak[r.SID] = max(o.peak[r.SID], post.sh.C)
	if post.sh.C != r.S || post.sh.SID != r.SID {
		o.s.fail("I1", "after READY of %s: session %s, c %d", r.SID, post.sh.SID, post.sh.C)
	}
}

// judgeEvents checks that the applied events are exactly the session's stream, without a hole or a repeat. Events that
// Discord has withheld must have a gap record (I1).
func (o *oracle) judgeEvents(ev *fsm.Events, pre, post observation) {
	x := o.s.discord.sessions[ev.SID]
	if x == nil || o.s.key(x.k) != ev.Shard {
		o.s.fail("I1", "events of session %s", ev.SID)
		return
	}
	// A new gap record excuses a hole, but only before the batch's first event.
	excuse := post.gaps > pre.gaps
	for _, e := range o.batch(ev, pre, post) {
		number := e.s
		o.s.stats.Events++
		at := o.progress[ev.SID]
		if number <= x.stream[at-1].S {
			o.s.fail("I1", "event %d of %s was applied again after %d", number, ev.SID, x.stream[at-1].S)
			return
		}
		isNext := at < len(x.stream) && number == x.stream[at].S
		if !isNext && !excuse {
			o.s.fail("I1", "event %d of %s was applied after %d: a hole without a gap record",
				number, ev.SID, x.stream[at-1].S)
			return
		}
		if !isNext {
			for at < len(x.stream) && x.stream[at].S < number {
				o.withheld[x.stream[at].world] = true
				at++
			}
		}
		excuse = false
		if o.s.failure != nil || at >= len(x.stream) {
			return
		}
		o.progress[ev.SID] = at + 1
		if w := x.stream[at].world; e.owed {
			if !o.gone(ev.Shard, x.stream[at].Guild) {
				o.judgeOwed(ev.SID, w, pre)
			}
		} else if w > 0 {
			if other, again := o.world[w]; again && !o.unsure[ev.SID] { // unsure: it took over with a gap record
				o.s.fail("I1", "happening %d was applied twice: by %s and by %s", w, other, ev.SID)
			}
			o.world[w] = ev.SID
		}
	}
	o.peak[ev.SID] = max(o.peak[ev.SID], post.sh.C)
	if at := o.progress[ev.SID]; x.stream[at-1].S != post.sh.C {
		o.s.fail("I1", "c of %s is %d, the last event applied is %d", ev.SID, post.sh.C, x.stream[at-1].S)
	}
}

// unhandled reports whether no handler wants a type of event.
func unhandled(event string) bool {
	return event == discord.EventTypingStart || event == discord.EventInteractionCreate ||
		event == discord.EventVoiceStateUpdate
}

// batch returns the events of a batch that were applied. An event that handlers want was applied if it is in the
// journal. For any other event, the shard's committed sequence number C tells. batch also notes the events that clients
// have to be sent.
func (o *oracle) batch(ev *fsm.Events, pre, post observation) (applied []effect) {
	added := o.changes.Added
	for _, e := range ev.Evs {
		in := e.S > pre.sh.C && e.S <= post.sh.C
		// A session that succeeds another one owes the events that the old session has already brought.
		paidDebt := pre.sh.Owes > post.sh.Owes
		owed := false
		switch {
		case unhandled(e.Type):
			if in {
				repeatsKnownEvent := paidDebt && o.known(ev.SID, e.S)
				owed = repeatsKnownEvent || o.gone(ev.Shard, e.Guild)
				applied = append(applied, effect{e.S, owed})
			}
		case len(added) > 0 && added[0].S == e.S:
			applied = append(applied, effect{s: e.S})
			added = added[1:]
		// The event is committed, but not in the journal: it was a repeat, or its guild has passed to a new shard.
		case in && (paidDebt || o.gone(ev.Shard, e.Guild)):
			owed = true
			applied = append(applied, effect{e.S, owed})
		}
		if in && !owed {
			o.commit(commit{k: ev.Shard, sid: ev.SID, s: e.S, event: e.Type, guild: e.Guild})
		}
	}
	return applied
}
