package drafts

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// counts are the ways to take the next number.
var counts = map[string]func(*Txn) (int64, error){
	"increment": func(kv *Txn) (int64, error) { return kv.Increment("n", 1) },
	"update":    func(kv *Txn) (int64, error) { return update(kv, "n", func(n *int64) error { *n++; return nil }) },
	"get and put": func(kv *Txn) (int64, error) {
		old, _ := kv.Get("n")
		n, _ := number(old)
		return n + 1, kv.Put("n", fmt.Append(nil, n+1))
	},
}

// cases has slow and quick handlers take numbers from one counter.
type cases struct {
	*stage
	all sync.WaitGroup

	mu      sync.Mutex
	told    map[uint64]int64 // the last number that each event's user was told
	slow    int              // runs of slow handlers
	longest time.Duration    // the longest time to the commit of a quick one
}

// newCases has the handlers "slow", which defers, counts, works and edits its answer; "loud", which also posts its
// number before the work; "reply", which posts it and is done; and "quick", which announces it.
func newCases(t *testing.T, count func(*Txn) (int64, error), work time.Duration) *cases {
	x := &cases{told: map[uint64]int64{}}
	tell := func(c *call, n int64) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.told[c.Position()] = n
	}
	post := func(c *call, n int64) error {
		err := x.send(c)
		if err == nil {
			tell(c, n)
		}
		return err
	}
	slow := func(loud bool) handler {
		return func(c *call) error {
			x.mu.Lock()
			x.slow++
			x.mu.Unlock()
			if err := x.send(c); err != nil {
				return err
			}
			n, err := count(c.KV())
			if err == nil && loud {
				err = post(c, n)
			}
			if err != nil {
				return err
			}
			time.Sleep(work)
			if err = x.send(c); err == nil && !loud {
				tell(c, n)
			}
			return err
		}
	}
	x.stage = newStage(t, map[string]handler{"slow": slow(false), "loud": slow(true), "reply": func(c *call) error {
		n, err := count(c.KV())
		if err != nil {
			return err
		}
		return post(c, n)
	}})
	x.handlers["quick"] = func(c *call) error {
		n, err := count(c.KV())
		c.KV().DependOnUpdates()
		tell(c, n)
		return err
	}
	return x
}

// start has a handler begin after a while.
func (x *cases) start(after time.Duration, name string) {
	x.all.Go(func() {
		time.Sleep(after)
		begun := time.Now()
		if err := x.handle(name); err != nil {
			x.t.Errorf("%s: %v", name, err)
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		if name == "quick" {
			x.longest = max(x.longest, time.Since(begun))
		}
	})
}

// finish waits for the handlers, and checks that each of n numbers was told once.
func (x *cases) finish(n int) {
	x.all.Wait()
	times := make(map[int64]int)
	for _, told := range x.told {
		times[told]++
	}
	for i := range int64(n) {
		if times[i+1] != 1 {
			x.t.Errorf("%d was told %d times", i+1, times[i+1])
		}
	}
	if got := x.stage.all()["n"]; got != fmt.Sprint(n) {
		x.t.Errorf("%d counted to %s", n, got)
	}
	x.empty("at the end")
}

func TestDelayedCommitBehindSlowOnes(t *testing.T) {
	for name, c := range map[string]struct {
		before []string
		runs   int
	}{
		"one":                        {before: []string{"slow"}, runs: 1},
		"several":                    {before: []string{"slow", "loud", "slow"}, runs: 3},
		"a reply has built on it":    {before: []string{"slow", "reply"}, runs: 1},
		"a reply is quick by itself": {before: []string{"reply"}},
	} {
		for way, count := range counts {
			t.Run(name+"/"+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					x := newCases(t, count, 4*time.Second)
					var at time.Duration
					for _, handler := range c.before {
						x.start(at, handler)
						at += 150 * time.Millisecond
					}
					x.start(at, "quick")
					x.finish(len(c.before) + 1)
					hasWaited := x.longest > 300*time.Millisecond
					if x.slow != c.runs || hasWaited != (c.runs > 0) {
						t.Errorf("%d slow runs, committed after %v", x.slow, x.longest)
					}
				})
			})
		}
	}
}

// Quick handlers go on for a minute.
// The slow one needs a second run only if it takes longer than commits usually wait.
func TestSlowTxnIsNotStarved(t *testing.T) {
	for work, runs := range map[time.Duration]int{4 * time.Second: 1, 12 * time.Second: 2} {
		for way, count := range counts {
			if way == "update" && runs > 1 {
				continue // an update is computed anew at the commit, and its handler doesn't run again
			}
			t.Run(fmt.Sprint(work, "/", way), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					x := newCases(t, count, work)
					x.start(0, "slow")
					const n = 150
					for i := range n {
						x.start(time.Duration(i+1)*390*time.Millisecond, "quick")
					}
					x.finish(n + 1)
					if x.slow != runs {
						t.Errorf("%d slow runs, want %d", x.slow, runs)
					}
				})
			})
		}
	}
}
