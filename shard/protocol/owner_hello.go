package protocol

import (
	"github.com/botnode/botnode/fsm"
)

// decideHello writes the connection's first payload when the applied state
// permits it.
func (o *Owner) decideHello(now Time) {
	if !o.Mine() || o.conn.epoch != o.view.Epoch || !o.fresh(now) || o.identifyPaused() {
		return
	}
	if o.view.SID == "" {
		o.identify(now)
		return
	}
	if o.view.SID == o.lostSID || o.mayBeDeposed() {
		return
	}
	if o.prepare == o.view.Epoch && o.released != o.view.Epoch && !o.speculative {
		// The old owner may still be reading. Give it a moment to drop its connection.
		if o.granted == 0 {
			o.granted = max(now, 1)
		}
		if now < o.granted+o.Timing.Handoff {
			return
		}
	}
	o.granted = 0
	seq := o.view.C
	o.bind(now, Resuming, o.view.SID, seq)
	o.emit(Resume{Conn: o.conn.id, SID: o.view.SID, Seq: seq})
}

// mayBeDeposed reports whether another node may own the session by now: it was lost right after it was resumed, and no
// leader has answered since. Without this check, the new owner and a node that was cut off after a move would keep
// taking the session from each other, about forty times a second.
func (o *Owner) mayBeDeposed() bool {
	return o.earlyLossAt > 0 && o.freshUntil <= o.earlyLossAt+o.Timing.Fresh
}

func (o *Owner) bind(now Time, p Phase, sid string, prev int64) {
	o.conn.since = now
	o.conn.phase = p
	o.conn.bound = true
	o.conn.sid = sid
	o.conn.prev = prev
	o.conn.first = p == Resuming
	o.buf = nil
	o.bufBytes = 0
}

// identify writes IDENTIFY once it has a permit.
func (o *Owner) identify(now Time) {
	if o.takePermit(now) {
		o.bind(now, Identifying, "", 0)
		o.conn.after, o.conn.intents = o.view.Sessions, o.allowedIntents()
		o.emit(Identify{Conn: o.conn.id, Intents: o.conn.intents, Shard: o.Shard})
	}
}

// takePermit spends a permit for an IDENTIFY if the applied state has one that answers a request made less than
// Timing.Permit ago. Otherwise it asks for one.
func (o *Owner) takePermit(now Time) bool {
	v := &o.view
	o.asks = dropBefore(o.asks, now-o.Timing.Permit)
	held := v.HasPermit && v.Permit.Shard == o.Shard && v.Permit.Epoch == v.Epoch
	if held {
		for _, a := range o.asks {
			if a.n == v.Permit.Ask && a.n > o.usedAsk {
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

func dropBefore(asks []permitRequest, t Time) []permitRequest {
	for len(asks) > 0 && asks[0].at <= t {
		asks = asks[1:]
	}
	return asks
}

// releasePermit returns the permit that the view shows. If the permit's connection was dropped before Discord answered,
// the IDENTIFY may still be in flight. Then the leader clears the permit after a timeout instead.
func (o *Owner) releasePermit() {
	p := o.view.Permit
	if o.permitRelease != nil || p.Ask == o.abandonedAsk {
		return
	}
	o.permitRelease = o.propose(&fsm.ReleasePermit{
		Bot: o.Bot, Shard: p.Shard, Epoch: p.Epoch, Key: o.view.Key, Ask: p.Ask,
	})
}

// releaseUsedPermit returns a spent permit once Discord has answered its IDENTIFY. Only then is it certain that the
// key's next IDENTIFY arrives late enough.
func (o *Owner) releaseUsedPermit() {
	v := &o.view
	unanswered := o.conn.phase == Identifying && !o.conn.readying || o.next.phase == Identifying
	if v.HasPermit && v.Permit == (fsm.PermitHolder{Shard: o.Shard, Epoch: v.Epoch, Ask: o.usedAsk}) &&
		o.Mine() && !unanswered {
		o.releasePermit()
	}
}
