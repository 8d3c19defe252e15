package protocol

import "github.com/botnode/botnode/fsm"

// When a new session has replaced an old one, it may still repeat events that were already applied from the old
// session. The state lists those events as owed, so that it can skip the repeats.

// settle proposes to clear the list of owed events, once Discord has failed to send them in time. The clock alone can't
// tell that, since the events may wait unread in the connection.
func (o *Owner) settle(now Time) {
	at, waits := o.settleAt()
	if !waits || now < at {
		return
	}
	// All that Discord had sent by the deadline has been read, and is committed: nothing is in flight or in the buffer.
	if o.caughtUp(&o.conn, o.owedUntil(), now) && o.inflight == nil && len(o.buf) == 0 {
		o.settleProposedAt = now
		o.inflight = o.propose(&fsm.Settle{Bot: o.Bot, Shard: o.Shard, Epoch: o.view.Epoch, SID: o.view.SID})
	}
}

// owedUntil returns the time by which Discord must have sent the owed events.
func (o *Owner) owedUntil() Time { return o.conn.since + 2*o.Timing.Apart }

// settleAt returns when settle has something to do, and whether it has anything to do at all.
func (o *Owner) settleAt() (at Time, waits bool) {
	c := &o.conn
	at = max(o.owedUntil(), o.settleProposedAt+o.Timing.Ask)
	// There is something to do if events are owed, this node reads the shard's current session, and no question to the
	// connection is open.
	waits = o.view.Owes > 0 && o.Mine() && c.phase == Live && c.sid == o.view.SID && c.catchUpAskedAt == 0
	return at, waits
}

// caughtUp reports whether a connection has delivered all that Discord had sent by a time. If not, it asks the
// connection for a CaughtUp. Only one request is in flight at a time, since an answer doesn't say which request it
// belongs to.
func (o *Owner) caughtUp(c *conn, by, now Time) bool {
	if c.caughtUpTo < by && c.catchUpAskedAt == 0 {
		c.catchUpAskedAt = now
		o.emit(CatchUp{Conn: c.id})
	}
	return c.caughtUpTo >= by
}

// catchUpAnswered takes the answer to a CatchUp.
func (c *conn) catchUpAnswered() {
	c.caughtUpTo = max(c.caughtUpTo, c.catchUpAskedAt)
	c.catchUpAskedAt = 0
}
