package model

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A client of the proxy gets events with sequence numbers, and resumes from the last number that it has. A session
// numbers its events in one of two ways. A counted session goes up by one with each event that it is sent. In any other
// session, an event's number is its position in the journal minus the session's base.
//
// The knobs EarlyView, NoFloor and Unconfirmed each put a known bug in, to show that the model finds it.

// clientConn is a client's connection, with what the proxy of its node knows about it. Its methods imitate the session,
// the feed and the events of package proxy.
type clientConn struct {
	c      *client
	n      *node
	life   uint64
	number uint64 // a random number that identifies the connection

	sid    string
	attach uint64 // the session's count of connections when this one took it; another count means that it was replaced
	gen    uint64 // the cluster's generation, which changes with a restore
	base   int64
	first  int64  // the number from which the session's events come from the journal
	next   uint64 // the position of the next event to look at
	lastS  int64  // the number of the last event that the client has, or was sent
	count  int64  // of a counted session: the number of the last event before next
	counts bool   // the session is counted
	replay bool   // the client has resumed, and is getting the events that it has missed
	upTo   uint64 // the position at which that replay ends
	view   int    // entries that were applied when it was resumed

	live    bool // this connection currently serves the session
	pumping bool // a call of pump is scheduled
	touched Time // the cluster isn't told of another heartbeat before this time
	missed  int  // heartbeats without an answer
	fifo    Time // when the last message arrives at the client
}

// serves reports whether a node may serve clients.
func (n *node) serves() (yes bool) {
	n.view(func(s *fsm.State, _ *fsm.Bot) { yes = s.IsUp(n.ref) })
	return yes && n.local() < n.freshUntil
}

// toClient delivers a message in order, if the connection lasts until then.
func (x *clientConn) toClient(fn func()) {
	s := x.c.s
	x.fifo = max(x.fifo, s.now+s.between(100*time.Microsecond, 3*time.Millisecond))
	s.push(event{at: x.fifo, fn: func() {
		if x.c.conn == x {
			fn()
		}
	}})
}

// askReconnect sends op 7, or ends the connection without a reason. Either way the client may resume the session.
func (x *clientConn) askReconnect() {
	x.live = false
	x.toClient(x.c.drop)
}

// invalid is op 9 false.
func (x *clientConn) invalid() {
	x.live = false
	x.toClient(x.c.invalidated)
}

// awaitLog calls then once the node has applied the log up to index, as a proposer waits for its own command. After
// tries attempts it asks the client to reconnect instead.
func (x *clientConn) awaitLog(index, tries int, then func()) {
	switch {
	case x.n.applied >= index:
		then()
	case tries == 0:
		x.askReconnect()
	default:
		x.n.s.on(x.n, 5*time.Millisecond, func() { x.awaitLog(index, tries-1, then) })
	}
}

// identify opens a session, and then sends the session's first events from the state as it is after the opening.
func (x *clientConn) identify() {
	n := x.n
	c := x.c
	c.s.sids++
	cs := fsm.ClientSession{
		SID: fmt.Sprintf("client-%d", c.s.sids), Key: clientKey, Shard: uint32(c.i),
		Shards: uint32(c.n), Intents: uint64(c.intents),
		Node: n.ref, Conn: x.number, Until: n.wall() + clientLife.Milliseconds(),
	}
	var early uint64
	var gaps uint64
	n.view(func(_ *fsm.State, b *fsm.Bot) {
		early = b.LastPos
		gaps = b.OpenMark()
	})
	index := n.applied
	open := &fsm.OpenClient{Bot: botName, Session: cs, Room: 4, Gaps: gaps}
	n.propose(open, n.generation(), func(r fsm.Result, unknown bool) {
		if unknown || r.Code != fsm.OK {
			x.askReconnect()
			return
		}
		x.sid = cs.SID
		x.attach = r.Version
		x.awaitLog(len(c.s.raft.log), 400, func() {
			if !c.s.knobs.EarlyView {
				n.view(func(_ *fsm.State, b *fsm.Bot) {
					early = b.LastPos
					index = n.applied
				})
			}
			x.beginsWith(early, func() { x.begin(early, index) })
		})
	})
}

// beginSize is how many events a session begins with here: READY, and one for all guilds.
const beginSize = 2

