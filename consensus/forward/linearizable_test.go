package forward

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// registerOp is an operation on the toy register: a write of value, or a read.
type registerOp struct {
	write bool
	value string
}

var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		if op := input.(registerOp); op.write {
			return true, op.value
		}
		return output.(string) == state.(string), state
	},
	Equal: func(a, b any) bool { return a == b },
}

// history records operations for porcupine.
type history struct {
	mu    sync.Mutex
	clock atomic.Int64
	ops   []porcupine.Operation
}

// now orders calls and returns, of which many have the same time on the virtual clock.
func (h *history) now() int64 { return h.clock.Add(1) }

func (h *history) add(client int, op registerOp, call int64, out string, ret int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, porcupine.Operation{ClientId: client, Input: op, Call: call, Output: out, Return: ret})
}

// TestLinearizable runs clients on three surviving nodes of five, which write through proposers and read at a
// linearizable index, while two leaders are killed and one is cut off, and checks the history.
func TestLinearizable(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 5, 0)
		c.Break(nil, nil, memnet.Link{Delay: time.Millisecond, Jitter: time.Millisecond})
		h := new(history)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		clients := 0
		for _, n := range c.Live() {
			p := c.proposer(n, nil)
			for range 2 {
				id := clients
				clients++
				wg.Go(func() { c.registerClient(ctx, h, id, n, p) })
			}
		}
		c.progress(h, 60)
		c.Kill(c.Leader(), true)
		c.progress(h, 60)
		cut := c.Leader()
		c.Partition(cut)
		c.Leader()
		c.progress(h, 30)
		c.Heal(cut)
		c.Kill(c.Leader(), true)
		c.progress(h, 60)
		cancel()
		wg.Wait()
		if !porcupine.CheckOperations(registerModel, h.ops) {
			t.Error("the history is not linearizable")
		}
	})
}

func TestAReadThatWaitsForACutOffLeaderAsksItsSuccessor(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, 0)
		follower := c.Follower()
		p := c.proposer(follower, nil)
		if _, err := p.Propose(t.Context(), []byte("a a")); err != nil {
			t.Fatal(err)
		}
		c.Partition(c.Leader())
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		index, err := p.LinearizableIndex(ctx)
		if err == nil {
			err = follower.WaitApplied(ctx, index)
		}
		if value, _ := follower.state.read(); err != nil || value != "a" {
			t.Errorf("read %q, %v; want a", value, err)
		}
	})
}

func TestNoReadFailsAtAChangeOfLeader(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"transfer": func(c *cluster) {
			if err := c.Leader().TransferLeadership(c.Context(), ""); err != nil {
				c.t.Fatal(err)
			}
		},
		"kill": func(c *cluster) { c.Kill(c.Leader(), true) },
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := newCluster(t, 3, 0)
			c.Break(nil, nil, memnet.Link{Delay: 5 * time.Millisecond})
			first := c.Leader()
			written, _, err := first.Propose(encode([][]byte{[]byte("a 1")})).Result()
			if err != nil {
				t.Fatal(err)
			}
			starting, stopStarting := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer stopStarting()
			var reads atomic.Int64
			for _, n := range c.Live() {
				if name == "kill" && n == first {
					continue
				}
				p := c.proposer(n, nil)
				wait.Until(t, "a leader is known", func() bool { return n.Leader().Known })
				read := func() {
					if index, err := p.LinearizableIndex(t.Context()); err != nil || index < written {
						t.Errorf("%s: index %d, %v; want at least %d", n.ID(), index, err, written)
					}
					reads.Add(1)
				}
				// The reads overlap, so that one begins at each moment of the change.
				wg.Go(func() { pause.Every(starting, 2*time.Millisecond, func(time.Time) { wg.Go(read) }) })
			}
			wait.Until(t, "reads succeed", func() bool { return reads.Load() > 20 })
			change(c)
			if c.Leader() == first {
				t.Fatal("the leader hasn't changed")
			}
			before := reads.Load()
			wait.Until(t, "more reads succeed", func() bool { return reads.Load() > before+100 })
		})
	}
}

func TestAReadWaitsOnlyForAnElectionThatHasJustBegun(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const hold = time.Second
		c := newCluster(t, 3, 0)
		n := c.Leader()
		p := c.proposer(n, func(o *Options) { o.HoldTimeout = hold })
		if _, err := p.LinearizableIndex(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Partition(n)
		wait.Until(t, "no leader is known", func() bool { return !n.Leader().Known })
		timeToFail := func() time.Duration {
			began := time.Now()
			if _, err := p.LinearizableIndex(t.Context()); !errors.Is(err, consensus.ErrNoLeader) {
				t.Errorf("got %v, want %v", err, consensus.ErrNoLeader)
			}
			return time.Since(began)
		}
		if took := timeToFail(); took < hold/2 || took > hold+retryMax {
			t.Errorf("the first read failed after %v, want about %v", took, hold)
		}
		if took := timeToFail(); took > 0 {
			t.Errorf("the second read failed after %v, want at once", took)
		}
	})
}

func TestAReadOnAClosedNodeFailsAtOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, 0)
		n := c.Leader()
		p := c.proposer(n, nil)
		if _, err := p.LinearizableIndex(t.Context()); err != nil {
			t.Fatal(err)
		}
		_ = p.Close()
		c.Close(n)
		began := time.Now()
		if _, err := p.LinearizableIndex(t.Context()); err == nil || time.Since(began) > 0 {
			t.Errorf("got %v after %v, want an error at once", err, time.Since(began))
		}
	})
}

// progress waits for n more operations.
func (c *cluster) progress(h *history, n int) {
	c.t.Helper()
	count := func() int {
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.ops)
	}
	want := count() + n
	wait.Until(c.t, "progress", func() bool { return count() >= want })
}

// registerClient works until its node dies or ctx ends. A write whose outcome is unknown may take effect at any later
// time, so it is recorded as never having returned.
func (c *cluster) registerClient(ctx context.Context, h *history, id int, n *testNode, p *Proposer) {
	for i := 0; pause.For(ctx, time.Millisecond) == nil && !c.Dead(n); i++ {
		call := h.now()
		if rand.IntN(3) == 0 {
			op := registerOp{true, fmt.Sprintf("%d-%d", id, i)}
			if _, err := p.Propose(ctx, []byte(op.value+" "+op.value)); err == nil {
				h.add(id, op, call, "", h.now())
			} else if !consensus.NotAppended(err) {
				h.add(id, op, call, "", 1<<62)
				return // a client has one operation at a time
			}
			continue
		}
		limit, done := context.WithTimeout(ctx, 500*time.Millisecond)
		index, err := p.LinearizableIndex(limit)
		if err == nil {
			err = n.WaitApplied(limit, index)
		}
		done()
		if err == nil {
			value, _ := n.state.read()
			h.add(id, registerOp{}, call, value, h.now())
		}
	}
}
