package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// TestShardsOfABotThatNeverConnected can be corrected, back and forth, and no longer once Discord
// has begun a session.
func TestShardsOfABotThatNeverConnected(t *testing.T) {
	b := newBench(t)
	b.must(&Init{ClusterID: "c"}, &Up{Node: joe}, &Configure{Bot: testBot, Config: []byte(`{"shards":"2"}`)}, &Layout{Bot: testBot, Total: 2, To: 1})
	first := ShardKey{Layout: 2}
	b.must(&Grant{Bot: testBot, Shard: first, To: joe})
	set := func(shards string) Result {
		return b.do(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: fmt.Appendf(nil, `{"shards":%q}`, shards)})[0]
	}
	if r := set("3"); r.Code != Refused {
		t.Fatalf("before all nodes know the rules: %+v", r)
	}
	b.must(&Rules{N: rulesOtherShards})
	for i, total := range []uint32{3, 2, 3} {
		epoch := b.shard(first).Epoch
		if r := set(fmt.Sprint(total)); r.Code != OK || b.bot().Layout != 0 || len(b.bot().Shards()) != 0 {
			t.Fatalf("%d: %+v, layout %d", i, r, b.bot().Layout)
		}
		if r := b.do(&Layout{Bot: testBot, Total: 5 - total, To: 4 - total})[0]; r.Code != Refused {
			t.Errorf("%d: a late repeat brings the old number back: %+v", i, r)
		}
		b.must(&Layout{Bot: testBot, Total: total, To: total - 1})
		if shards := b.bot().Shards(); len(shards) != int(total) || shards[0].Parked || !shards[0].Owner.None() {
			t.Errorf("%d: %+v", i, shards)
		}
		if now := b.shard(first).Epoch; now < epoch || total == 3 && now == epoch {
			t.Errorf("%d: an old owner's epoch %d is in force, after %d", i, now, epoch)
		}
	}
	if r := set("auto"); r.Code != OK || b.bot().Layout != 0 {
		t.Errorf("auto: %+v, layout %d", r, b.bot().Layout)
	}
	b.must(&Layout{Bot: testBot, Total: 1})
	one := ShardKey{Layout: 1}
	b.must(&Grant{Bot: testBot, Shard: one, To: joe}, &Ready{Bot: testBot, Shard: one, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{}`)})
	was := b.state.Digest()
	if r := set("2"); r.Code != Refused || !strings.Contains(r.Msg, "botnode reshard") || b.state.Digest() != was {
		t.Errorf("after a session: %+v", r)
	}
}

// TestShardsOfABotWithoutASession can be corrected though it has had sessions: those of a restored
// state, say. What was missed is on record, and an old session never comes back.
func TestShardsOfABotWithoutASession(t *testing.T) {
	b := newBench(t)
	b.must(
		&Init{ClusterID: "c"}, &Rules{N: rulesOtherShards}, &Up{Node: joe}, &Configure{Bot: testBot, Config: []byte(`{"shards":"2"}`)},
		&Layout{Bot: testBot, Total: 2, To: 1},
	)
	ready := func(k ShardKey, sid string) {
		t.Helper()
		b.must(&Grant{Bot: testBot, Shard: k, Epoch: b.shard(k).Epoch, To: joe})
		b.must(&Ready{Bot: testBot, Shard: k, Epoch: b.shard(k).Epoch, SID: sid, S: 1, After: b.shard(k).Sessions, Raw: []byte(`{}`)})
	}
	set := func(shards string) Result {
		return b.do(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: fmt.Appendf(nil, `{"shards":%q}`, shards)})[0]
	}
	ready(shard0, "s0")
	ready(shard1, "s1")
	b.must(&Lost{Bot: testBot, Shard: shard1, Epoch: 1, SID: "s1"})
	if r := set("4"); r.Code != Refused {
		t.Errorf("while a shard has a session: %+v", r)
	}
	b.must(&Disconnect{Bot: testBot, Shard: shard0, Epoch: 1})
	b.must(&Disconnect{Bot: testBot, Shard: shard1, Epoch: 1})
	if r := set("4"); r.Code != Refused {
		t.Errorf("while the whole bot may run elsewhere: %+v", r)
	}
	b.must(&Connect{Bot: testBot, Shard: shard1, Epoch: 2})
	if r := set("4"); r.Code != OK || b.bot().Layout != 0 || b.shard(shard0).SID != "" {
		t.Fatalf("%+v, layout %d, %+v", r, b.bot().Layout, b.shard(shard0))
	}
	b.must(&Layout{Bot: testBot, Total: 4, To: 3})
	ready(ShardKey{Layout: 4, Index: 3}, "n3")
	if gaps := b.bot().Gaps; len(gaps) != 1 || gaps[0].Kind != "session" || len(b.bot().Shards()) != 4 {
		t.Errorf("gaps %+v, shards %+v", gaps, b.bot().Shards())
	}
}

// TestShardsOfABotGrowAgain: a part of the shards, then all of them, leaves none without an owner
// for ever, and what an operator has disconnected stays so.
func TestShardsOfABotGrowAgain(t *testing.T) {
	b := newBench(t)
	b.must(&Init{ClusterID: "c"}, &Rules{N: rulesOtherShards}, &Up{Node: joe}, &Configure{Bot: testBot, Config: []byte(`{"shards":"8"}`)})
	layout := &Layout{Bot: testBot, Total: 8, To: 7}
	b.must(layout)
	set := func(shards string) {
		t.Helper()
		b.must(&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: fmt.Appendf(nil, `{"shards":%q}`, shards)})
	}
	set("0-3/8")
	b.must(&Layout{Bot: testBot, Total: 8, To: 3})
	set("8")
	b.must(layout)
	for _, sh := range b.bot().Shards() {
		if sh.Parked {
			t.Errorf("shard %d is parked", sh.Key.Index)
		}
	}
	last := ShardKey{Layout: 8, Index: 7}
	b.must(&Disconnect{Bot: testBot, Shard: last, Epoch: b.shard(last).Epoch})
	set("0-7/8")
	if b.bot().Layout != 8 || !b.shard(last).Parked {
		t.Error("the same shards under another name: the disconnected one is to be connected")
	}
}

// TestRetriedLetterOfAnOldShardNumber runs where the bot has shards now.
func TestRetriedLetterOfAnOldShardNumber(t *testing.T) {
	b := newBench(t)
	b.must(
		&Init{ClusterID: "c"}, &Rules{N: rulesOtherShards}, &Up{Node: joe},
		&Configure{Bot: testBot, Config: []byte(`{"shards":"2","max_attempts":1}`)}, &Layout{Bot: testBot, Total: 2, To: 1},
		&Grant{Bot: testBot, Shard: ShardKey{Layout: 2}, To: joe},
		&Tick{Bot: testBot, Name: "daily", Due: 1, Quiet: true}, &Tick{Bot: testBot, Name: "daily", Due: 2},
	)
	e := b.pending()[0]
	retry := &ResolveDeadLetter{Bot: testBot, Pos: e.Pos, Retry: true}
	b.must(
		&Fail{Bot: testBot, Shard: e.Shard, Pos: e.Pos, Runner: joe, Failed: []HandlerError{{Handler: "daily"}}},
		&Configure{Bot: testBot, Rev: b.bot().ConfigRev, Config: []byte(`{"shards":"3","max_attempts":1}`)},
	)
	if r := b.do(retry)[0]; r.Code != Refused || b.bot().DeadCount() != 1 {
		t.Errorf("without a shard: %+v, %d dead letters", r, b.bot().DeadCount())
	}
	first := ShardKey{Layout: 3}
	b.must(&Layout{Bot: testBot, Total: 3, To: 2}, &Grant{Bot: testBot, Shard: first, To: joe}, retry)
	if p := b.pending(); len(p) != 1 || p[0].Shard != first || p[0].Runner != joe || b.bot().DeadCount() != 0 {
		t.Fatalf("after the retry: %+v", p)
	}
	b.must(&Done{Bot: testBot, Shard: first, Pos: e.Pos, Handler: "daily", Runner: joe})
	if len(b.pending()) != 0 {
		t.Error("it is still there")
	}
}