// beginsWith commits the position at which a counted session begins, and then calls then. The commit has to come before
// the client is sent anything.
func (x *clientConn) beginsWith(last uint64, then func()) {
	n := x.n
	var cs fsm.ClientSession
	n.view(func(_ *fsm.State, b *fsm.Bot) { cs, _ = b.ClientSession(x.sid) })
	if !cs.Counted() {
		then()
		return
	}
	cmd := &fsm.BeginClient{Bot: botName, SID: x.sid, Attach: x.attach, Number: beginSize, Pos: max(last, cs.First)}
	n.propose(cmd, n.generation(), func(r fsm.Result, unknown bool) {
		if unknown || r.Code != fsm.OK {
			x.askReconnect()
			return
		}
		x.awaitLog(len(x.c.s.raft.log), 400, then)
	})
}

// begin sends READY and the guilds. They come from a view of the state whose last journal position was last.
func (x *clientConn) begin(last uint64, index int) {
	ok := false
	x.n.view(func(s *fsm.State, b *fsm.Bot) {
		var cs fsm.ClientSession
		if cs, ok = b.ClientSession(x.sid); ok {
			x.take(&cs, s.Generation)
		}
	})
	if !ok {
		x.askReconnect()
		return
	}
	c := x.c
	o := c.s.oracle
	sid := x.sid
	gen := x.gen
	at := o.committed(index)
	x.next = last + 1
	x.lastS = int64(last) - x.base
	x.live = true
	if x.counts {
		x.lastS = beginSize
		x.count = beginSize
	}
	s := x.lastS
	c.s.tracef("%s begins %s at %s after position %d", c, sid, x.n.ref, last)
	x.toClient(func() { c.begun(sid, 1, gen, at) })
	x.toClient(func() { c.begun(sid, s, gen, at) })
	c.beats(x)
	x.pump()
}

func (x *clientConn) take(cs *fsm.ClientSession, gen uint64) {
	x.gen = gen
	x.base = cs.Base
	x.first = int64(cs.First) - cs.Base
	x.counts = cs.Counted()
}

// resume attaches a session to this connection.
func (x *clientConn) resume(sid string, seq int64, tries int) {
	n := x.n
	cmd := &fsm.AttachClient{
		Bot: botName, SID: sid, Conn: x.number, Node: n.ref, Until: n.wall() + clientLife.Milliseconds(),
	}
	n.view(func(_ *fsm.State, b *fsm.Bot) {
		if cs, ok := b.ClientSession(sid); ok {
			cmd.Attach = cs.Attach
		}
	})
	n.propose(cmd, n.generation(), func(r fsm.Result, unknown bool) {
		switch {
		case !unknown && r.Code == fsm.Old:
			x.invalid()
		case !unknown && r.Code == fsm.Conflict && tries < 5:
			n.s.on(n, 5*time.Millisecond, func() { x.resume(sid, seq, tries+1) })
		case unknown || r.Code != fsm.OK:
			x.askReconnect()
		default:
			x.sid = sid
			x.attach = r.Version
			x.awaitLog(len(n.s.raft.log), 400, func() { x.resumed(seq) })
		}
	})
}

// resumed continues the session after the sequence number seq, unless some of the later events are no longer stored.
func (x *clientConn) resumed(seq int64) {
	result := fsm.ResumeLost
	x.n.view(func(s *fsm.State, b *fsm.Bot) {
		cs, ok := b.ClientSession(x.sid)
		if !ok {
			return
		}
		x.take(&cs, s.Generation)
		x.replay = true
		x.upTo = b.LastPos
		x.lastS = seq
		if x.counts {
			result = x.resumedCounted(b, &cs)
			return
		}
		if x.n.s.knobs.Unconfirmed {
			cs.Seq = 0
		}
		x.next, result = b.ResumeClient(&cs, seq)
		if result == fsm.ResumeLost && x.n.s.knobs.NoFloor && seq >= x.first {
			x.next = uint64(x.base+seq) + 1
			result = fsm.ResumeOK
		}
	})
	if result != fsm.ResumeOK {
		x.invalid()
		return
	}
	x.view = x.n.applied
	x.live = true
	x.c.s.stats.Resumed++
	x.c.beats(x)
	x.pump()
}

