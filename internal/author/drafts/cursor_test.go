package drafts

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
)

// List is Range over a prefix.
func (t *Txn) List(prefix string) iter.Seq2[string, []byte] {
	return t.Range(fsm.KVRange{Prefix: prefix}, false)
}

// first returns up to n keys of a range, with their values.
func first(n int, all iter.Seq2[string, []byte]) (out []string) {
	for key, value := range all {
		if out = append(out, key+"="+string(value)); len(out) == n {
			break
		}
	}
	return out
}

// fill writes n keys, and n members of the ranking "xp".
func (l *ledger) fill(n int) {
	l.m.Strict = false
	var changes []fsm.KVChange
	for i := range n {
		changes = append(changes, fsm.KVChange{Key: fmt.Sprintf("p/%06d", i), Value: []byte("1")},
			fsm.KVChange{Key: fsm.RankingKey("xp", uint64(i)), Add: int64(i + 1)})
	}
	if r := l.apply(&fsm.KVBatch{Bot: "default", ID: 1 << 32, Changes: changes}); r.Code != fsm.OK {
		l.t.Fatal(r)
	}
}

// Each item that a transaction looks at is checked for expiry, so the clock counts them.
func TestLoopCostsWhatItReads(t *testing.T) {
	l := newLedger(t)
	l.fill(5000)
	for _, reverse := range []bool{false, true} {
		kv, looks := l.kv(), 0
		l.drafts.wall = func() time.Time { looks++; return time.Now() }
		top := first(10, kv.Range(fsm.KVRange{Prefix: "p/"}, reverse))
		kv.finish()
		out, _ := kv.settle(t.Context())
		covered := 0
		l.drafts.state(func(b *fsm.Bot) {
			for range b.KVWalk(out.Ranges[0], false) {
				covered++
			}
		})
		if len(top) != 10 || looks != 10 || covered != 10 {
			t.Errorf("reverse=%v: %d keys took %d looks, and the commit checks %d", reverse, len(top), looks, covered)
		}
		out.End(false)
	}
}

// The write comes while the commit is on its way, so it is the log that decides.
func TestRangeConflictsOnlyOverWhatWasRead(t *testing.T) {
	for _, c := range []struct {
		from    string
		reverse bool
		n       int
		hit     string // the keys whose change is a conflict
	}{
		{n: 2, hit: "1234"},
		{from: "3", n: 2, hit: "3456"},
		{from: "7", n: 2, hit: "789"},
		{reverse: true, n: 2, hit: "6789"},
		{from: "5", reverse: true, n: 1, hit: "45"},
	} {
		got := ""
		for _, changed := range "123456789" {
			l := newLedger(t)
			for _, key := range "2468" {
				l.write(fsm.KVChange{Key: string(key), Value: []byte("v")})
			}
			kv, r := l.kv(), fsm.KVRange{From: c.from}
			if c.reverse {
				r = fsm.KVRange{To: c.from}
			}
			first(c.n, kv.Range(r, c.reverse))
			kv.finish()
			out, _ := kv.settle(t.Context())
			l.write(fsm.KVChange{Key: string(changed), Value: []byte("w")})
			if code := l.done(kv.entry, out).Code; code != fsm.OK {
				got += string(changed)
			}
		}
		if got != c.hit {
			t.Errorf("%+v: conflicts with %s", c, got)
		}
	}
}

