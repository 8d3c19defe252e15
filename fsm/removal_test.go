package fsm

import (
	"bytes"
	"cmp"
	"testing"

	formats "github.com/botnode/botnode/internal/testkit/golden"
)

// furnished returns a bench whose bot has something of everything, next to another bot with a key.
func furnished(t *testing.T) *bench {
	t.Helper()
	b := setup(t)
	b.must(
		&Rules{N: KnownRules}, samples()[KindOf(new(InitCA))],
		&SetBotToken{Bot: testBot, Epoch: 1, Box: []byte("sealed token")},
		&PutClientKey{Bot: testBot, Key: webKey}, opened("a", joe),
		events(1, 1, message(2, 40), message(3, 41)),
		&Fail{Bot: testBot, Shard: shard0, Pos: 1, Runner: joe, Failed: []HandlerError{{Handler: "log", Limit: 1}}},
		&KVWrite{Bot: testBot, ID: 1, Change: KVChange{Key: "k", Value: []byte("stored value")}},
		&KVWrite{Bot: testBot, ID: 2, Change: KVChange{Key: TimerKey("x", "a"), Value: []byte("{}"), Expires: -5}},
		&Presence{Bot: testBot, Shard: AllShards, Raw: []byte(`{"status":"idle"}`)},
		&Pin{Bot: testBot, To: "joe", Layout: 2, Shards: []uint32{0}},
		&Succession{Bot: testBot, Total: 2, Shards: []uint32{0}, On: true},
		&Disconnect{Bot: testBot, Shard: shard1, Epoch: 1},
		&Connect{Bot: testBot, Shard: shard1, Epoch: 2, To: joe, SID: "s9", C: 5},
		&Configure{Bot: "two", Config: []byte(`{}`)},
		&KVWrite{Bot: "two", ID: 1, Change: KVChange{Key: "k", Value: []byte("kept")}},
	)
	return b
}

// repeat applies the log's first n entries again, and fails if that changes the state.
func (b *bench) repeat(n int) {
	b.t.Helper()
	for _, entry := range b.log[:n] {
		raws, err := SplitBatch(entry)
		if err != nil {
			b.t.Fatal(err)
		}
		for _, raw := range raws {
			was := b.state.Digest()
			b.entry(EncodeBatch([][]byte{raw}))
			if _, cmd, _ := Decode(raw); b.state.Digest() != was {
				b.t.Errorf("a late %T changed the state", cmd)
			}
		}
	}
}

func (b *bench) reload() {
	b.t.Helper()
	if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
		b.t.Fatal(err)
	}
}

func TestRemovedBotLeavesOnlyCounters(t *testing.T) {
	b := furnished(t)
	clients := b.state.ClientsRev()
	b.must(&RemoveBot{Bot: testBot, Rev: 1})
	if got := b.state.Counts(); got.Bots != 1 || got.Keys != 1 || got.Shards != 0 {
		t.Errorf("left are %+v", got)
	}
	if d := b.seen.diff(b.state); d != "" || b.state.ClientsRev() == clients {
		t.Errorf("handlers or the proxy weren't told: %s", d)
	}
	var w writer
	b.state.wireMetadata(writing(&w))
	for _, text := range []string{"sealed token", "wss://a", "idle", string(webKey.Hash[:])} {
		if bytes.Contains(w.b, []byte(text)) {
			t.Errorf("%q is still in the state", text)
		}
	}
	var lines formats.Lines
	w = writer{}
	b.state.wireRemovals(writing(&w))
	lines.Add("removed bot", w.b)
	golden(t, "removals.txt", lines.String())

	b.reload()
	b.repeat(len(b.log)) // with the Configure that a leader proposes for a bot of its settings
	if !b.state.Removed(testBot) || b.bot() != nil {
		t.Error("the bot is back")
	}
}

