package protocol

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// identifyingBench is an owner that has written the IDENTIFY of a successor.
func identifyingBench(t *testing.T) *ownerBench {
	t.Helper()
	b := newOwnerBench(t)
	b.live()
	b.want(b.read(11), "Events(10..11)")
	b.apply(func(v *View) { v.C = 11 })
	b.want(b.apply(func(v *View) { v.Successor = ownerShard }), "Dial()")
	b.want(b.step(Connected{Conn: b.next()}), "AskPermit")
	b.want(b.apply(func(v *View) {
		v.HasPermit, v.Permit = true, fsm.PermitHolder{Shard: ownerShard, Epoch: 5, Ask: b.o.askSeq}
	}), "Identify")
	return b
}

// successorBench is an owner whose session is to have a successor, at its READY.
func successorBench(t *testing.T) *ownerBench {
	t.Helper()
	b := identifyingBench(t)
	b.want(b.step(ReadyRead{Conn: b.next(), SID: "new", URL: "wss://new", S: 1, Raw: []byte(`{"guilds":[{"id":"7"}]}`)}), "ReleasePermit")
	b.apply(func(v *View) { v.HasPermit = false })
	b.greet(2, `{"id":"7","members":[]}`)
	return b
}

func (b *ownerBench) next() uint64 { return b.o.next.id }

func (b *ownerBench) greet(s int64, raw string) {
	b.t.Helper()
	b.want(b.step(EventRead{Conn: b.next(), Event: fsm.Event{S: s, Type: discord.EventGuildCreate, Guild: 7, Raw: []byte(raw)}}), "")
}

// say has a session bring message n of guild 7 under a number.
func (b *ownerBench) say(conn uint64, s int64, n int) string {
	return b.step(EventRead{Conn: conn, Event: fsm.Event{S: s, Type: discord.EventMessageCreate, Guild: 7, Raw: fmt.Appendf(nil, `{"id":"%d"}`, n)}})
}

// commit answers the batch at hand.
func (b *ownerBench) commit(c int64) string {
	b.view.C = c
	return b.answer(fsm.Result{C: c}) + b.apply(nil)
}

// pass lets time go by, in which both connections answer.
func (b *ownerBench) pass(d Time) (did string) {
	for end := b.now + d; b.now < end; {
		b.now += 250 * time.Millisecond
		did += b.step(Tick{})
		did += b.step(CaughtUp{Conn: b.next()}) + b.step(CaughtUp{Conn: b.conn()})
	}
	return did
}

// TestSuccessorTakesOver: two messages are the old session's alone by then, one is the new one's
// alone; what comes twice isn't proposed as two.
func TestSuccessorTakesOver(t *testing.T) {
	b := successorBench(t)
	b.o.next.compareAt = b.now + time.Hour // or it would be over before anything happens
	b.pass(9 * time.Second)
	b.want(b.say(b.conn(), 12, 1), "Events(11..12)")
	b.want(b.say(b.conn(), 13, 2), "")
	b.want(b.commit(12), "Events(12..13)")
	b.want(b.say(b.next(), 3, 1), "")
	b.commit(13)
	b.o.next.compareAt = 0
	b.step(Tick{})
	p, ok := b.last().Cmd.(*fsm.Succeed)
	if !ok || p.SID != "new" || p.After != 1 || p.C != 13 || p.S != 3 || p.Unsure || len(p.Owed) != 1 {
		t.Fatalf("%T %+v", b.last().Cmd, p)
	}
	old, next := b.conn(), b.next()
	b.want(b.say(old, 14, 3), "") // the old session goes on, and proposes nothing
	b.want(b.say(next, 4, 2), "") // owed: the state will know it
	b.want(b.say(next, 5, 3), "")
	b.want(b.answer(fsm.Result{C: 3}), "")
	b.want(b.apply(func(v *View) {
		v.SID, v.URL, v.C, v.Sessions, v.Successor, v.Owes = "new", "wss://new", 3, 2, fsm.ShardKey{}, 1
	}), "Drop Inherit Events(3..5)")
	for _, a := range b.seen {
		if d, ok := a.(Drop); ok && (d.Conn != old || !d.End) {
			t.Errorf("%+v", d)
		}
	}
	if b.conn() != next || b.o.Phase() != Live {
		t.Errorf("connection %d, %v", b.conn(), b.o.Phase())
	}
}

