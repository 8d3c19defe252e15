package protocol

// A shard is stranded if its owner is in contact with the cluster, but can't reach Discord. The leader may then move
// the shard to another node. o.dialingSince is when the owner's dials began to fail, and 0 while none fails. A node is
// fresh while a leader has answered it recently.

// reportStranded repeatedly tells the leader that this node owns the shard but gets no HELLO. A permanent rejection is
// not reported: it comes from Discord, not the network, so another node wouldn't help.
func (o *Owner) reportStranded(now Time) {
	switch {
	case !o.Mine(), o.identifyPaused(): // this node has no reason to dial
		o.dialingSince = 0
	case o.dialingSince > 0 && !o.fresh(now):
		o.dialingSince = now // a node that isn't fresh doesn't dial, so restart the count
	case o.dialingSince == 0 && o.conn.phase == Dialing:
		o.dialingSince = max(now, 1)
	case o.strandedIsDue(now):
		o.emit(Stranded{Epoch: o.view.Epoch, Again: o.strandedSentAt >= o.dialingSince})
		o.strandedSentAt = now
	}
}

func (in TriedAgain) step(o *Owner, now Time) {
	if o.dialingSince > 0 && in.Epoch == o.view.Epoch && o.conn.phase == Idle {
		o.retryAt = min(o.retryAt, now)
	}
}

// strandedIsDue reports whether it is time to send the next Stranded.
func (o *Owner) strandedIsDue(now Time) bool {
	at := o.strandedAt()
	return at >= 0 && now >= at
}

// strandedAt returns when the next Stranded is due, or a negative time for never.
func (o *Owner) strandedAt() Time {
	if o.dialingSince == 0 || o.stopped || o.Timing.Unreached <= 0 {
		return -1
	}
	at := o.dialingSince + o.Timing.Unreached
	if o.strandedSentAt >= o.dialingSince {
		at = max(at, o.strandedSentAt+o.Timing.Ask)
	}
	return at
}