func TestLoopDoesNotSeeItsOwnWrites(t *testing.T) {
	l := newLedger(t)
	l.fill(3)
	kv := l.kv()
	if err := kv.BeforeRequest(); err != nil { // so that its writes have queues
		t.Fatal(err)
	}
	var got []string
	for key := range kv.List("p/") {
		if got = append(got, key); len(got) > 3 {
			break
		}
		_ = kv.Put(key+"/copy", nil)
		kv.Delete("p/000002")
	}
	if want := []string{"p/000000", "p/000001", "p/000002"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestUpdateBeyondTheEndOfALoopIsNotLost(t *testing.T) {
	l := newLedger(t)
	l.fill(3)
	kv := l.kv()
	for range kv.List("p/") {
		_, _ = update(kv, "p/000002", func(n *int) error { *n++; return nil })
		break
	}
	l.write(fsm.KVChange{Key: "p/000002", Add: 10})
	if code := l.commit(kv); code != fsm.Conflict {
		t.Errorf("%v, and the key holds %s", code, l.all()["p/000002"])
	}
}

func TestKeyThatALoopMissedIsAConflictWhenItComesBack(t *testing.T) {
	for name, read := range map[string]func(*Txn){
		"get":  func(kv *Txn) { _, _ = kv.Get("p/000001") },
		"list": func(kv *Txn) { first(9, kv.List("p/")) },
	} {
		l := newLedger(t)
		l.fill(3)
		kv := l.kv()
		read(kv)
		l.write(fsm.KVChange{Key: "p/000001", Delete: true})
		listed := first(9, kv.List("p/"))
		l.write(fsm.KVChange{Key: "p/000001", Value: []byte("1")})
		if code := l.commit(kv); code != fsm.Conflict {
			t.Errorf("%s: %v after it listed %v", name, code, listed)
		}
	}
}

func TestDeletedPrefixIsSeenBeforeItCommits(t *testing.T) {
	l := newLedger(t)
	l.fill(3)
	clears := l.kv()
	_ = clears.Change(fsm.KVChange{Key: "p/", DeletePrefix: true})
	_ = clears.BeforeRequest()
	reader := l.kv()
	if v, err := reader.Get("p/000001"); err == nil {
		t.Errorf("the next handler reads %s", v)
	}
	clears.finish()
	out, _ := clears.settle(t.Context())
	l.done(clears.entry, out)
	l.write(fsm.KVChange{Key: "p/000002", Value: []byte("new")})
	if v, err := l.kv().Get("p/000002"); err != nil {
		t.Errorf("a key that is written after the commit: %s, %v", v, err)
	}
}

// Whichever sends its request first commits first, and the list tells what holds in its position.
func TestListAndDeletedPrefixAreQueued(t *testing.T) {
	for name, c := range map[string]struct {
		lists, clears, think time.Duration // when each begins, and how long the lister takes until its request
		want                 int
	}{
		"deletion first":            {lists: 10 * time.Millisecond, want: 0},
		"list first":                {clears: 10 * time.Millisecond, want: 3},
		"deletion before a request": {clears: 10 * time.Millisecond, think: 20 * time.Millisecond, want: 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s *stage
			var told []int
			s = newStage(t, map[string]handler{
				"clear": func(c *call) error {
					return errors.Join(c.KV().Change(fsm.KVChange{Key: "p/", DeletePrefix: true}), s.send(c))
				},
				"list": func(call *call) error {
					n := len(first(9, call.KV().List("p/")))
					time.Sleep(c.think)
					if err := s.send(call); err != nil {
						return err
					}
					told = append(told, n)
					time.Sleep(time.Duration(n) * time.Second) // the deletion has to wait
					return nil
				},
			})
			s.fill(3)
			var both sync.WaitGroup
			for handler, at := range map[string]time.Duration{"list": c.lists, "clear": c.clears} {
				both.Go(func() {
					time.Sleep(at)
					if err := s.handle(handler); err != nil {
						t.Error(err)
					}
				})
			}
			both.Wait()
			if !slices.Equal(told, []int{c.want}) {
				t.Errorf("%s: told %v, want %d once", name, told, c.want)
			}
			s.empty(name)
		})
	}
}

func TestDiscardedDeletionHidesNoKeys(t *testing.T) {
	l := newLedger(t)
	l.fill(1)
	clears := l.kv()
	_ = clears.BeforeRequest()
	_, _ = clears.Get("p/000000")
	_ = clears.Change(fsm.KVChange{Key: "p/", DeletePrefix: true})
	clears.DiscardWrites()
	if _, err := l.kv().Get("p/000000"); err != nil {
		t.Error(err)
	}
}

// Two nodes add to the leaders of a ranking while handlers of both tell its top ten.
func TestRankingHasNoConflicts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		l.m.Strict = false
		var nodes []*stage
		for i := range 2 {
			h := func(c *call) error {
				if err := c.KV().Add(fsm.RankingKey("xp", c.Position()%5), 1); err != nil {
					return err
				}
				if err := c.KV().ViewRanking("xp", func(s RankingView) { s.Page(0, 10) }); err != nil {
					return err
				}
				return nodes[i].send(c)
			}
			nodes = append(nodes, stageOn(l, time.Duration(i)*4*time.Millisecond, map[string]handler{"h": h}))
		}
		go nodes[0].crowd(200, "h")
		nodes[1].crowd(200, "h")
		time.Sleep(time.Minute)
		l.close()
		sum := int64(0)
		l.drafts.state(func(b *fsm.Bot) {
			for _, s := range CommittedRanking(b, "xp").Page(0, 10) {
				sum += s.Points
			}
		})
		for _, s := range nodes {
			if sum != 400 || s.conflicts.Load() != 0 || s.requests.Load() != 200 {
				t.Errorf("%d points, %d conflicts, %d requests", sum, s.conflicts.Load(), s.requests.Load())
			}
		}
	})
}

// BenchmarkOf100000 times a read and its whole commit, without Raft.
func BenchmarkOf100000(b *testing.B) {
	l := newLedger(b)
	l.fill(100_000)
	l.apply(&fsm.Tick{Bot: "default", Name: "h", Due: 1}) // a schedule's first tick makes no entry
	for name, read := range map[string]func(*Txn){
		"first ten": func(kv *Txn) { first(10, kv.List("p/")) },
		"last ten":  func(kv *Txn) { first(10, kv.Range(fsm.KVRange{Prefix: "p/"}, true)) },
		"all":       func(kv *Txn) { first(0, kv.List("p/")) },
		"top ten":   func(kv *Txn) { _ = kv.ViewRanking("xp", func(s RankingView) { s.Page(0, 10) }) },
		"last page": func(kv *Txn) { _ = kv.ViewRanking("xp", func(s RankingView) { s.Page(99_990, 10) }) },
		"rank":      func(kv *Txn) { _ = kv.ViewRanking("xp", func(s RankingView) { s.Rank(777) }) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				l.apply(&fsm.Tick{Bot: "default", Name: "h", Due: int64(l.index + 1)})
				kv := newTxn(l.drafts, runState{entry: l.newest(), handler: "h"})
				read(kv)
				if code := l.commit(kv); code != fsm.OK {
					b.Fatal(code)
				}
			}
		})
	}
}