// TestAppliedSucceedIsNotRepeated: the new session loses its connection, and the next successor is announced before
// the owner has applied Succeed. So it never sees that none is wanted.
func TestAppliedSucceedIsNotRepeated(t *testing.T) {
	b := successorBench(t)
	b.pass(12 * time.Second)
	if _, ok := b.last().Cmd.(*fsm.Succeed); !ok {
		t.Fatalf("%T", b.last().Cmd)
	}
	b.answer(fsm.Result{C: 2})
	b.step(Closed{Conn: b.next()})
	b.apply(func(v *View) { v.SID, v.URL, v.C, v.Sessions = "new", "wss://new", 2, 2 })
	if f := b.o.inflight; f != nil {
		t.Errorf("no event is proposed while %T is in flight", f.cmd)
	}
}

// TestSuccessorWaitsForWhatWasBefore: an event that was read when the new session began, and isn't
// committed, is the old session's alone.
func TestSuccessorWaitsForWhatWasBefore(t *testing.T) {
	b := successorBench(t)
	b.o.next.oldSeqAtStart = 13
	b.want(b.say(b.conn(), 12, 1), "Events(11..12)")
	b.want(b.say(b.conn(), 13, 2), "")
	b.pass(2 * time.Minute) // by now the new session would do
	b.want(b.commit(12), "Events(12..13)")
	b.commit(13)
	b.pass(12 * time.Second)
	if c, ok := b.last().Cmd.(*fsm.Succeed); !ok || c.C != 13 {
		t.Fatalf("%T", b.last().Cmd)
	}
}

// TestSuccessorWaitsForItsGuilds: a session gets no events of a guild that it hasn't got yet, so it doesn't take over
// while Discord pauses between guilds. Only a guild that stays silent in both sessions counts as unavailable.
func TestSuccessorWaitsForItsGuilds(t *testing.T) {
	for what, x := range map[string]struct {
		intents       discord.Intents
		speaks, comes bool // guild 7: in the old session after 14 s, and in the new one then
		before, by    Time // it takes over between these
	}{
		"the guild is unavailable": {discord.IntentsDefault, false, false, 14 * time.Second, 17 * time.Second},
		"the guild comes late":     {discord.IntentsDefault, false, true, 18 * time.Second, 21 * time.Second},
		"the guild has events":     {discord.IntentsDefault, true, false, 28 * time.Second, 31 * time.Second},
		"no guilds are asked for":  {discord.IntentGuildMessages, false, false, 4 * time.Second, 7 * time.Second},
	} {
		t.Run(what, func(t *testing.T) {
			b := identifyingBench(t)
			b.o.next.intents, b.o.next.oldIntents = uint64(x.intents), uint64(x.intents)
			began := b.now
			b.step(ReadyRead{Conn: b.next(), SID: "new", S: 1, Raw: []byte(`{"guilds":[{"id":"7"}]}`)})
			b.apply(func(v *View) { v.HasPermit = false })
			for !b.o.next.proposed && b.now < began+time.Minute {
				if b.now-began == 14*time.Second && x.comes {
					b.greet(2, `{"id":"7","members":[]}`)
				}
				if b.now-began == 14*time.Second && x.speaks {
					b.say(b.conn(), 12, 1)
					b.commit(12)
				}
				b.pass(time.Second)
			}
			c, ok := b.last().Cmd.(*fsm.Succeed)
			if took := b.now - began; !ok || c.Unsure || took <= x.before || took > x.by {
				t.Errorf("%T after %v", b.last().Cmd, took)
			}
		})
	}
}

// TestSuccessorIsLeft at any moment before it has taken over: its session ends, the shard's goes on.
func TestSuccessorIsLeft(t *testing.T) {
	b := successorBench(t)
	next := b.next()
	b.want(b.apply(func(v *View) { v.Successor = fsm.ShardKey{} }), "Drop")
	if d, _ := b.seen[len(b.seen)-1].(Drop); d.Conn != next || !d.End || b.o.Phase() != Live {
		t.Errorf("%+v, %v", d, b.o.Phase())
	}
	b.want(b.read(12), "Events(11..12)")
}

// TestSuccessorIsLeftBeforeItsAnswer: its IDENTIFY may be on its way still, so the permit isn't
// given back: the next one of the key would come too soon.
func TestSuccessorIsLeftBeforeItsAnswer(t *testing.T) {
	t.Run("called off", func(t *testing.T) {
		b := identifyingBench(t)
		b.want(b.apply(func(v *View) { v.Successor = fsm.ShardKey{} }), "Drop")
		b.want(b.step(Tick{}), "")
	})
	t.Run("op 7", func(t *testing.T) {
		b := identifyingBench(t)
		b.want(b.step(ReconnectAsked{Conn: b.next()}), "Drop")
		b.want(b.step(Tick{}), "")
	})
}

