package protocol

import "github.com/botnode/botnode/fsm"

// This file drops a connection that the applied state no longer allows.

// fence drops a connection whose epoch, generation or session is over.
func (o *Owner) fence(now Time) {
	c := &o.conn
	if c.phase == Idle {
		return
	}
	// A connection is bound once it has sent RESUME or IDENTIFY. One that isn't has gone no further than HELLO. It may
	// have been dialled ahead of a move of the shard to this node, and its epoch is then above the view's.
	switch {
	// The cluster was restored, the shard was granted anew, or it is no longer this node's.
	case c.gen != o.view.Generation, o.view.Epoch > c.epoch, c.bound && !o.Mine():
		if c.bound && c.gen == o.view.Generation {
			// Epochs of different generations can't be compared.
			o.fencedEpoch = max(o.fencedEpoch, c.epoch)
		}
		o.drop()
		if o.view.Owner != o.Self && !o.view.Owner.None() {
			o.emit(Released{To: o.view.Owner, Epoch: o.view.Epoch})
		}
		o.retryAt = now
		o.failures = 0
	case !c.bound && o.view.Epoch < c.epoch && now >= o.preparedUntil:
		o.drop() // the announced move did not come
	case !c.bound && o.view.Epoch == c.epoch && !o.Mine():
		o.drop() // the Grant went to another node, or this node was declared dead
	case !c.bound && o.view.SID == "" && !o.atGeneralAddress():
		o.drop() // an IDENTIFY must go to the general address of the API that is configured now
	case o.sessionNotOnRecord():
		// Either a command has ended the session, perhaps in the same batch as its READY, or the state has refused the
		// READY. Nobody will resume the session, so end it at Discord.
		o.emit(Drop{Conn: c.id, End: true})
		o.reset()
	}
}

// atGeneralAddress reports whether the connection was dialled at the general address of the API that is configured now.
func (o *Owner) atGeneralAddress() bool { return o.conn.general && o.conn.api == o.view.API }

// sessionNotOnRecord reports whether the connection has a session that the applied state doesn't have, and never will.
func (o *Owner) sessionNotOnRecord() bool {
	c := &o.conn
	if o.view.SID == c.sid {
		return false
	}
	if c.readyPending {
		// The connection's READY can count only while the shard has had no other session since the IDENTIFY.
		return o.view.Sessions > c.sessionsBefore
	}
	// The connection has a session, and the state has another or none. The exception is a session that Discord has
	// ended (lostSID), which needs no ending.
	return c.bound && c.phase != Identifying && o.lostSID != c.sid
}

// drop ends the connection and discards the uncommitted events, which Discord replays after a RESUME. It sends no close
// frame, because that would end the session too. Only for a retired shard, which the bot no longer has, does it end the
// session.
func (o *Owner) drop() {
	if o.conn.phase == Idle {
		return
	}
	o.keepPermitIfUnanswered(&o.conn)
	o.emit(Drop{Conn: o.conn.id, End: o.view.Retired})
	o.reset()
}

// reset forgets the connection, its buffered events and the proposal in flight. A Lost or a Succeed stays in flight,
// since neither depends on the connection.
func (o *Owner) reset() {
	o.conn = conn{}
	o.buf = nil
	o.bufBytes = 0
	o.repair.compareAgain()
	if o.inflight != nil {
		switch o.inflight.cmd.(type) {
		case *fsm.Lost, *fsm.Succeed:
		default:
			o.inflight = nil
		}
	}
}
