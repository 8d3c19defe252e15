package protocol

import (
	"github.com/botnode/botnode/fsm"
)

// A connection that has read Discord's HELLO sends RESUME if the shard has a session (o.view.SID), and otherwise
// IDENTIFY. o.view is what this node's applied state says of the shard, and the shard's epoch rises with each new
// owner. A node is fresh while a leader has answered it recently.
//
// Discord limits how often a bot may IDENTIFY, so each IDENTIFY needs a permit. The owner asks the leader, with a
// numbered request called an ask. The leader commits a permit that names this ask. The owner spends the permit, and
// gives it back when Discord has answered, so that the next shard can get one.

// decideHello writes the connection's first payload, RESUME or IDENTIFY, when the applied state permits it.
func (o *Owner) decideHello(now Time) {
	if !o.Mine() || o.conn.epoch != o.view.Epoch || !o.fresh(now) || o.identifyPaused() {
		return
	}
	if o.view.SID == "" {
		o.identify(now)
		return
	}
	// lostSID is a session that Discord has ended. The state will soon drop it, and IDENTIFY follows then.
	if o.view.SID == o.lostSID || o.mayBeDeposed() {
		return
	}
	// The leader has announced this epoch as a planned move, and the old owner hasn't reported its connection as
	// dropped. A speculative epoch is one that this node only guessed, with no planned move behind it.
	if o.preparedEpoch == o.view.Epoch && o.releasedEpoch != o.view.Epoch && !o.speculative {
		// The old owner may still be reading. Give it a moment to drop its connection.
		if o.grantSeenAt == 0 {
			o.grantSeenAt = max(now, 1)
		}
		if now < o.grantSeenAt+o.Timing.Handoff {
			return
		}
	}
	o.grantSeenAt = 0
	seq := o.view.C // the last committed event; Discord replays all later ones
	o.bind(now, Resuming, o.view.SID, seq)
	o.emit(Resume{Conn: o.conn.id, SID: o.view.SID, Seq: seq})
}

// mayBeDeposed reports whether another node may own the session by now: this node has lost the session right after it
// resumed it, and no leader has answered this node since. Without this check, a node that was cut off and has missed
// the move of its shard would keep taking the session from the new owner, and losing it again, about forty times a
// second.
func (o *Owner) mayBeDeposed() bool {
	// freshUntil lies Timing.Fresh after the last question that a leader has answered. So the second comparison says
	// that this question was asked before the loss.
	return o.earlyLossAt > 0 && o.freshUntil <= o.earlyLossAt+o.Timing.Fresh
}

// bind notes that RESUME or IDENTIFY is being written, which ties the connection to a session.
func (o *Owner) bind(now Time, p Phase, sid string, prev int64) {
	o.conn.since = now
	o.conn.phase = p
	o.conn.bound = true
	o.conn.sid = sid
	o.conn.lastSeq = prev
	o.conn.mayJump = p == Resuming
	o.buf = nil
	o.bufBytes = 0
}

// identify writes IDENTIFY once it has a permit.
func (o *Owner) identify(now Time) {
	if o.takePermit(now) {
		o.bind(now, Identifying, "", 0)
		o.conn.sessionsBefore = o.view.Sessions
		o.conn.intents = o.allowedIntents()
		o.emit(Identify{Conn: o.conn.id, Intents: o.conn.intents, Shard: o.Shard})
	}
}

// takePermit spends the permit for an IDENTIFY, and reports whether there was one. The applied state must have a permit
// that answers a request made less than Timing.Permit ago. Otherwise takePermit asks the leader for a permit.
func (o *Owner) takePermit(now Time) bool {
	v := &o.view
	o.asks = dropBefore(o.asks, now-o.Timing.Permit)
	held := v.HasPermit && v.Permit.Shard == o.Shard && v.Permit.Epoch == v.Epoch
	if held {
		for _, a := range o.asks {
			if a.n == v.Permit.Ask && a.n > o.usedAsk { // the permit answers a recent ask, and isn't spent
				o.usedAsk = a.n
				return true
			}
		}
		o.releasePermit() // expired or already spent
		return false
	}
	if n := len(o.asks); n > 0 && now < o.asks[n-1].at+o.Timing.Ask {
		return false
	}
	o.askSeq++
	o.asks = append(o.asks, permitRequest{n: o.askSeq, at: now})
	o.emit(AskPermit{Key: v.Key, Epoch: v.Epoch, Ask: o.askSeq})
	return false
}

// dropBefore removes the requests that were made at t or earlier.
func dropBefore(asks []permitRequest, t Time) []permitRequest {
	for len(asks) > 0 && asks[0].at <= t {
		asks = asks[1:]
	}
	return asks
}

// keepPermitIfUnanswered is called before a connection is dropped. An IDENTIFY that Discord hasn't answered may still
// be in flight, even after an op 7. So its permit isn't given back, and the leader clears it after a timeout.
func (o *Owner) keepPermitIfUnanswered(c *conn) {
	if c.phase == Identifying && !c.readyPending {
		o.abandonedAsk = o.usedAsk
	}
}

// releasePermit gives back the permit that the view shows, unless keepPermitIfUnanswered has kept it.
func (o *Owner) releasePermit() {
	p := o.view.Permit
	if o.permitRelease != nil || p.Ask == o.abandonedAsk {
		return
	}
	o.permitRelease = o.propose(&fsm.ReleasePermit{
		Bot: o.Bot, Shard: p.Shard, Epoch: p.Epoch, Key: o.view.Key, Ask: p.Ask,
	})
}

// releaseUsedPermit gives back a spent permit once Discord has answered its IDENTIFY. The leader counts the wait before
// the key's next permit from this release. Only after Discord's answer is it certain that the two IDENTIFYs arrive far
// enough apart.
func (o *Owner) releaseUsedPermit() {
	v := &o.view
	spent := v.HasPermit && v.Permit == fsm.PermitHolder{Shard: o.Shard, Epoch: v.Epoch, Ask: o.usedAsk}
	awaitsReady := o.conn.phase == Identifying && !o.conn.readyPending // readyPending: READY is read, but not applied
	successorAwaitsReady := o.next.phase == Identifying
	if spent && o.Mine() && !awaitsReady && !successorAwaitsReady {
		o.releasePermit()
	}
}