// TestSuccessorInDoubtIsNotEnded: once it was proposed its session may be the shard's.
func TestSuccessorInDoubtIsNotEnded(t *testing.T) {
	b := successorBench(t)
	b.pass(12 * time.Second)
	if _, ok := b.last().Cmd.(*fsm.Succeed); !ok {
		t.Fatalf("%T", b.last().Cmd)
	}
	b.apply(func(v *View) { v.Epoch, v.Owner = 6, nodeB })
	for _, a := range b.seen {
		if d, ok := a.(Drop); ok && d.End {
			t.Errorf("%+v", d)
		}
	}
}

// TestSuccessorOfALostSession: one that was there for long enough goes on without a gap, another
// one is no use.
func TestSuccessorOfALostSession(t *testing.T) {
	for wait, goesOn := range map[Time]bool{time.Second: false, 8 * time.Second: true} {
		b := successorBench(t)
		b.pass(wait)
		b.step(Invalidated{Conn: b.conn()})
		b.want(b.say(b.next(), 3, 1), "")
		b.pass(20 * time.Second)
		_, took := b.last().Cmd.(*fsm.Succeed)
		if _, lost := b.last().Cmd.(*fsm.Lost); took != goesOn || lost == goesOn {
			t.Errorf("after %v: %T", wait, b.last().Cmd)
		}
	}
}

// TestSuccessorWaitsLonger after each failure, since each costs a session start, and for another
// configuration or announcement where Discord has refused it.
func TestSuccessorWaitsLonger(t *testing.T) {
	b := successorBench(t)
	b.want(b.step(Closed{Conn: b.next(), Verdict: discord.VerdictResume}), "")
	b.want(b.pass(9*time.Second), "")
	b.want(b.pass(2*time.Second), "Dial()")
	for _, change := range []func(*View){func(v *View) { v.ConfigRev++ }, func(v *View) { v.Announced++ }} {
		b.want(b.step(Closed{Conn: b.next(), Verdict: discord.VerdictFatal}), "")
		b.want(b.pass(refusedWait-time.Minute), "")
		b.want(b.apply(change), "Dial()")
	}
	if b.o.Phase() != Live {
		t.Error(b.o.Phase())
	}
}

// TestWhatIsOwedIsSettled once the new session should have brought it.
func TestWhatIsOwedIsSettled(t *testing.T) {
	b := newOwnerBench(t)
	b.live()
	b.want(b.read(11), "Events(10..11)")
	b.apply(func(v *View) { v.C, v.Owes = 11, 1 })
	b.want(b.pass(9*time.Second), "")
	b.now += 2 * time.Second
	b.want(b.step(Tick{}), "CatchUp")
	b.now += time.Minute
	b.want(b.step(Tick{}), "") // what is owed may be unread, however late it is
	b.want(b.read(12), "Events(11..12)")
	b.want(b.step(CaughtUp{Conn: b.conn()}), "")
	b.want(b.commit(12), "Settle")
	b.want(b.answer(fsm.Result{C: 12}), "")
	b.want(b.apply(func(v *View) { v.Owes = 0 }), "")
	b.want(b.pass(5*time.Second), "")
}

// TestSuccessorComparesEntitlements: both sessions of shard 0 bring those of any guild, and they count once.
func TestSuccessorComparesEntitlements(t *testing.T) {
	b := successorBench(t)
	b.o.next.compareAt = b.now + time.Hour
	b.pass(9 * time.Second)
	e := fsm.Event{S: 12, Type: discord.EventEntitlementCreate, Guild: 1 << 22, Raw: []byte(`{"id":"5"}`)}
	b.o.next.to = fsm.ShardKey{Layout: 2 * ownerShard.Layout} // the guild isn't the new shard's
	b.o.next.recordOld(b.now, fsm.ShardKey{Layout: ownerShard.Layout}, &e)
	b.o.next.overlap.Committed(12)
	e.S = 3
	b.o.next.recordNew(b.now, &bufEvent{Event: e})
	if cut := b.o.next.overlap.Cut(b.now); cut.From != 3 {
		t.Errorf("the new session brings it once more: %+v", cut)
	}
}

func TestSuccessorWaitsAsItsRefusalAsks(t *testing.T) {
	b := newOwnerBench(t)
	b.live()
	b.read(11)
	b.apply(func(v *View) { v.C = 11 })
	b.want(b.apply(func(v *View) { v.Successor = ownerShard }), "Dial()")
	b.step(Closed{Conn: b.next(), Verdict: discord.VerdictResume, Refused: true, RetryAfter: time.Minute})
	b.now += time.Minute - time.Second
	b.want(b.step(Tick{}), "")
	b.now += time.Second
	b.want(b.step(Tick{}), "Dial()")
}
