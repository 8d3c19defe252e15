package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// observe has the bench's history note the state, as on a follower.
func (b *leaderBench) observe() {
	b.m.View(func(_ uint64, s *fsm.State) { b.l.Permits.Observe(b.now, s) })
}

// givePermit commits an earlier leader's permit for shard 0.
func (b *leaderBench) givePermit() {
	sh := b.shard(0)
	b.apply(&fsm.Budget{Bot: testBot, Budget: fsm.IdentifyBudget{Remaining: 100, MaxConcurrency: 1}})
	b.apply(&fsm.Permit{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, Ask: 1})
	b.observe()
}

func (b *leaderBench) returnPermit() {
	sh := b.shard(0)
	b.apply(&fsm.ReleasePermit{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, Ask: 1})
	b.observe()
}

func (b *leaderBench) restore() {
	b.apply(&fsm.Renew{Generation: 2})
	b.apply(&fsm.Up{Node: b.nodes[0], Weight: 1})
	b.observe()
}

// waitUnderNewLeaders returns how long shard 1 waits for a permit while every step has a new term.
func (b *leaderBench) waitUnderNewLeaders() time.Duration {
	b.t.Helper()
	began := b.now
	for n := uint64(1); b.now < began+time.Minute; n++ {
		history := b.l.Permits
		b.l = NewLeader(b.l.Timing, b.now)
		b.l.Permits = history
		b.settle()
		b.ask(1, n)
		b.budget(b.settle(), 100)
		if len(proposals[*fsm.Permit](b.settle())) > 0 {
			return b.now - began
		}
		b.pass(200 * time.Millisecond)
	}
	b.t.Fatal("no permit")
	return 0
}

func TestNewLeaderContinuesTheWait(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*leaderBench)
		want   time.Duration
	}{
		"the key was never used": {func(*leaderBench) {}, 0},
		"the permit was returned long ago": {func(b *leaderBench) {
			b.givePermit()
			b.returnPermit()
			b.pass(time.Minute)
		}, 0},
		"the permit was held for 3 s, and returned 2 s ago": {func(b *leaderBench) {
			b.givePermit()
			b.pass(3 * time.Second)
			b.returnPermit()
			b.pass(2 * time.Second)
		}, 3 * time.Second},
		"the permit was given 4 s ago, and is never returned": {func(b *leaderBench) {
			b.givePermit()
			b.pass(4 * time.Second)
		}, 8 * time.Second},
		"a restore was 3 s ago": {func(b *leaderBench) {
			b.restore()
			b.pass(3 * time.Second)
		}, 4 * time.Second},
		"a restore was long ago": {func(b *leaderBench) {
			b.restore()
			b.pass(time.Minute)
		}, 0},
		"a snapshot of the same generation has just replaced the state": {func(b *leaderBench) {
			b.restore()
			b.pass(time.Minute)
			b.l.Permits.Forget()
		}, 7 * time.Second},
		"the process has just started, and a leader has forgotten the permit": {func(b *leaderBench) {
			b.givePermit()
			b.returnPermit()
			history := new(PermitHistory)
			b.m.View(func(_ uint64, s *fsm.State) { history.Observe(b.now, s) }) // as from its snapshot
			sh := b.shard(0)
			b.apply(&fsm.ForgetPermit{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, Ask: 1})
			b.l.Permits = history
		}, 0},
		"the process has just started, and a leader has forgotten a permit since the restore": {func(b *leaderBench) {
			b.givePermit()
			sh := b.shard(0)
			b.restore()
			b.apply(&fsm.ForgetPermit{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, Ask: 1})
			b.l.Permits = new(PermitHistory)
		}, 0},
		"a restore of a state with a forgotten permit": {func(b *leaderBench) {
			b.givePermit()
			b.returnPermit()
			sh := b.shard(0)
			b.apply(&fsm.ForgetPermit{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, Ask: 1})
			b.restore()
		}, 7 * time.Second},
		"the process has just started": {func(b *leaderBench) {
			b.givePermit()
			b.returnPermit()
			b.pass(time.Minute)
			b.l.Permits = new(PermitHistory)
		}, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			b := newLeaderBench(t, 2, "a")
			b.apply(&fsm.Rules{N: fsm.KnownRules})
			b.settle()
			tt.before(b)
			if got := b.waitUnderNewLeaders(); got != tt.want {
				t.Errorf("a permit after %v, want %v", got, tt.want)
			}
		})
	}
}

func TestLeaderForgetsAPermitThatDelaysNothing(t *testing.T) {
	b := newLeaderBench(t, 2, "a")
	b.apply(&fsm.Rules{N: fsm.KnownRules})
	b.settle()
	b.givePermit()
	b.returnPermit()
	b.session(0)
	forgets := func() bool { return len(proposals[*fsm.ForgetPermit](b.settle())) > 0 }
	b.pass(4800 * time.Millisecond)
	b.session(1)
	if forgets() {
		t.Fatal("forgotten before the next IDENTIFY may be sent")
	}
	b.lose(1)
	b.pass(time.Second)
	if forgets() {
		t.Fatal("forgotten while a shard lacks a session")
	}
	b.begin(1, "second")
	if !forgets() {
		t.Fatal("not forgotten")
	}
}