// TestLateCommandsMissABotThatWasAddedAgain repeats all that the removed bot had proposed, and its
// removal, at each stage of a new bot of the same name, shards and owner.
func TestLateCommandsMissABotThatWasAddedAgain(t *testing.T) {
	b := furnished(t)
	lastPos := b.bot().LastPos
	b.must(&RemoveBot{Bot: testBot, Rev: 1})
	old := len(b.log)
	b.reload()
	b.must(&Configure{Bot: testBot, Rev: b.state.AddRev(testBot), Config: []byte(`{"intents":513}`)})
	b.reload()
	first := b.bot().FirstEpoch()
	// A leader proposes these in its own term only, so they aren't late here.
	b.must(&Layout{Bot: testBot, Total: 2, To: 1})
	b.repeat(old)
	b.must(&Grant{Bot: testBot, Shard: shard0, Epoch: first, To: joe}, &Grant{Bot: testBot, Shard: shard1, Epoch: first, To: joe})
	b.repeat(old)
	b.must(&Ready{Bot: testBot, Shard: shard0, Epoch: first + 1, SID: "s1", S: 1, Raw: []byte(`{"guilds":[]}`)})
	b.must(&PutClientKey{Bot: testBot, Key: ClientKey{
		Name: webKey.Name, Hash: [32]byte{9}, Rights: RightEvents, At: b.bot().NextClientKeyAt(webKey.Name),
	}})
	b.repeat(old)
	if bot := b.bot(); bot.KVLen()+bot.DeadCount()+len(bot.ClientSessions()) != 0 || bot.LastPos < lastPos {
		t.Errorf("%d keys, %d dead letters, position %d after %d", bot.KVLen(), bot.DeadCount(), bot.LastPos, lastPos)
	}
}

// TestRestoreRepeatsNoNumberOfARemovedBot restores an older state into a cluster whose bot has gone on.
func TestRestoreRepeatsNoNumberOfARemovedBot(t *testing.T) {
	for _, removed := range []struct{ inBackup, now bool }{{true, false}, {false, true}, {true, true}} {
		backup, now := furnished(t), furnished(t)
		now.must(
			&KVWrite{Bot: testBot, ID: 3, Change: KVChange{Key: "k", Value: []byte("newer")}},
			events(1, 3, message(4, 40)),
		)
		pos, rev := now.bot().LastPos, now.bot().kv.rev
		if removed.inBackup {
			backup.must(&RemoveBot{Bot: testBot, Rev: 1})
		}
		if removed.now {
			now.must(&RemoveBot{Bot: testBot, Rev: 1})
		}
		backup.state.Transplant(now.state)
		if res := backup.Renew(Renewal{ClusterID: "c", Generation: 2}); res.Code != OK {
			t.Fatal(res)
		}
		backup.reload()
		b := cmp.Or(backup.bot(), backup.state.removed[testBot])
		if b.LastPos != pos+renewalSkip || b.kv.rev != rev+renewalSkip {
			t.Errorf("removed %+v: position %d after %d, version %d after %d", removed, b.LastPos, pos, b.kv.rev, rev)
		}
	}
}

func removalCases() []guardCase {
	remove := &RemoveBot{Bot: testBot, Rev: 1}
	add := &Configure{Bot: testBot, Rev: 2, Config: []byte(`{}`)}
	token := &SetBotToken{Bot: testBot, Epoch: 1, Box: []byte("box")}
	return []guardCase{
		{name: "remove", cmd: remove, holds: func(b *bench) bool { return b.bot() == nil && b.state.Removed(testBot) }},
		{name: "remove no bot", cmd: &RemoveBot{Bot: "x"}, code: Refused, msg: "no such bot"},
		{name: "remove another revision", cmd: &RemoveBot{Bot: testBot}, code: Conflict},
		{name: "add", before: []Command{remove}, cmd: add, holds: func(b *bench) bool {
			return b.bot() != nil && !b.state.Removed(testBot)
		}},
		{name: "add after another removal", before: []Command{remove, add, &RemoveBot{Bot: testBot, Rev: 3}}, cmd: add, code: Conflict},
		{name: "connect under an epoch of the removed bot", before: []Command{remove, add}, cmd: &Connect{Bot: testBot, Shard: shard0}, code: Fenced},
		{name: "connect under the first epoch", before: []Command{remove, add}, cmd: &Connect{Bot: testBot, Shard: shard0, Epoch: 2}},
		{
			name: "token of a removed bot", before: []Command{samples()[KindOf(new(InitCA))], remove},
			cmd:   token,
			holds: func(b *bench) bool { return len(b.state.BotToken(testBot).Box) > 0 && b.state.Removed(testBot) },
		},
		{
			name: "token from before the removal", before: []Command{samples()[KindOf(new(InitCA))], token, remove},
			cmd: token, code: Conflict,
		},
		{
			name:   "drop the token of a removed bot",
			before: []Command{samples()[KindOf(new(InitCA))], remove, token}, cmd: &SetBotToken{Bot: testBot, Rev: 1},
			holds: func(b *bench) bool { return len(b.state.BotToken(testBot).Box) == 0 },
		},
	}
}
