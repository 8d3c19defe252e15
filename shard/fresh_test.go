package shard

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// ahead is a cluster whose leader answers, having applied more than this node.
type ahead struct {
	fakeCluster
	index uint64
	asked chan struct{}
}

func (c ahead) Call(context.Context, string, []byte) ([]byte, error) {
	c.asked <- struct{}{}
	return binary.AppendUvarint(nil, c.index), nil
}

// A node that was away is not fresh by the leader's answer alone: first it has
// to apply what the leader had applied when it answered.
func TestFreshOnlyWhenCaughtUp(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		machine := fsm.NewMachine()
		p := newFakeProposer(machine)
		c := ahead{fakeCluster{leader: "mike"}, 3, make(chan struct{}, 100)}
		m := NewManager(Options{Self: refJoe, Machine: machine, Proposer: p, Cluster: c})
		p.do(&fsm.Up{Node: refJoe})
		m.Start()
		defer m.Stop()
		<-c.asked
		<-c.asked // the first question was answered and came to nothing
		if m.Fresh() {
			t.Fatal("fresh on a state that is behind the leader's")
		}
		p.do(&fsm.Up{Node: refMike})
		p.do(&fsm.Up{Node: fsm.NodeRef{ID: "robert", Inc: 1}})
		wait.Until(t, "fresh once caught up", m.Fresh)
		// From now on answers keep it fresh, whatever the leader applies meanwhile.
		until := m.freshUntil()
		wait.Until(t, "fresh for longer", func() bool { return m.freshUntil() > until })
	})
}

// runsAway is a cluster whose leader has applied one more entry at each answer.
type runsAway struct {
	fakeCluster
	index uint64
}

func (c *runsAway) Call(context.Context, string, []byte) ([]byte, error) {
	c.index++
	return binary.AppendUvarint(nil, c.index), nil
}

func TestNodeThatStaysBehindBecomesFresh(t *testing.T) {
	for name, gap := range map[string]time.Duration{"answers in a row": 0, "after a silence": time.Second} {
		simtest.Sub(t, name, func(t *testing.T) {
			machine := fsm.NewMachine()
			m := NewManager(Options{Self: refJoe, Machine: machine, Cluster: &runsAway{fakeCluster{leader: "mike"}, 0}})
			ask := func() {
				ctx, cancel := context.WithTimeout(t.Context(), m.o.Timing.Fresh/2)
				defer cancel()
				m.renewFresh(ctx)
			}
			ask()
			newFakeProposer(machine).do(&fsm.Up{Node: refJoe})
			time.Sleep(gap) // on the virtual clock
			ask()
			if m.Fresh() != (gap == 0) {
				t.Errorf("fresh: %v", m.Fresh())
			}
		})
	}
}

// slow is a cluster whose leader takes a while to answer.
type slow struct {
	fakeCluster
	m    *Manager
	came *protocol.Time // when the last question came
}

func (c slow) Call(context.Context, string, []byte) ([]byte, error) {
	*c.came = c.m.now()
	time.Sleep(c.m.o.Timing.Fresh / 2)
	return binary.AppendUvarint(nil, 0), nil
}

// TestFreshFromWhenItAsked: the leader that answers may have been deposed while its
// answer was on the way, and the next one takes what this node has as soon as it
// can't be fresh by what was asked before.
func TestFreshFromWhenItAsked(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m := NewManager(Options{Self: refJoe, Machine: fsm.NewMachine(), Cluster: fakeCluster{}})
		var came protocol.Time
		m.o.Cluster = slow{fakeCluster{leader: "mike"}, m, &came}
		m.renewFresh(t.Context())
		if !m.Fresh() {
			t.Fatal("not fresh")
		}
		if late := m.freshUntil() - (came + m.o.Timing.Fresh); late > 0 {
			t.Errorf("fresh for %v after the question plus %v", late, m.o.Timing.Fresh)
		}
	})
}

// cutOff is a cluster whose leader reaches no majority.
type cutOff struct{ fakeCluster }

var errNoMajority = errors.New("no majority")

func (cutOff) Verify(context.Context, uint64) error { return errNoMajority }

// TestFreshTakesAVerifiedLeader: a node that leads as far as it knows keeps nobody
// fresh, itself included, unless a majority says so.
func TestFreshTakesAVerifiedLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m := NewManager(Options{Self: refJoe, Machine: fsm.NewMachine(), Cluster: cutOff{fakeCluster{leader: "joe"}}})
		m.SetLeadership(1, true)
		if _, err := askFresh(t, m, refMike); !errors.Is(err, errNoMajority) {
			t.Errorf("it answers that it leads: %v", err)
		}
		if m.renewFresh(t.Context()); m.Fresh() {
			t.Error("it is fresh by its own word")
		}
	})
}

// vouching is a cluster whose leader reaches no majority but with the node that asks.
type vouching struct {
	cutOff
	moved bool // the term changes during each request
}

