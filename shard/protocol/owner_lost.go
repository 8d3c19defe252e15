package protocol

import "github.com/botnode/botnode/fsm"

// When Discord ends a session, the shard's owner may still have events of it that aren't committed. It first commits
// those, and then the command Lost, which takes the session out of the state. After that the shard identifies anew.
// Meanwhile o.lostSID has the session's id.
//
// o.view is what the applied state says of the shard, and o.inflight the newest proposal under way. o.next is the
// successor, a second session that may have been started to replace this one. If it has all later events, it takes over
// without a gap, through the command Succeed, and no Lost is needed.

// sessionLost resets a connection whose session Discord has ended. Discord won't replay the buffered events, so they
// are kept and committed before the session's end.
func (o *Owner) sessionLost() {
	c := o.conn
	if !c.bound || c.sid == "" { // the connection had no session yet
		o.reset()
		return
	}
	o.lostSID = c.sid
	o.lostEpoch = c.epoch
	buf := o.buf
	size := o.bufBytes
	f := o.inflight
	o.reset()
	if c.readyPending || o.view.SID != c.sid {
		return // READY is not committed, so the session's events can't be committed either
	}
	o.buf = buf
	o.bufBytes = size
	o.lostSeq = c.lastSeq
	if n := &o.next; n.overlap != nil {
		n.gapless = n.overlap.End(o.lostSeq)
	}
	if f.events() != nil {
		o.inflight = f
	}
}

// drainLostSession proposes the remaining events of a session that Discord has ended, or discards them once they can't
// be committed any more.
func (o *Owner) drainLostSession(now Time) {
	inFlight := o.inflight.events() != nil
	if len(o.buf) == 0 && !inFlight {
		return
	}
	// The events can be committed only while the state still has the session, and the shard has had no other owner.
	if o.sessionEnded() && o.Mine() && o.view.Epoch == o.lostEpoch {
		o.proposeEvents(now, o.lostSID, o.lostEpoch)
		return
	}
	o.discard(len(o.buf))
	if inFlight {
		o.inflight = nil
	}
}

// proposeLost records the end of a session that Discord has ended.
func (o *Owner) proposeLost() {
	if f := o.inflight; f != nil && f.obsolete(o) {
		o.inflight = nil
	}
	if o.lostSID == "" {
		return
	}
	if !o.Mine() || o.view.SID != o.lostSID {
		o.lostSID = ""
		return
	}
	if o.inflight == nil && !o.successorIsGapless() {
		o.inflight = o.propose(&fsm.Lost{
			Bot: o.Bot, Shard: o.Shard, Epoch: o.view.Epoch, SID: o.lostSID, Session: o.view.Session,
		})
	}
}

// obsolete reports whether f is a Lost or Succeed that the applied state has made obsolete.
func (f *proposal) obsolete(o *Owner) bool {
	switch c := f.cmd.(type) {
	case *fsm.Lost:
		return f.gen != o.view.Generation || c.Epoch != o.view.Epoch || c.SID != o.view.SID
	case *fsm.Succeed:
		// Once a Succeed has committed, the next successor may be announced at once. Then only the count of sessions
		// shows that the Succeed was applied.
		return f.gen != o.view.Generation || c.Epoch != o.view.Epoch || c.To != o.view.Successor ||
			c.After != o.view.Sessions
	}
	return false
}
