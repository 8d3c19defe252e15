package drafts

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// ledger is a store that commits handlers' transactions as a cluster does.
type ledger struct {
	t     testing.TB
	m     *fsm.Machine
	mu    sync.Mutex // guards index
	index uint64

	drafts  *Drafts
	entries [][]byte      // of the log
	history []fsm.Command // those that wrote to the store
	lagging []*lagging
	stages  int
}

// lagging is a node that applies the log later than others.
type lagging struct {
	m       *fsm.Machine
	entries chan []byte
	done    chan struct{}
}

// follow returns a node that is behind by up to a time. close ends it.
func (l *ledger) follow(lag time.Duration) *fsm.Machine {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := &lagging{m: fsm.NewMachine(), entries: make(chan []byte, 1<<15), done: make(chan struct{})}
	for _, e := range l.entries {
		f.entries <- e
	}
	l.lagging = append(l.lagging, f)
	go func() {
		defer close(f.done)
		index := uint64(0)
		for e := range f.entries {
			index++
			time.Sleep(rand.N(lag))
			f.m.Apply(index, e)
		}
	}()
	return f.m
}

func (l *ledger) close() {
	for _, f := range l.lagging {
		close(f.entries)
		<-f.done
	}
}

// draftsOn returns the drafts of a node.
func draftsOn(m *fsm.Machine) *Drafts {
	state := func(f func(*fsm.Bot)) {
		m.View(func(_ uint64, s *fsm.State) {
			if b := s.Bot("default"); b != nil {
				f(b)
			}
		})
	}
	generation := func() (generation uint64) {
		m.View(func(_ uint64, s *fsm.State) { generation = s.Generation })
		return generation
	}
	return New(Node{State: state, Changed: m.Changed, Generation: generation, Wall: time.Now})
}

func newLedger(t testing.TB) *ledger {
	l := &ledger{t: t, m: fsm.NewMachine()}
	l.drafts = draftsOn(l.m)
	l.m.Strict = true
	joe := fsm.NodeRef{ID: "joe", Inc: 1}
	l.apply(&fsm.Rules{N: fsm.KnownRules})
	l.apply(&fsm.Up{Node: joe})
	l.apply(&fsm.Configure{Bot: "default", Config: []byte("{}")})
	l.apply(&fsm.Layout{Bot: "default", Total: 1})
	l.apply(&fsm.Grant{Bot: "default", Shard: fsm.ShardKey{Layout: 1}, To: joe})
	return l
}

func (l *ledger) apply(cmd fsm.Command) fsm.Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.do(cmd)
}

// do is apply for who holds mu.
func (l *ledger) do(cmd fsm.Command) fsm.Result {
	l.index++
	e := fsm.EncodeBatch([][]byte{fsm.Encode(1, cmd)})
	res := l.m.Apply(l.index, e).([]fsm.Result)[0]
	l.entries = append(l.entries, e)
	for _, f := range l.lagging {
		f.entries <- e
	}
	switch cmd.(type) {
	case *fsm.Done, *fsm.KVWrite:
		if res.Code == fsm.OK {
			l.history = append(l.history, cmd)
		}
	}
	return res
}

func (l *ledger) write(ch fsm.KVChange) {
	l.t.Helper()
	l.mu.Lock()
	id := l.index + 1
	l.mu.Unlock()
	if r := l.apply(&fsm.KVWrite{Bot: "default", ID: id, Change: ch}); r.Code != fsm.OK {
		l.t.Fatalf("%+v: %+v", ch, r)
	}
}

// entry makes an entry of the journal for the handler "h".
func (l *ledger) entry() *fsm.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tick()
}

// entryAt is entry for a node, which gets the shard for that.
func (l *ledger) entryAt(node fsm.NodeRef) *fsm.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sh fsm.Shard
	l.m.View(func(_ uint64, s *fsm.State) { sh, _ = s.Bot("default").Shard(fsm.ShardKey{Layout: 1}) })
	if sh.Owner != node {
		l.do(&fsm.Grant{Bot: "default", Shard: sh.Key, Epoch: sh.Epoch, From: sh.Owner, To: node})
	}
	e := l.tick()
	if e.Runner != node {
		l.t.Errorf("entry %d is run by %v, and not by %v", e.Pos, e.Runner, node)
	}
	return e
}

