package protocol

import "github.com/botnode/botnode/fsm"

// settle clears the list of events that a new session was still expected to repeat: Discord
// hasn't sent them in time. The clock alone can't tell, since they may wait unread in the connection.
func (o *Owner) settle(now Time) {
	at, waits := o.settleAt()
	if waits && now >= at && o.caughtUp(&o.conn, o.owedUntil(), now) && o.inflight == nil && len(o.buf) == 0 {
		o.settled = now
		o.inflight = o.propose(&fsm.Settle{Bot: o.Bot, Shard: o.Shard, Epoch: o.view.Epoch, SID: o.view.SID})
	}
}

// owedUntil returns the time by which Discord must have sent the owed events.
func (o *Owner) owedUntil() Time { return o.conn.since + 2*o.Timing.Apart }

// settleAt returns when settle has something to do.
func (o *Owner) settleAt() (at Time, waits bool) {
	c := &o.conn
	return max(o.owedUntil(), o.settled+o.Timing.Ask),
		o.view.Owes > 0 && o.Mine() && c.phase == Live && c.sid == o.view.SID && c.probed == 0
}

// caughtUp reports whether a connection has brought all that Discord had sent by a time, and asks it
// if not. Only one request is in flight, since an answer doesn't say which one it belongs to.
func (o *Owner) caughtUp(c *conn, by, now Time) bool {
	if c.readTo < by && c.probed == 0 {
		c.probed = now
		o.emit(CatchUp{Conn: c.id})
	}
	return c.readTo >= by
}

// answered takes the answer to a CatchUp.
func (c *conn) answered() { c.readTo, c.probed = max(c.readTo, c.probed), 0 }
