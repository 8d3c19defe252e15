package drafts

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// call is a handler's transaction at an event.
type call struct {
	context.Context
	kv    *Txn
	entry *fsm.Entry
}

// KV returns the store as the handler sees it.
func (c *call) KV() *Txn { return c.kv }

// Position returns the event's position in the journal.
func (c *call) Position() uint64 { return c.entry.Pos }

type handler func(*call) error

// update changes a key's JSON value by a function.
func update[T any](kv *Txn, key string, f func(*T) error) (last T, err error) {
	err = kv.Update(key, JSON(key, f, &last))
	return last, err
}

// stage runs handlers side by side as package shard does, with requests and
// commits that take their time. It is for a bubble of synctest.
type stage struct {
	*ledger
	node     fsm.NodeRef
	own      *Drafts      // of the node
	here     *fsm.Machine // the node's, which may be behind
	handlers map[string]handler

	request, commit time.Duration // how long one takes
	requests        atomic.Int64
	proposals       atomic.Int64
	conflicts       atomic.Int64 // at the commit or before it, after requests
	tooEarly        atomic.Int64 // links that have reached the log before their predecessors
	loseEvery       int64        // if not 0, one of so many proposals is lost, and made again later

	proposing    sync.Mutex    // guards lastProposal
	lastProposal chan struct{} // closed when the node's newest proposal is applied
}

func newStage(t *testing.T, handlers map[string]handler) *stage {
	l := newLedger(t)
	l.m.Strict = false
	return stageOn(l, 0, handlers)
}

// stageOn returns a further node that uses a store, behind by up to a time.
func stageOn(l *ledger, lag time.Duration, handlers map[string]handler) *stage {
	s := &stage{ledger: l, own: l.drafts, here: l.m, handlers: handlers, request: 100 * time.Millisecond, commit: 3 * time.Millisecond}
	s.node = fsm.NodeRef{ID: "joe", Inc: 1}
	if l.stages++; l.stages > 1 {
		s.node.ID = fmt.Sprint("node", l.stages)
		l.apply(&fsm.Up{Node: s.node})
	}
	if lag > 0 {
		s.here = l.follow(lag)
		s.own = draftsOn(s.here)
	}
	return s
}

// arrive waits until the node has an entry.
func (s *stage) arrive(e *fsm.Entry) {
	s.await(func(b *fsm.Bot) bool {
		_, there := b.Entry(e.Shard, e.Pos)
		return there
	})
}

// await waits until the node's state meets a condition.
func (s *stage) await(condition func(*fsm.Bot) bool) {
	for there := false; !there; {
		changed := s.here.Changed()
		s.here.View(func(_ uint64, st *fsm.State) {
			if b := st.Bot("default"); b != nil {
				there = condition(b)
			}
		})
		if !there {
			<-changed
		}
	}
}

// call gives a handler its transaction, and gives it up if it doesn't return.
func (s *stage) call(e *fsm.Entry, name string) shard.Outcome {
	ctx, cancel := context.WithTimeout(s.t.Context(), 30*time.Second)
	defer cancel()
	outcome := make(chan shard.Outcome, 1)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				outcome <- shard.Outcome{Err: fmt.Errorf("panic: %v", p)}
			}
		}()
		out, _ := s.own.Handle(ctx, e, name, func(kv *Txn) shard.Outcome {
			return shard.Outcome{Err: s.handlers[name](&call{Context: ctx, kv: kv, entry: e})}
		})
		outcome <- out
	}()
	select {
	case out := <-outcome:
		return out
	case <-time.After(35 * time.Second):
		go func() {
			if out := <-outcome; out.End != nil {
				out.End(false)
			}
		}()
		return shard.Outcome{Err: errors.New("it did not return")}
	}
}

// send is a request to Discord.
func (s *stage) send(c *call) error {
	if err := c.kv.BeforeRequest(); err != nil {
		return err
	}
	s.requests.Add(1)
	select {
	case <-time.After(s.request):
		return nil
	case <-c.Done():
		return context.Cause(c)
	}
}

// empty fails the test if the node still keeps something of handlers that are over.
func (s *stage) empty(what string) {
	d := s.own
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropApplied()
	d.release(&Txn{d: d, runState: runState{entry: new(fsm.Entry)}})
	if len(d.queues)+d.index.Len()+len(d.rangeTxns)+len(d.ended)+len(d.reruns.owners)+len(d.reruns.conflicts)+len(d.locks) > 0 {
		s.t.Errorf("%s: left behind: %d lines, %d listers, %d turns, %d claims, %d gates",
			what, len(d.queues), len(d.rangeTxns), len(d.ended), len(d.reruns.owners), len(d.locks))
	}
	if len(d.turns) > 0 {
		s.t.Errorf("%s: a turn to recompute has not ended: %+v", what, d.turns)
	}
}