// resumedCounted finds the position of the number that the client has.
func (x *clientConn) resumedCounted(b *fsm.Bot, cs *fsm.ClientSession) fsm.ResumeResult {
	at, result := b.ResumeCounted(cs, x.lastS)
	lost := false
	if !x.n.s.knobs.Unconfirmed {
		at, lost = b.StepBack(at, x.lastS, int(b.LastPos), x.passes)
	}
	x.next = at.Pos + 1
	x.count = at.Number
	if lost {
		result = fsm.ResumeLost
	}
	if result == fsm.ResumeLost && x.lastS >= x.first && x.n.s.knobs.NoFloor {
		result = fsm.ResumeOK
	}
	return result
}

// pumpClients sends a node's clients what has come.
func (n *node) pumpClients() {
	for _, c := range n.s.clients {
		if x := c.conn; x != nil && x.n == n && x.life == n.life && !x.pumping {
			x.pump()
		}
	}
}

// clientPage is how many events a client is sent at a time.
const clientPage = 4

// pump sends a page of what the client has still to get.
func (x *clientConn) pump() {
	x.pumping = false
	if x.c.conn != x || !x.live {
		return
	}
	more := false
	x.n.view(func(s *fsm.State, b *fsm.Bot) {
		cs, ok := b.ClientSession(x.sid)
		switch {
		case s.Generation != x.gen || !ok:
			x.invalid()
			return
		case cs.Attach != x.attach:
			x.askReconnect()
			return
		}
		if x.replay && x.next > x.upTo {
			x.replay = false
			if !x.counts {
				x.lastS = max(x.lastS, int64(x.next-1)-x.base)
			}
			last := x.lastS
			index := x.view
			gen := x.gen
			x.toClient(func() { x.c.hasResumed(last, index, gen) })
		}
		if !b.HasFrom(x.next) && !x.n.s.knobs.NoFloor {
			x.invalid()
			return
		}
		sent := 0
		for e := range b.RetainedFrom(x.next) {
			pastReplay := x.replay && e.Pos > x.upTo
			more = sent == clientPage || pastReplay
			if more {
				break
			}
			x.next = e.Pos + 1
			sent++
			x.send(e)
		}
		if x.replay && x.next > x.upTo {
			more = true // the replay is complete, and the next call ends it
		}
	})
	if more && x.live {
		x.pumping = true
		x.n.s.on(x.n, x.n.s.between(100*time.Microsecond, x.n.s.slowness()), x.pump)
	}
}

// slowness is how long a client takes for a page, at most.
func (s *Sim) slowness() Time {
	if s.faults {
		return s.knobs.Slow
	}
	return 2 * time.Millisecond
}

// passes reports whether the session gets an event.
func (x *clientConn) passes(e *fsm.Entry) bool {
	c := x.c
	return e.Type != discord.EventReady && e.Type != discord.EventResumed &&
		e.Type != fsm.EventTick && e.Type != fsm.EventTimer && e.Type != fsm.EventRepair &&
		discord.ShardOf(e.Guild, c.n) == c.i && c.intents.Brings(e.Type, e.Guild != 0)
}

// send sends an event if the session gets it and its client hasn't had it.
func (x *clientConn) send(e *fsm.Entry) {
	c := x.c
	if !x.passes(e) {
		return
	}
	s := int64(e.Pos) - x.base
	if x.counts {
		x.count++
		s = x.count
		if s <= x.lastS {
			return
		}
	}
	x.lastS = s
	counts := x.counts
	x.toClient(func() {
		if counts && s != c.seq+1 {
			c.s.fail("I10", "%s is sent number %d after %d", c, s, c.seq)
		}
		c.got(e, s)
	})
}

// heartbeat answers a heartbeat, and tells the cluster of it now and then.
func (x *clientConn) heartbeat(seq int64) {
	n := x.n
	c := x.c
	if c.conn != x || !x.live {
		return
	}
	if !n.serves() {
		x.askReconnect()
		return
	}
	x.toClient(func() { x.missed = 0 })
	if n.s.now < x.touched {
		return
	}
	x.touched = n.s.now + 500*time.Millisecond
	t := &fsm.TouchClient{Bot: botName, SID: x.sid, Attach: x.attach, Until: n.wall() + clientLife.Milliseconds()}
	switch {
	case x.counts:
		t.Seq = x.count
		t.Through = int64(x.next - 1)
	case seq > 0 && seq <= x.lastS && !x.replay:
		t.Seq = seq
		if seq == x.lastS && seq >= x.first {
			t.Through = int64(x.next-1) - x.base
		}
	}
	n.propose(t, x.gen, func(fsm.Result, bool) {})
}
