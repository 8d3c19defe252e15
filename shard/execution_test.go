package shard

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// oneEntry gives refJoe's program handlers, and an entry for them.
func oneEntry(p *fakeProposer, handlers ...string) {
	p.do(&fsm.RegisterHandlers{Node: refJoe, Bots: []fsm.BotHandlers{{Bot: "default", Handlers: []fsm.Interest{
		{Type: discord.EventMessageCreate, Handlers: handlers},
	}}}})
	p.do(&fsm.Events{
		Bot: "default", Shard: testShard, Epoch: 1, SID: "s", Prev: 1,
		Evs: []fsm.Event{{S: 2, Type: discord.EventMessageCreate, Lane: 7, Raw: []byte(`{}`)}},
	})
}

// calls counts the runs of each handler.
type calls struct {
	mu sync.Mutex
	of map[string]int
}

func (c *calls) add(handler string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = make(map[string]int)
	}
	c.of[handler]++
	return c.of[handler]
}

func (c *calls) get(handler string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[handler]
}

// A handler that is done, and whose acknowledgement has no answer for longer than
// any handler may take, is not given up: its lane would wait for ever.
func TestSlowCommitIsNoHangingHandler(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs calls
		m, p := started(t, 0, func(d Delivery) Outcome {
			runs.add(d.Handler)
			return Outcome{Writes: []fsm.KVChange{{Key: "k", Value: []byte("v")}}}
		})
		m.disp.grace = time.Millisecond
		var lost atomic.Int32
		p.losing(func(c fsm.Command) bool {
			_, done := c.(*fsm.Done)
			return done && lost.Add(1) < 20
		})
		oneEntry(p, "quick")
		awaitDone(t, p)
		if n := runs.get("quick"); n != 1 || fails(p) > 0 {
			t.Errorf("%d runs, %d failures", n, fails(p))
		}
	})
}

// A link that reaches the log before its predecessor is proposed again, and its transaction doesn't end meanwhile.
func TestEarlyLinkIsProposedAgain(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var seen calls
		predecessorMayEnd := make(chan struct{})
		_, p := started(t, 0, func(d Delivery) Outcome {
			if d.Handler == "a" {
				<-predecessorMayEnd
				return Outcome{Writes: []fsm.KVChange{{Key: "k", Value: []byte("a")}}}
			}
			seen.add("run")
			out := Outcome{
				Writes:   []fsm.KVChange{{Key: "k", Value: []byte("b")}},
				Link:     fsm.Link{After: []fsm.RunID{{Shard: d.Entry.Shard, Pos: d.Entry.Pos, Handler: "a"}}},
				Proposed: func() { seen.add("proposal") },
				End:      func(committed bool) { seen.add(fmt.Sprint("committed: ", committed)) },
			}
			out.Again = func() (Outcome, bool) {
				if seen.add("again") == 1 {
					close(predecessorMayEnd)
				}
				time.Sleep(time.Millisecond) // on the virtual clock, so the predecessor commits first
				return out, true
			}
			return out
		})
		p.do(&fsm.Rules{N: fsm.RulesChains})
		oneEntry(p, "a", "b")
		awaitDone(t, p)
		synctest.Wait()
		want := map[string]int{"run": 1, "proposal": 2, "again": 1, "committed: true": 1}
		if !maps.Equal(seen.of, want) {
			t.Errorf("got %v, want %v", seen.of, want)
		}
	})
}

// A handler that doesn't return is given up, and the one before it, whose
// acknowledgement is on its way still, doesn't run again.
func TestHangingHandlerRepeatsNoOther(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs calls
		hang := make(chan struct{})
		m, p := started(t, 0, func(d Delivery) Outcome {
			if runs.add(d.Handler) == 1 && d.Handler == "quick" {
				<-hang
			}
			return Outcome{}
		})
		t.Cleanup(func() { close(hang) })
		m.disp.grace = time.Millisecond
		var lost atomic.Int32
		p.losing(func(c fsm.Command) bool {
			d, done := c.(*fsm.Done)
			return done && d.Handler == "a" && lost.Add(1) < 20
		})
		oneEntry(p, "a", "quick")
		awaitDone(t, p)
		if a, quick := runs.get("a"), runs.get("quick"); a != 1 || quick != 2 || fails(p) != 1 {
			t.Errorf("runs: a %d, quick %d; %d failures", a, quick, fails(p))
		}
	})
}