// errDropped is the end of a transaction whose entry somebody else has settled.
var errDropped = errors.New("the entry is gone")

// handle has a handler deal with an event of its own. It returns the handler's error.
func (s *stage) handle(handler string) error {
	e := s.entryAt(s.node)
	s.arrive(e)
	var out shard.Outcome
	for range 200 {
		again := false
		if out.Again != nil {
			out, again = out.Again()
		}
		if !again {
			if out = s.call(e, handler); out.Err != nil {
				return out.Err
			}
		}
		if out.Settle != nil {
			if out, again = out.Settle(s.t.Context()); !again {
				s.conflicts.Add(1)
				continue
			}
		}
		res := s.propose(e, out)
		s.await(func(b *fsm.Bot) bool { return b.KVRev() >= res.Version })
		if res.Code == fsm.Gap {
			s.tooEarly.Add(int64(min(1, len(out.Link.After))))
			continue
		}
		if out.End != nil {
			out.End(res.Code == fsm.OK)
		}
		switch res.Code {
		case fsm.OK:
			return nil
		case fsm.Conflict:
			s.conflicts.Add(1)
			time.Sleep(time.Millisecond)
		default:
			return fmt.Errorf("%w: %+v", errDropped, res)
		}
	}
	return errors.New("too many conflicts")
}

// propose commits an outcome after the node's earlier proposals, as a proposer does.
func (s *stage) propose(e *fsm.Entry, out shard.Outcome) fsm.Result {
	proposed := func() {
		if out.Proposed != nil {
			out.Proposed()
		}
	}
	if n := s.proposals.Add(1); s.loseEvery > 0 && n%s.loseEvery == 0 {
		proposed()
		time.Sleep(3 * s.commit)
	}
	applied := make(chan struct{})
	defer close(applied)
	s.proposing.Lock()
	previous := s.lastProposal
	s.lastProposal = applied
	s.proposing.Unlock()
	proposed()
	time.Sleep(s.commit)
	if previous != nil {
		<-previous
	}
	return s.done(e, out)
}

// crowd has n handlers of a name run at once.
func (s *stage) crowd(n int, handler string) {
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			if err := s.handle(handler); err != nil {
				s.t.Error(err)
			}
		})
	}
	all.Wait()
}

// Any number of handlers may count with one key and tell their users: each number
// is told once, at once, and no request is repeated.
func TestCrowdCountsWithOneKey(t *testing.T) {
	for _, n := range []int{60, 1000} {
		for name, count := range map[string]func(kv *Txn) (int, error){
			"increment": func(kv *Txn) (int, error) { v, err := kv.Increment("n", 1); return int(v), err },
			"update":    func(kv *Txn) (int, error) { return update(kv, "n", func(n *int) error { *n++; return nil }) },
			"swap": func(kv *Txn) (int, error) {
				old, err := kv.Get("n")
				if err != nil && !errors.Is(err, ErrNotFound) {
					return 0, err
				}
				sum, err := plus("n", old, 1)
				if err != nil {
					return 0, err
				}
				if ok, err := kv.CompareAndSwap("n", old, sum); !ok || err != nil {
					return 0, fmt.Errorf("not swapped: %w", err)
				}
				v, err := number(sum)
				return int(v), err
			},
		} {
			for _, deferred := range []bool{false, true} {
				if deferred && name == "swap" {
					continue // after a request, somebody else may come between the reading and the writing
				}
				t.Run(fmt.Sprintf("%s/%d/deferred=%v", name, n, deferred), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { crowdCounts(t, n, deferred, count) })
				})
			}
		}
	}
}

func crowdCounts(t *testing.T, n int, deferred bool, count func(*Txn) (int, error)) {
	var mu sync.Mutex
	told := make(map[int]int)
	begun := time.Now()
	var answered time.Duration
	var s *stage
	s = newStage(t, map[string]handler{"h": func(c *call) error {
		if deferred {
			if err := s.send(c); err != nil {
				return err
			}
		}
		v, err := count(c.KV())
		if err != nil {
			return err
		}
		if err := s.send(c); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		told[v]++
		answered = time.Since(begun)
		return nil
	}})
	s.crowd(n, "h")
	want := n
	if deferred {
		want = 2 * n
	}
	t.Logf("%d handlers: answered after %v, committed after %v; %d requests repeated, %d proposals, %d conflicts",
		n, answered, time.Since(begun), int(s.requests.Load())-want, s.proposals.Load(), s.conflicts.Load())
	if got := s.all()["n"]; got != fmt.Sprint(n) {
		t.Errorf("the count is %s", got)
	}
	for v := range n {
		if told[v+1] != 1 {
			t.Errorf("%d was told %d times", v+1, told[v+1])
		}
	}
	if again := int(s.requests.Load()) - want; again > 0 {
		t.Errorf("%d requests were repeated", again)
	}
	if answered > time.Second {
		t.Errorf("the last answer came after %v", answered)
	}
}
