package forward

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestProposerKeepsOrder(t *testing.T) {
	for _, where := range []string{"leader", "follower"} {
		simtest.Sub(t, where, func(t *testing.T) {
			c := newCluster(t, 3, 0)
			n := c.Leader()
			if where == "follower" {
				n = c.Follower()
			}
			p := c.proposer(n, func(o *Options) { o.MaxBatchBytes = 100 })
			const total = 500
			var wg sync.WaitGroup
			var order []int // written by the proposer's one goroutine
			before := n.LastIndex()
			for i := range total {
				wg.Add(1)
				submit := p.Submit
				if i/70%2 == 1 { // several batches in a row wait at the leader, and the last ones do
					submit = p.SubmitShared
				}
				submit(fmt.Appendf(nil, "e%d v", i), func(res []byte, err error) {
					defer wg.Done()
					if err != nil || string(res) != fmt.Sprintf("ok e%d", i) {
						t.Errorf("command %d: %q, %v", i, res, err)
					}
					order = append(order, i)
				})
			}
			wg.Wait()
			c.EnsureSame()
			_, applied := n.state.read()
			for i := range total {
				if applied[i] != fmt.Sprintf("e%d", i) {
					t.Fatalf("applied[%d] = %s", i, applied[i])
				}
			}
			if used := n.LastIndex() - before; used >= total/2 || used < total*8/100/2 {
				t.Errorf("%d commands made %d entries", total, used)
			}
			if len(order) != total {
				t.Errorf("%d outcomes", len(order))
			}
		})
	}
}

// TestIdleProposerSendsAtOnce: a proposal that needs no timer takes no time on the virtual clock.
func TestIdleProposerSendsAtOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, 0)
		p := c.proposer(c.Leader(), nil)
		for i := range 20 {
			start := time.Now()
			if _, err := p.Propose(t.Context(), fmt.Appendf(nil, "e%d v", i)); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(start); took > 0 {
				t.Errorf("proposal %d took %v: there is a timer in the way", i, took)
			}
		}
	})
}

func TestProposerSurvivesLeaderKills(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 5, 0)
		first := c.Leader()
		n := c.Follower()
		p := c.proposer(n, nil)
		ctx := c.Context()
		var wg sync.WaitGroup
		for w := range 4 {
			wg.Go(func() {
				for i := range 100 {
					id := fmt.Sprintf("w%d-%d", w, i)
					if res, err := p.Propose(ctx, []byte(id+" v")); err != nil || string(res) != "ok "+id {
						t.Errorf("%s: %q, %v", id, res, err)
						return
					}
				}
			})
		}
		wait.Until(t, "progress", func() bool { _, applied := n.state.read(); return len(applied) > 40 })
		c.Kill(first, true)
		if second := c.Leader(); second != n {
			wait.Until(t, "more progress", func() bool { _, applied := n.state.read(); return len(applied) > 120 })
			c.Kill(second, true)
		}
		wg.Wait()
		c.EnsureSame()
		_, applied := n.state.read()
		next := map[string]int{}
		for _, id := range applied { // each worker waits for its command, so its own stay in order
			w, num, _ := strings.Cut(id, "-")
			if num != fmt.Sprint(next[w]) {
				t.Fatalf("%s applied out of order", id)
			}
			next[w]++
		}
		if len(applied) != 400 {
			t.Errorf("%d commands applied, want 400", len(applied))
		}
	})
}

func TestProposerErrors(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, 0)
		n := c.Leader()
		p := c.proposer(n, func(o *Options) { o.HoldTimeout = 50 * time.Millisecond; o.QueueBytes = 100 })
		c.Partition(n)
		outcome := make(chan error, 1)
		p.Submit([]byte("a 1"), func(_ []byte, err error) { outcome <- err })
		if err := <-outcome; !errors.Is(err, consensus.ErrUnknownOutcome) || consensus.NotAppended(err) {
			t.Errorf("without a quorum: %v", err)
		}
		wait.Until(t, "that no leader is known", func() bool { return !n.Leader().Known })
		p.Submit([]byte("b 1"), func(_ []byte, err error) { outcome <- err })
		if err := <-outcome; !errors.Is(err, consensus.ErrNoLeader) || !consensus.NotAppended(err) {
			t.Errorf("without a leader: %v", err)
		}
		ride := func() error {
			p.SubmitRider([]byte("r 1"), func(_ []byte, err error) { outcome <- err })
			return <-outcome
		}
		if err := ride(); !errors.Is(err, consensus.ErrNoLeader) {
			t.Fatalf("a rider without a leader: %v", err)
		}
		c.Heal(n)
		c.Leader()
		ctx := c.Context()
		if res, err := p.Propose(ctx, []byte("a 1")); err != nil || string(res) != "ok a" {
			t.Errorf("after healing: %q, %v", res, err)
		}
		if err := p.Close(); err != nil {
			t.Error(err)
		}
		p.Submit([]byte("c 1"), func(_ []byte, err error) { outcome <- err })
		if err := <-outcome; !errors.Is(err, consensus.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
		if _, err := p.Propose(ctx, []byte("c 1")); !errors.Is(err, consensus.ErrClosed) {
			t.Errorf("propose after Close: %v", err)
		}
		if err := ride(); !errors.Is(err, consensus.ErrClosed) {
			t.Errorf("a rider after Close: %v", err)
		}
	})
}