// An operator retries one handler's dead letter while another handler runs: that
// one, which succeeds, doesn't run again.
func TestRetryRepeatsNoOther(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs calls
		begun, goOn := make(chan struct{}), make(chan struct{})
		m, p := started(t, 0, func(d Delivery) Outcome {
			n := runs.add(d.Handler)
			switch {
			case d.Handler == "a" && n == 1:
				return Outcome{Err: ErrNoHandler}
			case d.Handler == "z" && n == 1:
				return Outcome{Err: errors.New("later")}
			case d.Handler == "z" && n == 2:
				close(begun)
				<-goOn
			}
			return Outcome{}
		})
		var lost atomic.Int32
		p.losing(func(c fsm.Command) bool {
			d, done := c.(*fsm.Done)
			return done && d.Handler == "z" && lost.Add(1) < 20
		})
		oneEntry(p, "a", "z")
		<-begun
		p.do(&fsm.ResolveDeadLetter{Bot: "default", Pos: 1, Retry: true})
		close(goOn)
		wait.Until(t, "the entry is done", func() bool { left, dead := pending(m.o.Machine); return left+dead == 0 })
		if got := []int{runs.get("a"), runs.get("z")}; !slices.Equal(got, []int{2, 2}) {
			t.Errorf("runs of a and z: %v", got)
		}
	})
}

// On a follower the log shows that a handler is done before the leader's answer
// comes: its writes are committed all the same.
func TestLateAnswerIsNoRefusal(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ended := make(chan bool, 1)
		m, p := started(t, 0, func(Delivery) Outcome {
			return Outcome{Writes: []fsm.KVChange{{Key: "k", Value: []byte("v")}}, End: func(ok bool) { ended <- ok }}
		})
		p.answering(func(c fsm.Command) {
			if _, done := c.(*fsm.Done); done {
				wait.Until(t, "it is applied", func() bool {
					left, _ := m.Handling()
					return left == 0
				})
			}
		})
		oneEntry(p, "h")
		if !<-ended {
			t.Error("committed writes are reported as refused")
		}
	})
}

// TestFailuresDontFloodTheLog: a handler that fails at everything is told of at once, and
// then once a minute, as are its dead letters, however long its errors are.
func TestFailuresDontFloodTheLog(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const events, attempts = 50, 3
		text := strings.Repeat("x", 1<<20)
		m, p := started(t, events, func(d Delivery) Outcome {
			if d.Attempt == attempts {
				panic(text)
			}
			return Outcome{Err: errors.New(text)}
		})
		wait.Until(t, "all are given up", func() bool { _, dead := pending(m.o.Machine); return dead == events })
		check := func(when, code string, last bool, wantLines, wantTimes int) {
			t.Helper()
			lines, times := 0, 0
			for _, e := range p.coded(code) {
				f := e.ContextMap()
				if isLast, _ := f["last"].(bool); isLast != last {
					continue
				}
				n, _ := f["times"].(int64)
				lines, times = lines+1, times+int(n)
				if size := len(fmt.Sprint(f)); size > 20_000 {
					t.Errorf("%s: a line of %d bytes", code, size)
				}
			}
			if lines != wantLines || times != wantTimes {
				t.Errorf("%s, %s (last: %t): %d lines about %d, want %d about %d", when, code, last, lines, times,
					wantLines, wantTimes)
			}
		}
		check("at first", "handler_failed", false, 1, 1)
		check("at first", "handler_failed", true, 1, 1)
		check("at first", "handler_panicked", false, 1, 1)
		m.Stop()
		check("in the end", "handler_failed", false, 2, (attempts-1)*events)
		check("in the end", "handler_failed", true, 2, events)
		check("in the end", "handler_panicked", false, 2, events)
	})
}
