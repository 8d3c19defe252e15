package protocol

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// outage has every shard ask for permits for a while, and answers none of its IDENTIFYs. It
// returns when permits were given, and for which shards.
func (b *leaderBench) outage(shards uint32, last time.Duration) (at []Time, to []uint32) {
	b.t.Helper()
	for end := b.now + last; b.now < end; {
		for k := range shards {
			b.ask(k, uint64(b.now))
		}
		out := b.settle()
		b.budget(out, 1000)
		for _, p := range proposals[*fsm.Permit](out) {
			at, to = append(at, b.now), append(to, p.Shard.Index)
			b.apply(&fsm.ReleasePermit{Bot: testBot, Shard: p.Shard, Epoch: p.Epoch, Key: p.Key, Ask: p.Ask})
		}
		b.pass(200 * time.Millisecond)
	}
	return at, to
}

// TestLeaderSavesSessionStarts: in an outage of hours all shards together leave most of the
// day's thousand starts, and once one of them has a session nobody waits any more.
func TestLeaderSavesSessionStarts(t *testing.T) {
	for _, shards := range []uint32{1, 12} {
		b := newLeaderBench(t, shards, "a")
		b.settle()
		at, to := b.outage(shards, 2*time.Hour)
		first := map[uint32]bool{}
		for _, k := range to[:shards] {
			first[k] = true
		}
		if len(first) != int(shards) || at[shards-1]-at[0] > time.Duration(shards)*6*time.Second {
			t.Errorf("%d shards: the first starts went to %v, until %v", shards, to[:shards], at[shards-1]-at[0])
		}
		if n := len(at) - int(shards); n < 20 || n > 34 { // one in five minutes, and some before
			t.Errorf("%d shards: %d more starts in two hours", shards, n)
		}
		last := len(at) - 1
		if apart := at[last] - at[last-1]; apart < 4*time.Minute || apart > 6*time.Minute {
			t.Errorf("%d shards: in the end %v apart", shards, apart)
		}
		if wait := b.l.NextStart(at[last], testBot, b.shard(0).Key, b.shard(0).Epoch); wait != b.l.Timing.Pause {
			t.Errorf("%d shards: the next try is said to be in %v", shards, wait)
		}
		if shards == 1 {
			continue
		}
		b.apply(&fsm.Ready{Bot: testBot, Shard: b.shard(0).Key, Epoch: b.shard(0).Epoch, SID: "s", S: 1, Raw: []byte(`{}`)})
		at, _ = b.outage(shards, 11*time.Second)
		if len(at) < 2 {
			t.Errorf("%d starts in the seconds after a session has begun", len(at))
		}
	}
}

// TestLeaderLetsAnOperatorTryAtOnce: another epoch is another chance.
func TestLeaderLetsAnOperatorTryAtOnce(t *testing.T) {
	b := newLeaderBench(t, 1, "a")
	b.settle()
	b.outage(1, time.Hour)
	sh := b.shard(0)
	b.apply(&fsm.Grant{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, To: sh.Owner, From: sh.Owner})
	if at, _ := b.outage(1, 6*time.Second); len(at) != 1 {
		t.Errorf("%d starts", len(at))
	}
}

// TestLeaderSavesStartsOfBriefSessions: sessions that live for seconds leave most of the day's
// starts, too, and a shard that has lost a good one doesn't wait for those. Once they last, all is as before.
func TestLeaderSavesStartsOfBriefSessions(t *testing.T) {
	for _, shards := range []uint32{1, 12} {
		b := newLeaderBench(t, shards+1, "a")
		b.settle()
		b.begin(shards, "good")
		sessions, starts := 0, 0
		brief := func(last time.Duration) {
			for end := b.now + last; b.now < end; {
				_, to := b.outage(shards, time.Second)
				for _, k := range to {
					starts++
					sessions++
					b.begin(k, fmt.Sprint("s", sessions))
					b.settle()
					b.pass(5 * time.Second)
					b.lose(k)
				}
			}
		}
		brief(2 * time.Hour)
		if most := 3*int(shards) + 34; starts < 20 || starts > most {
			t.Errorf("%d shards: %d starts in two hours, want at most %d", shards, starts, most)
		}
		b.lose(shards)
		b.ask(shards, uint64(b.now))
		if p := proposals[*fsm.Permit](b.settle()); len(p) != 1 || p[0].Shard.Index != shards {
			t.Errorf("%d shards: a shard that has lost a good session waits: %+v", shards, p)
		}
		b.pass(b.l.Timing.Pause)
		b.begin(0, "lasts")
		b.settle()
		b.pass(b.l.Timing.Pause)
		b.settle()
		if p := b.l.backoff(testBot); p.failures != 0 || p.retryAt != 0 {
			t.Errorf("%d shards: after a session that lasts: %d in vain", shards, p.failures)
		}
	}
}

// lose ends a shard's session.
func (b *leaderBench) lose(k uint32) {
	b.t.Helper()
	sh := b.shard(k)
	b.apply(&fsm.Lost{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, SID: sh.SID})
}