// tick is entry for who holds mu.
func (l *ledger) tick() *fsm.Entry {
	l.do(&fsm.Tick{Bot: "default", Name: "h", Due: int64(l.index + 1)})
	l.do(&fsm.Tick{Bot: "default", Name: "h", Due: int64(l.index + 1)})
	return l.newest()
}

// newest returns the journal's last pending entry.
func (l *ledger) newest() (last *fsm.Entry) {
	l.m.View(func(_ uint64, s *fsm.State) {
		for e := range s.Bot("default").PendingEntries() {
			if last == nil || e.Pos > last.Pos {
				last = e
			}
		}
	})
	return last
}

func (l *ledger) kv() *Txn { return newTxn(l.drafts, runState{entry: l.entry(), handler: "h"}) }

// commit commits a transaction as the acknowledgement of its entry.
func (l *ledger) commit(kv *Txn) fsm.Code {
	kv.finish()
	return l.settle(kv.entry, kv.outcome())
}

func (l *ledger) settle(e *fsm.Entry, out shard.Outcome) fsm.Code {
	if out.Settle != nil {
		var ok bool
		if out, ok = out.Settle(l.t.Context()); !ok {
			return fsm.Conflict
		}
	}
	code := l.done(e, out).Code
	if out.End != nil {
		out.End(code == fsm.OK)
	}
	return code
}

func (l *ledger) done(e *fsm.Entry, out shard.Outcome) fsm.Result {
	return l.apply(&fsm.Done{
		Bot: "default", Shard: e.Shard, Pos: e.Pos, Handler: "h", Runner: e.Runner, Reads: out.Reads, Ranges: out.Ranges, Writes: out.Writes,
		Link: out.Link,
	})
}

func (l *ledger) all() map[string]string {
	out := map[string]string{}
	l.m.View(func(_ uint64, s *fsm.State) {
		for key, item := range s.Bot("default").KVScan("", "") {
			out[key] = string(item.Value)
		}
	})
	return out
}

func TestKVWritesCommitTogether(t *testing.T) {
	l := newLedger(t)
	l.write(fsm.KVChange{Key: "old", Value: []byte("x")})
	kv := l.kv()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(kv.Put("a", []byte("1")))
	check(kv.Add("a", 4))
	check(kv.Add("n", 2))
	check(kv.Add("n", 3))
	check(kv.Add("zero", 1))
	check(kv.Add("zero", -1))
	check(kv.PutFor("short", []byte("v"), time.Hour))
	kv.Delete("old")
	check(kv.Add("old", 7))
	if v, err := kv.Get("a"); err != nil || string(v) != "5" {
		t.Errorf("a is %q, %v", v, err)
	}
	if v, err := kv.Get("n"); err != nil || string(v) != "5" {
		t.Errorf("n is %q, %v", v, err)
	}
	if n, err := kv.Increment("seq", 1); err != nil || n != 1 {
		t.Errorf("seq is %d, %v", n, err)
	}
	if len(l.all()) != 1 {
		t.Errorf("before the commit: %v", l.all())
	}
	if code := l.commit(kv); code != fsm.OK {
		t.Fatal(code)
	}
	if want := map[string]string{"a": "5", "n": "5", "short": "v", "old": "7", "seq": "1"}; !maps.Equal(l.all(), want) {
		t.Errorf("after it: %v, want %v", l.all(), want)
	}
}

