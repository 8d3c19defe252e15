package shard

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// lockable is a manager that leads, with a bot.
func lockable(t *testing.T) (*Manager, *fakeProposer) {
	t.Helper()
	m, p := newTestManager(t)
	p.do(&fsm.Configure{Bot: "default", Config: []byte(`{}`)})
	lead(t, m)
	return m, p
}

func lockWithin(t *testing.T, m *Manager, name string) *Held {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	h, err := m.Lock(ctx, "default", name)
	if err != nil {
		t.Fatalf("lock %s: %v", name, err)
	}
	return h
}

func ended(t *testing.T, h *Held) error {
	t.Helper()
	received(t, h.Context().Done())
	return context.Cause(h.Context())
}

func holder(m *Manager, name string) (l fsm.LockState, held bool) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) { l, held = s.Bot("default").LockHolder(name) })
	return l, held
}

func TestLockGoesFromOneToTheNext(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, _ := lockable(t)
		first := lockWithin(t, m, "x")
		short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := m.Lock(short, "default", "x"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("a second holder: %v", err)
		}
		next := make(chan *Held, 1)
		go func() {
			h, err := m.Lock(t.Context(), "default", "x")
			if err == nil {
				next <- h
			}
		}()
		other := lockWithin(t, m, "y") // of another name, at the same time
		first.Release()
		first.Release()
		if err := ended(t, first); !errors.Is(err, errReleased) {
			t.Errorf("ended by %v", err)
		}
		h := received(t, next)
		if h.Fence <= first.Fence {
			t.Errorf("fence %d after %d", h.Fence, first.Fence)
		}
		h.Release()
		wait.Until(t, "nobody holds x", func() bool { _, held := holder(m, "x"); return !held })
		if other.Context().Err() != nil {
			t.Errorf("y ended: %v", context.Cause(other.Context()))
		}
	})
}

// A holder learns that its lock is lost: by its declared death, and by its own
// loss of contact, long before anybody else may hold the lock.
func TestLockIsLost(t *testing.T) {
	simtest.Sub(t, "declared dead", func(t *testing.T) {
		m, p := lockable(t)
		h := lockWithin(t, m, "x")
		p.do(&fsm.Down{Node: refJoe})
		p.do(&fsm.Lock{Bot: "default", Name: "x", Node: refMike})
		if err := ended(t, h); !errors.Is(err, ErrLockLost) {
			t.Errorf("ended by %v", err)
		}
	})
	simtest.Sub(t, "no leader answers", func(t *testing.T) {
		m, _ := lockable(t)
		h := lockWithin(t, m, "x")
		m.SetLeadership(1, false)
		since := time.Now()
		if err := ended(t, h); !errors.Is(err, ErrNotFresh) {
			t.Errorf("ended by %v", err)
		}
		if took := time.Since(since); took > m.o.Timing.Fresh {
			t.Errorf("it took %v: another may have the lock by then", took)
		}
	})
}

// stuckProposer stops taking commands once stuck is set: Submit calls it, and then fails at once.
type stuckProposer struct {
	*fakeProposer
	stuck atomic.Pointer[func()]
}

func (p *stuckProposer) Submit(cmd []byte, done func([]byte, error)) {
	if f := p.stuck.Load(); f != nil {
		(*f)()
		done(nil, errors.New("not taken"))
		return
	}
	p.fakeProposer.Submit(cmd, done)
}

// A holder learns of its loss of contact also while the proposal for another lock is blocked, or refused.
func TestLockIsLostWhileAProposalIsStuck(t *testing.T) {
	for what, blocks := range map[string]bool{"the queue is full": true, "the proposer is closed": false} {
		simtest.Sub(t, what, func(t *testing.T) {
			m, fake := newTestManager(t)
			p := &stuckProposer{fakeProposer: fake}
			m.o.Proposer = p
			p.do(&fsm.Configure{Bot: "default", Config: []byte(`{}`)})
			lead(t, m)
			h := lockWithin(t, m, "x")
			var submitted atomic.Bool
			p.stuck.Store(new(func() {
				if submitted.Store(true); blocks {
					<-t.Context().Done()
				}
			}))
			go func() { _, _ = m.Lock(t.Context(), "default", "y") }()
			wait.Until(t, "the other lock is proposed", submitted.Load)
			m.SetLeadership(1, false)
			if err := ended(t, h); !errors.Is(err, ErrNotFresh) {
				t.Errorf("ended by %v", err)
			}
		})
	}
}