func TestProposerBackPressure(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 0, 0)
		n := c.Start("n1") // not bootstrapped: no leader ever
		p := c.proposer(n, func(o *Options) { o.QueueBytes = 10; o.HoldTimeout = time.Hour })
		nop := func([]byte, error) {}
		if err := p.SubmitContext(t.Context(), []byte("123456"), nop); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		err := p.SubmitContext(ctx, []byte("123456"), nop)
		if !errors.Is(err, consensus.ErrBusy) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("full queue: %v", err)
		}
		done := make(chan error, 1)
		go p.Submit([]byte("123456"), func(_ []byte, err error) { done <- err })
		if err := n.Bootstrap(); err != nil { // a leader drains the queue
			t.Fatal(err)
		}
		if err := <-done; err != nil {
			t.Errorf("blocked command: %v", err)
		}
	})
}

func TestProposerNeverStarted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 0, 0)
		p := New(Options{Raft: c.Start("n1").Raft})
		called := false
		p.Submit([]byte("a"), func(_ []byte, err error) { called = errors.Is(err, consensus.ErrClosed) })
		_ = p.Close()
		_ = p.Close()
		if !called {
			t.Error("done was not called with consensus.ErrClosed")
		}
	})
}

func TestFollowersReadLinearizably(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, 0)
		n := c.Follower()
		p := c.proposer(n, nil)
		at, _, err := c.Leader().Propose(encode([][]byte{[]byte("a 1")})).Result()
		if err != nil {
			t.Fatal(err)
		}
		index, err := p.LinearizableIndex(t.Context())
		if err != nil || index < at {
			t.Fatalf("index %d, %v; want at least %d", index, err, at)
		}
		err = n.WaitApplied(t.Context(), index)
		if value, _ := n.state.read(); err != nil || value != "1" {
			t.Errorf("read %q, %v", value, err)
		}
	})
}

func TestAcceptorHoldsBackAndRefuses(t *testing.T) {
	t.Parallel()
	var proposed, refused []string
	entry := func(name string) heldEntry {
		return heldEntry{entry: []byte(name), reply: func(b []byte, _ error) {
			if len(b) == 1 && b[0] == gotNotLeader {
				refused = append(refused, name)
			}
		}}
	}
	s := newSender()
	accept := func(session, stream, seq uint64, name string) {
		s.accept(position{session, stream, seq}, entry(name), func(e heldEntry) { proposed = append(proposed, string(e.entry)) })
	}
	accept(1, 1, 2, "c")
	accept(1, 1, 1, "b")
	accept(1, 1, 0, "a")
	accept(1, 1, 0, "late")
	accept(1, 1, 4, "lonely")
	accept(1, 2, 0, "d") // a new stream gives up on what is held
	accept(1, 1, 3, "old stream")
	accept(9, 1, 0, "e") // a new life
	accept(1, 2, 1, "old life")
	accept(1, 3, 0, "older life")
	accept(9, 1, 1, "f") // whose stream goes on
	if got := strings.Join(proposed, " "); got != "a b c d e f" {
		t.Errorf("proposed %s", got)
	}
	if got := strings.Join(refused, ", "); got != "late, lonely, old stream, old life, older life" {
		t.Errorf("refused %s", got)
	}
	for i := range uint64(heldMax) {
		accept(9, 1, 10+i, "far")
	}
	refused = nil
	accept(9, 1, 99, "too many")
	if len(refused) != 1 {
		t.Errorf("refused %v", refused)
	}
}

// Proposing waits while raft's queue is full, and the sender's next entry may come over a new connection meanwhile.
// With a sync.Mutex the virtual clock would stand still, and the test would hang.
func TestAnEntryWaitsUntilThePreviousOneIsProposed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newSender()
		began, hasRoom := make(chan struct{}), time.After(time.Second)
		var proposed []string
		go s.accept(position{1, 1, 0}, heldEntry{}, func(heldEntry) {
			close(began)
			<-hasRoom
			proposed = append(proposed, "first")
		})
		<-began
		s.accept(position{1, 1, 1}, heldEntry{}, func(heldEntry) { proposed = append(proposed, "second") })
		if got := strings.Join(proposed, " "); got != "first second" {
			t.Errorf("proposed %s", got)
		}
	})
}

func FuzzDecodeForwarded(f *testing.F) {
	f.Add(encodeEntry(position{1, 2, 3}, []byte("entry"))[1:])
	f.Add(encodeOutcome(7, []byte("res"), nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, entry, err := decodeEntry(b); err == nil {
			q, again, err := decodeEntry(encodeEntry(p, entry)[1:])
			if err != nil || q != p || string(again) != string(entry) {
				t.Fatalf("%+v %q became %+v %q, %v", p, entry, q, again, err)
			}
		}
		if index, res, err := decodeOutcome(b); err == nil {
			i, again, err := decodeOutcome(encodeOutcome(index, res, nil))
			if err != nil || i != index || string(again) != string(res) {
				t.Fatalf("%d %q became %d %q, %v", index, res, i, again, err)
			}
		} else if !errors.Is(err, consensus.ErrUnknownOutcome) && !consensus.NotAppended(err) {
			t.Fatalf("an error of no class: %v", err)
		}
	})
}