func TestKVRefuses(t *testing.T) {
	kv := newLedger(t).kv()
	for name, err := range map[string]error{
		"long key":     kv.Put(strings.Repeat("k", fsm.MaxKey+1), nil),
		"no key":       kv.Put("", nil),
		"large value":  kv.Put("k", make([]byte, fsm.MaxValue+1)),
		"long counter": kv.Add(strings.Repeat("k", fsm.MaxKey+1), 1),
	} {
		if !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := kv.Put("text", []byte("many")); err != nil {
		t.Fatal(err)
	}
	if err := kv.Add("text", 1); !errors.Is(err, errNotInteger) {
		t.Errorf("added to a text: %v", err)
	}
	for name, add := range map[string]func() error{
		"additions":              func() error { return errors.Join(kv.Add("sum", math.MaxInt64), kv.Add("sum", 1)) },
		"an addition to a write": func() error { return errors.Join(kv.Put("n", []byte("-9223372036854775808")), kv.Add("n", -1)) },
		"an increment": func() error {
			put := kv.Put("i", []byte("9223372036854775807"))
			_, err := kv.Increment("i", 1)
			return errors.Join(put, err)
		},
	} {
		if err := add(); !errors.Is(err, errOverflow) {
			t.Errorf("%s beyond 64 bits: %v", name, err)
		}
	}
	if _, err := kv.Get("absent"); !errors.Is(err, ErrNotFound) {
		t.Errorf("absent: %v", err)
	}
}

func TestKVConditions(t *testing.T) {
	l := newLedger(t)
	l.write(fsm.KVChange{Key: "k", Value: []byte("v")})
	l.write(fsm.KVChange{Key: "gone", Value: []byte("v"), Expires: 1})
	kv := l.kv()
	for _, c := range []struct {
		what string
		do   func() (bool, error)
		want bool
	}{
		{"absent that is there", func() (bool, error) { return kv.PutIfAbsent("k", []byte("x")) }, false},
		{"absent", func() (bool, error) { return kv.PutIfAbsent("new", []byte("x")) }, true},
		{"absent for long", func() (bool, error) { return kv.PutIfAbsent("gone", []byte("x")) }, true},
		{"swap of another value", func() (bool, error) { return kv.CompareAndSwap("k", []byte("w"), []byte("x")) }, false},
		{"swap", func() (bool, error) { return kv.CompareAndSwap("k", []byte("v"), []byte("x")) }, true},
		{"swap of nothing", func() (bool, error) { return kv.CompareAndSwap("k", nil, []byte("y")) }, false},
	} {
		if ok, err := c.do(); ok != c.want || err != nil {
			t.Errorf("%s: %v, %v", c.what, ok, err)
		}
	}
	if code := l.commit(kv); code != fsm.OK {
		t.Fatal(code)
	}
	if want := map[string]string{"k": "x", "new": "x", "gone": "x"}; !maps.Equal(l.all(), want) {
		t.Errorf("%v, want %v", l.all(), want)
	}
}

// TestKVConflicts shows what a transaction depends on.
func TestKVConflicts(t *testing.T) {
	for name, c := range map[string]struct {
		turn     func(*Txn)
		conflict bool
	}{
		"get":         {func(kv *Txn) { _, _ = kv.Get("k") }, true},
		"get absent":  {func(kv *Txn) { _, _ = kv.Get("new") }, true},
		"put":         {func(kv *Txn) { _ = kv.Put("k", []byte("w")) }, false},
		"add":         {func(kv *Txn) { _ = kv.Add("n", 1) }, false},
		"increment":   {func(kv *Txn) { _, _ = kv.Increment("n", 1) }, true},
		"list":        {func(kv *Txn) { _ = maps.Collect(kv.List("")) }, true},
		"list others": {func(kv *Txn) { _ = maps.Collect(kv.List("p/")) }, false},
		"list a part": {func(kv *Txn) {
			for key := range kv.List("") {
				if key == "a" {
					break
				}
			}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLedger(t)
			l.write(fsm.KVChange{Key: "a", Value: []byte("1")})
			l.write(fsm.KVChange{Key: "k", Value: []byte("v")})
			l.write(fsm.KVChange{Key: "n", Value: []byte("40")})
			kv := l.kv()
			c.turn(kv)
			l.write(fsm.KVChange{Key: "k", Value: []byte("other")})
			l.write(fsm.KVChange{Key: "n", Add: 1})
			l.write(fsm.KVChange{Key: "new", Value: []byte("x")})
			if code := l.commit(kv); (code == fsm.Conflict) != c.conflict {
				t.Errorf("answered %v", code)
			}
		})
	}
}

func TestKVListShowsWhatTheHandlerWrote(t *testing.T) {
	l := newLedger(t)
	for _, key := range []string{"p/1", "p/2", "p/3", "q"} {
		l.write(fsm.KVChange{Key: key, Value: []byte("v")})
	}
	kv := l.kv()
	kv.Delete("p/2")
	_ = kv.Put("p/0", []byte("w"))
	_ = kv.Add("p/n", 3)
	var got []string
	for key, v := range kv.List("p/") {
		got = append(got, key+"="+string(v))
	}
	if want := []string{"p/0=w", "p/1=v", "p/3=v", "p/n=3"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if code := l.commit(kv); code != fsm.OK {
		t.Error(code)
	}
}

// TestUpdateRunsOnlyItsFunctionAgain shows that a conflict about an updated key
// is settled without the handler, unless that read something else that changed.
func TestUpdateRunsOnlyItsFunctionAgain(t *testing.T) {
	type score struct{ Points int }
	l := newLedger(t)
	kv, runs := l.kv(), 0
	turn := func() {
		if _, err := kv.Get("other"); !errors.Is(err, ErrNotFound) {
			t.Fatal(err)
		}
		if _, err := update(kv, "score", func(s *score) error {
			runs++
			s.Points += 10
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		if err := kv.Put("mark", []byte("m")); err != nil {
			t.Fatal(err)
		}
	}
	turn()
	l.write(fsm.KVChange{Key: "score", Value: []byte(`{"Points":5}`)})
	kv.finish()
	out, ok := kv.settle(t.Context())
	if !ok || runs != 2 {
		t.Fatalf("%v after %d runs", ok, runs)
	}
	// And what is written while the commit is on its way.
	l.write(fsm.KVChange{Key: "score", Value: []byte(`{"Points":6}`)})
	if res := l.done(kv.entry, out); res.Code != fsm.Conflict {
		t.Fatal(res)
	}
	out.End(false)
	if out, ok = out.Again(); !ok {
		t.Fatal("the handler has to run again")
	}
	if code := l.settle(kv.entry, out); code != fsm.OK || runs != 3 {
		t.Fatalf("%v after %d runs", code, runs)
	}
	if want := map[string]string{"score": `{"Points":16}`, "mark": "m"}; !maps.Equal(l.all(), want) {
		t.Errorf("%v, want %v", l.all(), want)
	}

	kv = l.kv()
	turn()
	l.write(fsm.KVChange{Key: "other", Value: []byte("now there")})
	if code := l.commit(kv); code != fsm.Conflict {
		t.Errorf("the handler's own read has changed, but it need not run again: %v", code)
	}
	if _, err := update(l.kv(), "mark", func(*score) error { return nil }); err == nil {
		t.Error("a value of another kind was updated")
	}
}

// What a handler reads after an update of its own depends on what the update was
// made from: what it does with that is not made anew by the update's function.
func TestReadingAnUpdateRunsTheHandlerAgain(t *testing.T) {
	for name, use := range map[string]func(*Txn) error{
		"get": func(kv *Txn) error {
			v, err := kv.Get("n")
			if err != nil {
				return err
			}
			return kv.Put("copy", v)
		},
		"increment":     func(kv *Txn) error { _, err := kv.Increment("n", 1); return err },
		"put if absent": func(kv *Txn) error { _, err := kv.PutIfAbsent("n", []byte("7")); return err },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLedger(t)
			l.write(fsm.KVChange{Key: "n", Value: []byte("1")})
			kv := l.kv()
			if _, err := update(kv, "n", func(n *int) error { *n++; return nil }); err != nil {
				t.Fatal(err)
			}
			if err := use(kv); err != nil {
				t.Fatal(err)
			}
			l.write(fsm.KVChange{Key: "n", Value: []byte("40")})
			if code := l.commit(kv); code != fsm.Conflict {
				t.Errorf("the writes are made anew although the handler read the update: %v, %+v", code, kv.writes)
			}
		})
	}
}

// TestCountersAreExact has transactions race for the same keys, in all three ways to count.
func TestCountersAreExact(t *testing.T) {
	l := newLedger(t)
	l.m.Strict = false
	const workers, each = 8, 25
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for range each {
				for {
					kv := l.kv()
					if err := kv.Add("added", 1); err != nil {
						t.Error(err)
					}
					if _, err := kv.Increment("incremented", 1); err != nil {
						t.Error(err)
					}
					if _, err := update(kv, "updated", func(n *int) error { *n++; return nil }); err != nil {
						t.Error(err)
					}
					if l.commit(kv) == fsm.OK {
						break
					}
				}
			}
		})
	}
	wg.Wait()
	want := strconv.Itoa(workers * each)
	if got := l.all(); got["added"] != want || got["incremented"] != want || got["updated"] != want {
		t.Errorf("%v, want %s", fmt.Sprint(got), want)
	}
}