// A lock whose release is in flight isn't handed out: the release may commit while its holder works.
func TestLockIsNotGivenWhileItIsReleased(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p := lockable(t)
		var releases atomic.Int32
		p.losing(func(c fsm.Command) bool {
			_, release := c.(*fsm.Unlock)
			return release && releases.Add(1) < 5
		})
		p.do(&fsm.Lock{Bot: "default", Name: "x", Node: refJoe})
		stray, _ := holder(m, "x")
		wait.Until(t, "its release is proposed", func() bool { return releases.Load() > 0 })
		if h := lockWithin(t, m, "x"); h.Fence <= stray.Fence {
			t.Errorf("fence %d is handed out while fence %d is being released", h.Fence, stray.Fence)
		}
	})
}

func TestLockWithTooLongAName(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, _ := lockable(t)
		lockWithin(t, m, strings.Repeat("x", fsm.MaxKey))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := m.Lock(ctx, "default", strings.Repeat("x", fsm.MaxKey+1)); err == nil ||
			!strings.Contains(err.Error(), "at most 512 bytes") {
			t.Errorf("got %v", err)
		}
	})
}

// A lock that the state gives to this process, and that nobody here wants, is
// given back: a proposal may have been repeated.
func TestStrayLockIsGivenBack(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p := lockable(t)
		p.do(&fsm.Lock{Bot: "default", Name: "stray", Node: refJoe})
		wait.Until(t, "the stray lock is free", func() bool { _, held := holder(m, "stray"); return !held })
	})
}

// Schedules make one entry a time, whatever was missed, and begin with their
// first look; keys go at their time.
func TestChores(t *testing.T) {
	t.Parallel()
	m, p := newTestManager(t)
	every := func(after, until time.Time) (time.Time, bool) {
		at := until.Truncate(time.Minute)
		return at, at.After(after)
	}
	m.bots["default"] = &BotOptions{Name: "default", Schedules: []protocol.Schedule{{Name: "minutely", Due: every}}}
	p.do(&fsm.Configure{Bot: "default", Config: []byte(`{}`)})
	p.do(&fsm.Layout{Bot: "default", Total: 1})
	p.do(&fsm.KVWrite{Bot: "default", ID: 1, Change: fsm.KVChange{Key: "k", Value: []byte("v"), Expires: time.Date(2030, 1, 1, 12, 1, 0, 0, time.UTC).UnixMilli()}})
	loop := m.lead
	loop.leader = protocol.NewLeader(m.o.Timing, m.now())
	at := func(h, m, s int) time.Time { return time.Date(2030, 1, 1, h, m, s, 0, time.UTC) }
	p.do(&fsm.Rules{N: fsm.KnownRules})
	const sure = true
	entries := 0
	for _, step := range []struct {
		wall    time.Time
		sure    bool
		entries int
		keys    int
	}{
		{at(12, 0, 30), sure, 0, 1}, // only marks the beginning
		{at(12, 0, 59), sure, 0, 1},
		{time.Time{}, !sure, 0, 1}, // no majority has told its time
		{at(12, 1, 0), sure, 1, 0},
		{at(12, 1, 1), sure, 1, 0},
		{at(15, 0, 0), sure, 2, 0},  // one for all that was missed
		{at(14, 0, 0), !sure, 2, 0}, // a clock that went back
		{at(14, 1, 0), !sure, 2, 0},
		{at(15, 1, 0), sure, 3, 0},
		{at(15, 1, 0).AddDate(1, 0, 0), sure, 4, 0}, // all clocks are a year ahead
		{at(15, 2, 0), sure, 4, 0},                  // and right again: the schedule is set back
		{at(15, 3, 0), sure, 5, 0},
		{time.Unix(0, 0), sure, 5, 0}, // a machine without a battery for its clock
		{at(15, 3, 30), sure, 5, 0},   // 15:03 has had its run
		{at(15, 4, 0), sure, 6, 0},
	} {
		loop.leader = protocol.NewLeader(m.o.Timing, m.now()) // that has proposed nothing yet
		loop.planTimedWork(step.wall, step.sure)
		for _, a := range loop.leader.TakeActions() {
			p.do(a.(protocol.LeaderPropose).Cmd)
		}
		var runs []*fsm.Entry
		var keys int
		m.o.Machine.View(func(_ uint64, s *fsm.State) {
			runs = slices.Collect(s.Bot("default").PendingEntries())
			keys = s.Bot("default").KVLen()
		})
		for _, e := range runs { // the next run waits for this one
			p.do(&fsm.Done{Bot: "default", Shard: e.Shard, Pos: e.Pos, Handler: "minutely", Runner: e.Runner})
		}
		entries += len(runs)
		if entries != step.entries || keys != step.keys {
			t.Errorf("at %v: %d entries and %d keys, want %d and %d", step.wall, entries, keys, step.entries, step.keys)
		}
	}
}
