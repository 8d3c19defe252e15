package drafts

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
)

// model is a store that handlers use one after the other.
type model map[string]int64

// step does something with the store, and returns what a handler that does the
// same is told.
type step func(model) string

// script is what a handler did in its newest run: what it was told, and how to
// find out what it should have been told.
type script struct {
	told   []string
	same   []step
	phases int

	writes  []func(model) // to the ranking
	glances []glance
}

func (s *script) did(told string, f step) {
	s.told, s.same = append(s.told, told), append(s.same, f)
}

// check runs the script on a model. It returns the first thing that the handler
// was told otherwise.
func (s *script) check(m model) error {
	for i, f := range s.same {
		if want := f(m); want != "" && want != s.told[i] {
			return fmt.Errorf("step %d was told %s, and is %s", i, s.told[i], want)
		}
	}
	return nil
}

func show(v int64, ok bool) string { return fmt.Sprint(v, ok) }

// chaos is a crowd of handlers that do things at random.
type chaos struct {
	t       *testing.T
	nodes   []*stage
	keys    int
	lists   bool // handlers list all keys
	ranges  bool // handlers read parts of ranges, delete prefixes and use a ranking
	faults  bool // handlers fail, panic and hang
	phases  int  // how often a handler goes on with the store after a request, at most
	release chan struct{}

	mu      sync.Mutex
	scripts map[uint64]*script // by the entry's position
}

// act has a handler do something at random with one key.
func (x *chaos) act(r *rand.Rand, kv *Txn, s *script) {
	if x.ranges && r.IntN(2) == 0 {
		x.actOnRange(r, kv, s)
		return
	}
	key, n := fmt.Sprint("k", r.IntN(x.keys)), r.Int64N(9)+1
	text := strconv.AppendInt(nil, n, 10)
	switch r.IntN(10) {
	case 0, 1:
		v, err := kv.Get(key)
		got, _ := number(v)
		s.did(show(got, err == nil), func(m model) string { v, ok := m[key]; return show(v, ok) })
	case 2, 3, 4:
		v, _ := kv.Increment(key, n)
		s.did(fmt.Sprint(v), func(m model) string { m[key] += n; return fmt.Sprint(m[key]) })
	case 5:
		// What an update returns may not be what it becomes.
		_, _ = update(kv, key, func(v *int64) error { *v = *v*3 + n; return nil })
		s.did("", func(m model) string { m[key] = m[key]*3 + n; return "" })
	case 6:
		_ = kv.Add(key, n)
		s.did("", func(m model) string { m[key] += n; return "" })
	case 7:
		old, err := kv.Get(key)
		if err != nil {
			old = nil
		}
		swapped, _ := kv.CompareAndSwap(key, old, text)
		s.did(fmt.Sprint(swapped), func(m model) string { m[key] = n; return "true" })
	case 8:
		if r.IntN(2) == 0 {
			kv.Delete(key)
			s.did("", func(m model) string { delete(m, key); return "" })
			return
		}
		_ = kv.Put(key, text)
		s.did("", func(m model) string { m[key] = n; return "" })
	case 9:
		if !x.lists {
			return
		}
		var all []string
		for key, v := range kv.List("k") {
			all = append(all, key+"="+string(v))
		}
		s.did(fmt.Sprint(all), func(m model) string {
			var all []string
			for _, key := range slices.Sorted(maps.Keys(m)) {
				all = append(all, key+"="+fmt.Sprint(m[key]))
			}
			return fmt.Sprint(all)
		})
	}
}

// handler returns a handler that does the same in each run for an event.
func (x *chaos) handler(node int, seed uint64) handler {
	return func(c *call) error {
		r := rand.New(rand.NewPCG(seed, c.Position()))
		s := new(script)
		x.mu.Lock()
		x.scripts[c.Position()] = s
		x.mu.Unlock()
		s.phases = 1 + r.IntN(x.phases)
		for range s.phases {
			for range 1 + r.IntN(3) {
				x.act(r, c.KV(), s)
			}
			if err := x.nodes[node].send(c); err != nil {
				return err
			}
		}
		if !x.faults {
			return nil
		}
		switch r.IntN(40) {
		case 0, 1:
			return errors.New("fails")
		case 2:
			panic("panics")
		case 3:
			<-c.Done()
			return c.Err()
		case 4:
			<-x.release // hangs, whatever its context says
		}
		return nil
	}
}

// run has each node handle a number of events, and others write meanwhile.
func (x *chaos) run(seed uint64, events, writes int) {
	x.release, x.scripts = make(chan struct{}), make(map[uint64]*script)
	var all sync.WaitGroup
	r := rand.New(rand.NewPCG(seed, 0))
	for _, s := range x.nodes {
		for range events {
			at := time.Duration(r.IntN(500)) * time.Millisecond
			all.Go(func() {
				time.Sleep(at)
				if err := s.handle("h"); err != nil && !x.faults {
					x.t.Errorf("seed %d: %v", seed, err)
				}
			})
		}
	}
	for range writes {
		time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond)
		x.nodes[0].write(fsm.KVChange{Key: fmt.Sprint("k", r.IntN(x.keys)), Value: strconv.AppendInt(nil, r.Int64N(9), 10)})
	}
	time.Sleep(time.Minute)
	close(x.release)
	all.Wait()
	synctest.Wait() // for those that were given up
}