func (vouching) Term() uint64                { return 3 }
func (vouching) Vouched(string, uint64) bool { return true }
func (c vouching) Vouch(uint64) bool         { return !c.moved }

// TestFreshByANodesWord: it replaces the majority's only if the node stays in the leader's term from request to answer.
func TestFreshByANodesWord(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		leads        uint64
		moved, fresh bool
	}{{leads: 3, fresh: true}, {leads: 2}, {leads: 3, moved: true}} {
		c := vouching{cutOff{fakeCluster{leader: "joe"}}, tc.moved}
		m := NewManager(Options{Self: refJoe, Machine: fsm.NewMachine(), Cluster: c})
		m.SetLeadership(tc.leads, true)
		m.renewFresh(t.Context())
		if fresh := m.freshUntil() > 0; fresh != tc.fresh {
			t.Errorf("%+v: fresh is %v", tc, fresh)
		}
	}
}

// inTerm is a cluster in which this node leads in a term.
type inTerm struct {
	fakeCluster
	term uint64
}

func (c inTerm) Verify(_ context.Context, term uint64) error {
	if term != c.term {
		return ErrNotLeading
	}
	return nil
}

// TestFreshTakesTheTermOfTheRules: a node that was deposed and elected again, and has
// not been told so here, may not have applied what was granted in between. Whom it
// answers would take that state for the newest.
func TestFreshTakesTheTermOfTheRules(t *testing.T) {
	t.Parallel()
	m := NewManager(Options{Self: refJoe, Machine: fsm.NewMachine(), Cluster: inTerm{fakeCluster{leader: "joe"}, 5}})
	m.SetLeadership(3, true)
	if _, err := askFresh(t, m, refMike); !errors.Is(err, ErrNotLeading) {
		t.Errorf("an answer by the rules of a term that is over: %v", err)
	}
	m.SetLeadership(5, true)
	if _, err := askFresh(t, m, refMike); err != nil {
		t.Error(err)
	}
}

// withLags is a cluster whose nodes are behind the log.
type withLags struct {
	inTerm
	lags map[string]time.Duration
}

func (c withLags) Lag(id string) time.Duration { return c.lags[id] }

// TestWhoIsFarBehindIsNotFresh: its handlers would see events late, so it has to lose its shards.
func TestWhoIsFarBehindIsNotFresh(t *testing.T) {
	t.Parallel()
	for lag, fresh := range map[time.Duration]bool{0: true, maxLag: true, maxLag + time.Second: false} {
		c := withLags{inTerm{fakeCluster{leader: "joe"}, 3}, map[string]time.Duration{refMike.ID: lag}}
		m := NewManager(Options{Self: refJoe, Machine: fsm.NewMachine(), Cluster: c})
		m.SetLeadership(3, true)
		if err := m.lead.handleFresh(t.Context(), message{Node: refMike}); (err == nil) != fresh {
			t.Errorf("%v behind: %v", lag, err)
		}
	}
}

// stalled is a cluster whose leader, this node, answers no request, as when its disk is slow.
type stalled struct {
	cutOff
	isOnlyVoter bool
}

func (c stalled) LeadsAlone() bool { return c.isOnlyVoter }

func TestOnlyVoterStaysFresh(t *testing.T) {
	for _, isOnlyVoter := range []bool{true, false} {
		simtest.Run(t, func(t *testing.T) {
			m := NewManager(Options{Self: refJoe, Machine: fsm.NewMachine(), Cluster: stalled{isOnlyVoter: isOnlyVoter}})
			if m.Fresh() {
				t.Fatal("fresh before it has ever caught up")
			}
			m.fresh.Store(int64(m.now() + m.o.Timing.Fresh))
			time.Sleep(time.Minute)
			if m.Fresh() != isOnlyVoter {
				t.Errorf("the only voter: %t, fresh: %t", isOnlyVoter, m.Fresh())
			}
		})
	}
}

// frozen is a cluster in which a request holds up its sender's loop, as a stall of the process would.
type frozen struct {
	fakeCluster
	length time.Duration
}

func (c frozen) Call(context.Context, string, []byte) ([]byte, error) {
	time.Sleep(c.length)
	return nil, errors.New("no answer")
}

func TestNodeNoticesItsOwnStalls(t *testing.T) {
	for length, isStall := range map[time.Duration]bool{time.Second: false, 2 * time.Second: true} {
		simtest.Run(t, func(t *testing.T) {
			machine := fsm.NewMachine()
			c := frozen{fakeCluster{leader: "mike"}, length}
			m := NewManager(Options{Self: refJoe, Machine: machine, Proposer: newFakeProposer(machine), Cluster: c})
			m.Start()
			defer m.Stop()
			time.Sleep(time.Minute)
			if hasNoticed := m.stalledAt.Load() != 0; hasNoticed != isStall {
				t.Errorf("rounds of %v count as stalls: %t", length, hasNoticed)
			}
		})
	}
}
