package fsm

import (
	"bytes"
	"runtime"
	"testing"
	"unsafe"
)

// recount computes a bot's tally from scratch.
func recount(b *Bot) backlogCounts {
	t := backlogCounts{handlers: make(map[string]handlerBacklog)}
	for e := range b.PendingEntries() {
		t.pending(e, 1)
	}
	for _, d := range b.DeadLetters() {
		t.dead(d, 1)
	}
	return t
}

// TestBacklogNamesTheHandler that has the most, whether its events are unfinished or dead
// letters.
func TestBacklogNamesTheHandler(t *testing.T) {
	b := setup(t)
	b.must(&Configure{Bot: testBot, Rev: 1, Config: []byte(`{"max_attempts":1}`)}, events(1, 1, message(2, 40), message(3, 41)), done(1, "log", joe))
	if got := b.bot().Backlog(); got.Handler != "ping" || got.Pending != 2 || got.Dead != 0 || got.DeadBytes != 0 {
		t.Errorf("%+v", got)
	}
	b.must(&Fail{Bot: testBot, Shard: shard0, Pos: 2, Runner: joe, Failed: []HandlerError{{Handler: "log", Err: "no"}}}, done(1, "ping", joe), done(2, "ping", joe))
	got := b.bot().Backlog()
	if got.Handler != "log" || got.Pending != 0 || got.Dead != 1 || got.DeadBytes != got.Bytes || got.Bytes < entryMemory || got.Bytes != b.bot().BacklogBytes() {
		t.Errorf("%+v", got)
	}
	b.must(&ResolveDeadLetter{Bot: testBot, Pos: 2})
	if got := b.bot().Backlog(); got != (Backlog{}) {
		t.Errorf("after all is done: %+v", got)
	}
}

// TestBacklogCountsWhatItTakes compares the bytes that are counted with those that the
// state has on the heap. The rest is for the dispatcher, which has each entry in its lanes.
func TestBacklogCountsWhatItTakes(t *testing.T) {
	m := benchMachine(t, `{"retain_bytes":1}`)
	entries, _ := traffic(40)
	m.Apply(1, entries[0])
	before, counted := heap(), m.state.Bot(testBot).BacklogBytes()
	for i, e := range entries[1:] {
		m.Apply(uint64(2+i), e)
	}
	took := heap() - before
	counted = m.state.Bot(testBot).BacklogBytes() - counted
	events := m.state.Bot(testBot).journal.pending
	t.Logf("%d events take %d bytes each, %d are counted", events, took/int64(events), counted/int64(events))
	if took > counted || took < counted/2 {
		t.Errorf("%d bytes are counted, and %d taken", counted, took)
	}
	runtime.KeepAlive(entries)
}

// TestStuckEventsKeepNothingElse: of each batch one event's handler hangs, and the others are done.
// What stays in memory is what is counted.
func TestStuckEventsKeepNothingElse(t *testing.T) {
	const warm, batches = 5, 100
	m := benchMachine(t, `{"retain_bytes":1}`)
	entries, perBatch := traffic(warm + batches)
	before, counted := int64(0), int64(0)
	for i, e := range entries {
		if i == warm {
			before, counted = heap(), m.state.Bot(testBot).BacklogBytes()
		}
		m.Apply(uint64(1+2*i), e)
		var dones [][]byte
		for at := 2; at <= perBatch; at++ {
			dones = append(dones, Encode(1, done(uint64(i*perBatch+at), "ping", joe)))
		}
		m.Apply(uint64(2+2*i), EncodeBatch(dones))
	}
	counted = m.state.Bot(testBot).BacklogBytes() - counted
	took := heap() - before
	if n := m.state.Bot(testBot).journal.pending; n != len(entries) || took > 2*counted {
		t.Errorf("%d events are left: %d bytes are counted, and %d taken", n, counted, took)
	}
	runtime.KeepAlive(entries)
}

// heap returns how many bytes are in use once all garbage is gone.
func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestRestoreSharesPayloads: a node that is sent a snapshot has its old state until the new
// one is whole, and what both have is in memory once. Names that come with every entry are,
// too.
func TestRestoreSharesPayloads(t *testing.T) {
	b := full(t)
	before := b.pending()
	if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
		t.Fatal(err)
	}
	after := b.pending()
	if len(before) < 2 || len(after) != len(before) {
		t.Fatalf("%d entries, then %d", len(before), len(after))
	}
	for i, e := range after {
		if e == before[i] || &e.Raw[0] != &before[i].Raw[0] {
			t.Errorf("entry %d is there twice", e.Pos)
		}
		if unsafe.StringData(e.SID) != unsafe.StringData(after[0].SID) {
			t.Errorf("the session's id of entry %d is there again", e.Pos)
		}
	}
}