// judge goes through the log and has each committed handler's script run in its position. It returns how many there
// are.
func (x *chaos) judge(seed uint64) (committed, requests int) {
	m, l := model{}, x.nodes[0].ledger
	past, rev := map[uint64]model{0: {}}, uint64(0)
	for _, cmd := range l.history {
		switch cmd := cmd.(type) {
		case *fsm.KVWrite:
			m[cmd.Change.Key], _ = number(cmd.Change.Value)
			rev++
		case *fsm.Done:
			committed++
			requests += x.scripts[cmd.Pos].phases
			rev += uint64(len(cmd.Writes))
			if err := errors.Join(x.scripts[cmd.Pos].check(m), x.scripts[cmd.Pos].checkGlances(past)); err != nil {
				x.t.Errorf("seed %d, event %d, the %d. to commit: %v", seed, cmd.Pos, committed, err)
				return committed, requests
			}
		}
		past[rev] = maps.Clone(m)
	}
	var want []string
	for key, v := range m {
		want = append(want, fmt.Sprintf("%s=%d", key, v))
	}
	var got []string
	for key, v := range l.all() {
		got = append(got, key+"="+v)
	}
	if a, b := sortedText(got), sortedText(want); a != b {
		x.t.Errorf("seed %d: the store has %s, in order it would be %s", seed, a, b)
	}
	return committed, requests
}

func sortedText(s []string) string {
	slices.Sort(s)
	return strings.Join(s, " ")
}

// seeds returns how many histories a property is tried with; BOTNODE_STORE_SEEDS
// changes it.
func seeds(t *testing.T) uint64 {
	s := os.Getenv("BOTNODE_STORE_SEEDS")
	if s == "" && testing.Short() {
		return 15
	}
	if s == "" {
		return 40
	}
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Whatever handlers do at the same time, fail and hang, on nodes that lag behind: what is committed is what they would
// have come to one after the other, and each of them was told what was so in its position.
func TestCommittedHandlersHaveAnOrder(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes, keys, phases, writes int
		lists, ranges, faults       bool
		loseEvery                   int64
		repeats                     float64 // of requests, at most, for each that is needed
	}{
		"calm":              {nodes: 1, keys: 3, phases: 1, repeats: 0.02},
		"lists":             {nodes: 1, keys: 3, phases: 1, lists: true, repeats: 0.02},
		"several requests":  {nodes: 1, keys: 3, phases: 3, repeats: 1.5},
		"writes":            {nodes: 1, keys: 3, phases: 2, writes: 20, repeats: 1.5},
		"nodes":             {nodes: 2, keys: 3, phases: 2, writes: 10, repeats: 3},
		"faults":            {nodes: 2, keys: 4, phases: 3, writes: 10, lists: true, faults: true, repeats: 4},
		"ranges":            {nodes: 1, keys: 3, phases: 1, ranges: true, repeats: 0.1},
		"ranges and faults": {nodes: 2, keys: 4, phases: 2, writes: 10, ranges: true, faults: true, repeats: 4},
		"lost proposals":    {nodes: 2, keys: 3, phases: 2, writes: 10, faults: true, loseEvery: 5, repeats: 4},
	} {
		t.Run(name, func(t *testing.T) {
			var total struct{ needed, sent int } // requests
			for seed := range seeds(t) {
				synctest.Test(t, func(t *testing.T) {
					x := &chaos{t: t, keys: tt.keys, phases: tt.phases}
					x.lists, x.ranges, x.faults = tt.lists, tt.ranges, tt.faults
					l := newLedger(t)
					l.m.Strict = false
					for i := range tt.nodes {
						x.nodes = append(x.nodes, stageOn(l, time.Duration(i)*4*time.Millisecond, map[string]handler{"h": x.handler(i, seed)}))
						x.nodes[i].loseEvery = tt.loseEvery
					}
					const events = 40
					x.run(seed, events, tt.writes)
					committed, needed := x.judge(seed)
					l.close()
					for i, s := range x.nodes {
						s.empty(fmt.Sprintf("seed %d, node %d", seed, i))
					}
					total.needed += needed
					for _, s := range x.nodes {
						total.sent += int(s.requests.Load())
					}
					if !tt.faults && committed != events*tt.nodes {
						t.Errorf("seed %d: %d committed", seed, committed)
					}
				})
				if t.Failed() {
					return
				}
			}
			repeated := float64(total.sent-total.needed) / float64(total.needed)
			t.Logf("%d requests were needed, and %.2f of each repeated", total.needed, repeated)
			if repeated > tt.repeats {
				t.Errorf("more than %.2f", tt.repeats)
			}
		})
	}
}
