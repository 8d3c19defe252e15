package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// handlerFunc is a program with one handler.
type handlerFunc func(d Delivery) Outcome

func (f handlerFunc) Handle(_ context.Context, d Delivery) Outcome { return f(d) }

func (handlerFunc) Policy(handler string) HandlerPolicy {
	if handler == "stubborn" {
		return HandlerPolicy{Attempts: 5, Backoff: time.Millisecond, Timeout: time.Minute}
	}
	if handler == "quick" {
		return HandlerPolicy{Timeout: time.Millisecond}
	}
	return HandlerPolicy{}
}

var (
	testShard = fsm.ShardKey{Layout: 1}
	testRef   = fsm.ShardRef{Bot: "default", Shard: testShard}
)

// journal gives refJoe a shard with a session, and n messages in one lane.
func journal(t *testing.T, p *fakeProposer, n int) {
	t.Helper()
	for _, c := range []fsm.Command{
		&fsm.Configure{Bot: "default", Config: []byte(`{"max_attempts":3}`)},
		&fsm.Layout{Bot: "default", Total: 1},
		&fsm.Interests{Bot: "default", List: []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{"h"}}}},
		&fsm.Grant{Bot: "default", Shard: testShard, To: refJoe},
		&fsm.Ready{Bot: "default", Shard: testShard, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{"guilds":[]}`)},
	} {
		p.do(c)
	}
	for i := range n {
		s := int64(i + 2)
		p.do(&fsm.Events{
			Bot: "default", Shard: testShard, Epoch: 1, SID: "s", Prev: s - 1,
			Evs: []fsm.Event{{S: s, Type: discord.EventMessageCreate, Lane: 7, Raw: fmt.Appendf(nil, `{"id":"%d"}`, s)}},
		})
	}
	if left, _ := pending(p.machine); left != n {
		t.Fatalf("%d entries pending, want %d", left, n)
	}
}

func pending(m *fsm.Machine) (left, dead int) {
	m.View(func(_ uint64, s *fsm.State) {
		left, _ = s.Bot("default").Pending()
		dead = s.Bot("default").DeadCount()
	})
	return left, dead
}

// awaitDone waits until no entry is pending.
func awaitDone(t *testing.T, p *fakeProposer) {
	t.Helper()
	wait.Until(t, "all entries are done", func() bool {
		left, _ := pending(p.machine)
		return left == 0
	})
}

// withoutDiscord returns a bot that can't reach Discord.
func withoutDiscord(h Handlers) *BotOptions {
	away := errors.New("discord is away")
	return &BotOptions{
		Name: "default", Handlers: h, Token: func() string { return "t" },
		GatewayURL: func(context.Context) (string, error) { return "", away },
		Info:       func(context.Context) (GatewayInfo, error) { return GatewayInfo{}, away },
	}
}

// started returns a manager that runs the handler and is fresh.
func started(t *testing.T, events int, h handlerFunc) (*Manager, *fakeProposer) {
	t.Helper()
	return startedWith(t, events, h, noMetrics{})
}

func startedWith(t *testing.T, events int, h handlerFunc, metrics Metrics) (*Manager, *fakeProposer) {
	t.Helper()
	m, p := newTestManager(t, withoutDiscord(h))
	m.o.Metrics = metrics
	journal(t, p, events)
	lead(t, m)
	return m, p
}

func fails(p *fakeProposer) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.submitted {
		if _, ok := c.(*fsm.Fail); ok {
			n++
		}
	}
	return n
}

// A handler whose write was refused since this node had lost its leader has
// not failed: the entry starts again, and its attempts don't count.
func TestNotBeingFreshIsNoFailure(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		m, p := started(t, 1, func(Delivery) Outcome {
			if runs.Add(1) <= 5 {
				return Outcome{Err: fmt.Errorf("reply: %w", ErrNotFresh)}
			}
			return Outcome{}
		})
		awaitDone(t, p)
		if _, dead := pending(m.o.Machine); dead > 0 || fails(p) > 0 || runs.Load() != 6 {
			t.Errorf("%d runs, %d failures, %d dead letters; want 6, 0, 0", runs.Load(), fails(p), dead)
		}
	})
}

// Writes that the store refuses are the handler's failure: the entry becomes a
// dead letter and its lane goes on.
func TestRefusedWritesDontWedgeTheLane(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p := started(t, 2, func(d Delivery) Outcome {
			if d.Entry.S == 2 {
				return Outcome{Writes: []fsm.KVChange{{Key: "", Delete: true}}}
			}
			return Outcome{}
		})
		awaitDone(t, p)
		if _, dead := pending(m.o.Machine); dead != 1 {
			t.Errorf("%d dead letters, want 1", dead)
		}
	})
}

// Changes that were reported before the lanes were rebuilt and are taken after
// it must not bring back what is done.
func TestRebuiltLanesIgnoreOlderChanges(t *testing.T) {
	t.Parallel()
	m, p := newTestManager(t)
	journal(t, p, 1)
	var e *fsm.Entry
	var index uint64
	m.o.Machine.View(func(i uint64, s *fsm.State) {
		index = i
		for e = range s.Bot("default").PendingEntries() {
			break
		}
	})
	p.do(&fsm.Done{Bot: "default", Shard: testShard, Pos: e.Pos, Handler: "h", Runner: refJoe})
	m.disp.handleInput(dispatchInput{restored: true})
	m.disp.handleInput(dispatchInput{changes: &fsm.Changes{Added: []*fsm.Entry{e}}, index: index})
	if start, _ := m.disp.lanes.Next(m.now()); len(start) > 0 {
		t.Errorf("entry %d starts although it is done", start[0].Entry.Pos)
	}
}

// A restore that brings the same entries doesn't start again what was finished
// here and is on its way into the log.
func TestRestoreKeepsWhatIsFinished(t *testing.T) {
	t.Parallel()
	entry := func(attempts uint32) *fsm.Entry {
		return &fsm.Entry{Bot: "default", Pos: 1, Shard: testShard, Runner: refJoe, Attempts: attempts, Handlers: []string{"h"}}
	}
	for name, finish := range map[string]func(*protocol.Lanes, *protocol.Run){
		"passed":  func(l *protocol.Lanes, r *protocol.Run) { l.Passed(r) },
		"settled": func(l *protocol.Lanes, r *protocol.Run) { l.Settled(r, false) },
		"failed":  func(l *protocol.Lanes, r *protocol.Run) { l.Failed(r, fsm.HandlerError{}, false, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			l := protocol.NewLanes(refJoe)
			l.Reset(1, []*fsm.Entry{entry(0)})
			start, _ := l.Next(1)
			if len(start) != 1 {
				t.Fatal("the entry doesn't start")
			}
			finish(l, start[0])
			l.Reset(1, []*fsm.Entry{entry(0)})
			if again, _ := l.Next(1); len(again) > 0 {
				t.Error("it starts again after a restore")
			}
			l.Reset(1, []*fsm.Entry{entry(1)})
			if again, _ := l.Next(1); len(again) != 1 {
				t.Error("it doesn't start as another attempt")
			}
		})
	}
}

// A handler that fails again and again takes nothing with it: the others of the
// entry run, once, and the entry is a dead letter for that one alone.
func TestOthersRunWhenOneFails(t *testing.T) {
	for name, write := range map[string]bool{"plain": false, "with writes": true} {
		simtest.Sub(t, name, func(t *testing.T) {
			var before, stubborn, after atomic.Int32
			m, p := started(t, 0, func(d Delivery) Outcome {
				var out Outcome
				switch d.Handler {
				case "stubborn":
					stubborn.Add(1)
					return Outcome{Err: errors.New("no")}
				case "a":
					before.Add(1)
				default:
					after.Add(1)
				}
				if write {
					out.Writes = []fsm.KVChange{{Key: d.Handler, Value: []byte("v")}}
				}
				return out
			})
			oneEntry(p, "a", "stubborn", "z")
			awaitDone(t, p)
			if a, b, c := before.Load(), stubborn.Load(), after.Load(); a != 1 || b != 5 || c != 1 {
				t.Errorf("the handlers ran %d, %d and %d times", a, b, c)
			}
			m.o.Machine.View(func(_ uint64, s *fsm.State) {
				dead := s.Bot("default").DeadLetters()
				if len(dead) != 1 || !slices.Equal(dead[0].Entry.Handlers, []string{"stubborn"}) {
					t.Errorf("dead letters: %+v", dead)
				}
			})
		})
	}
}

// An entry for a handler that the program doesn't have is a dead letter at once.
func TestHandlerThatIsGone(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		_, p := started(t, 1, func(Delivery) Outcome {
			runs.Add(1)
			return Outcome{Err: fmt.Errorf("%w: h", ErrNoHandler)}
		})
		awaitDone(t, p)
		if _, dead := pending(p.machine); dead != 1 || runs.Load() != 1 {
			t.Errorf("%d dead letters after %d tries", dead, runs.Load())
		}
	})
}

// received returns the next value of a channel, which has to come within five seconds.
func received[T any](t *testing.T, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(5 * time.Second):
		t.Fatal("nothing comes")
	}
	return v
}

// runMetrics collects what a manager measures of handlers.
type runMetrics struct {
	noMetrics
	results chan string
}

func (m runMetrics) HandlerEnded(_, _, result string, _ time.Duration) { m.results <- result }
func (m runMetrics) InteractionSkipped(string, string)                 { m.results <- "skipped" }

// Each run of a handler is measured once, by what became of it.
func TestRunsAreMeasured(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		plan := []func() Outcome{
			func() Outcome { panic("no") },
			func() Outcome { return Outcome{Err: errors.New("no")} },
			func() Outcome { return Outcome{Err: fmt.Errorf("reply: %w", ErrNotFresh)} },
			func() Outcome { return Outcome{} },
		}
		var runs atomic.Int32
		measured := runMetrics{results: make(chan string, 10)}
		startedWith(t, 1, func(Delivery) Outcome { return plan[min(int(runs.Add(1)), len(plan))-1]() }, measured)
		for _, want := range []string{ResultPanicked, ResultFailed, ResultCancelled, ResultOK} {
			if got := received(t, measured.results); got != want {
				t.Errorf("measured %s, want %s", got, want)
			}
		}
	})
}

// An event that is skipped as too late is measured as that, and is done with.
func TestLateRunsAreMeasured(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		measured := runMetrics{results: make(chan string, 10)}
		startedWith(t, 1, func(Delivery) Outcome { return Outcome{Late: true} }, measured)
		for _, want := range []string{"skipped", ResultLate} {
			if got := received(t, measured.results); got != want {
				t.Errorf("measured %s, want %s", got, want)
			}
		}
	})
}

// A handler that waits for a limit which Discord has named has not failed, however
// often, and is tried when the wait is over.
func TestKnownWaitIsNoFailure(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		var repeats atomic.Int32
		m, p := started(t, 1, func(d Delivery) Outcome {
			if d.Repeat {
				repeats.Add(1)
			}
			if runs.Add(1) <= 5 {
				return Outcome{Err: errors.New("limited"), Postpone: time.Millisecond}
			}
			return Outcome{}
		})
		awaitDone(t, p)
		if _, dead := pending(m.o.Machine); dead > 0 || fails(p) > 0 || runs.Load() != 6 || repeats.Load() != 5 {
			t.Errorf("%d runs, %d told that they are repeats, %d failures, %d dead letters; want 6, 5, 0, 0",
				runs.Load(), repeats.Load(), fails(p), dead)
		}
	})
}
