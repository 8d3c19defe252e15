package protocol

// This file has the inputs of a node that connects to Discord before the shard is granted to it, so that it can resume
// the session without delay.

func (in Announced) step(o *Owner, now Time) {
	if in.Epoch > o.view.Epoch {
		o.preparedEpoch = in.Epoch
		o.preparedUntil = now + o.Timing.Prepare
		o.grantSeenAt = 0
		o.speculative = false
		if c := &o.conn; c.phase != Idle && !c.bound && c.epoch > o.view.Epoch {
			// The connection was made for another announcement, perhaps by a leader that didn't know of a restore
			// yet. A connection that hasn't gone past HELLO can serve any epoch.
			c.epoch = in.Epoch
		}
		if o.conn.phase >= Hello && o.conn.epoch == in.Epoch {
			o.emit(Prepared(in)) // the announcement was repeated
		}
	}
}

func (in Orphaned) step(o *Owner, now Time) {
	if in.Epoch > o.view.Epoch && o.conn.phase == Idle {
		o.preparedEpoch = in.Epoch
		o.preparedUntil = now + o.Timing.Prepare
		o.grantSeenAt = 0
		o.speculative = true
	}
}

func (in HandedOver) step(o *Owner, _ Time) { o.releasedEpoch = max(o.releasedEpoch, in.Epoch) }
