package consensus

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

var stressSeeds = flag.Uint64("stress-seeds", 2, "clusters in TestPurgeUnderStress")

// TestPurgeUnderStress purges random nodes among proposals, partitions and restarts. The seed selects the size of the
// cluster, the stores and the steps, but not how they interleave.
func TestPurgeUnderStress(t *testing.T) {
	const steps = 40
	for seed := range *stressSeeds {
		simtest.Sub(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newStress(t, seed)
			for range steps {
				s.load()
				s.step()
			}
			s.converge()
			s.check()
		})
	}
}

type stress struct {
	*cluster
	rand *rand.Rand
	ids  []string
	// away lists the nodes that are cut off or dead, in that order of time.
	away []string
	// proposed has the outcome of each entry, at the position that is its id.
	proposed []*Future
	purges   sync.WaitGroup
	// applied maps an index to the entry that was first applied there, on any node.
	applied sync.Map
}

// comparedMachine fails the test if a node applies an entry twice, or another one than the other nodes.
type comparedMachine struct {
	*toyMachine
	s *stress
}

func (m comparedMachine) Apply(index uint64, entry []byte) any {
	if other, _ := m.s.applied.LoadOrStore(index, string(entry)); other != string(entry) {
		m.s.t.Errorf("entry %d is applied as %.10q and as %.10q", index, other, entry)
	}
	id, _, _ := strings.Cut(string(entry), " ")
	m.mu.Lock()
	if m.state.Seen[id] {
		m.s.t.Errorf("%s is applied again, as entry %d", id, index)
	}
	m.mu.Unlock()
	return m.toyMachine.Apply(index, entry)
}

func newStress(t *testing.T, seed uint64) *stress {
	t.Helper()
	s := &stress{rand: rand.New(rand.NewPCG(seed, 0))}
	s.ids = []string{"n1", "n2", "n3", "n4", "n5"}[:3+2*(seed%2)]
	dir, key := simtest.Dir(t), datakey.New()
	s.cluster = newCluster(t, len(s.ids), func(o *Options) {
		o.Memory, o.Dir, o.SegmentBytes, o.Key, o.Encrypt = nil, dir, 64<<10, key, true
		o.LogStore = store.Kinds[s.rand.IntN(len(store.Kinds))]
		o.Machine = comparedMachine{o.Machine.(*toyMachine), s}
	})
	t.Cleanup(s.purges.Wait)
	return s
}

// leaders returns the running nodes that think they lead, also those that are cut off.
func (s *stress) leaders() (out []*testNode) {
	for _, id := range s.ids {
		if n := s.Node(id); !s.Dead(n) && n.IsLeader() {
			out = append(out, n)
		}
	}
	return out
}

// load proposes some entries to each leader, and often waits a moment for the last. It requires no success.
func (s *stress) load() {
	ctx, cancel := context.WithTimeout(s.t.Context(), 200*time.Millisecond)
	defer cancel()
	_ = pause.Poll(ctx, 5*time.Millisecond, func() bool { return len(s.leaders()) > 0 })
	var last *Future
	for _, n := range s.leaders() {
		for range 1 + s.rand.IntN(8) {
			last = n.Propose(fmt.Appendf(nil, "%d %s", len(s.proposed), strings.Repeat("x", s.rand.IntN(2000))))
			s.proposed = append(s.proposed, last)
		}
	}
	if last != nil && s.rand.IntN(4) > 0 {
		_, _, _ = last.Wait(ctx)
	}
}

func (s *stress) step() {
	n := s.Node(s.ids[s.rand.IntN(len(s.ids))])
	switch dice := s.rand.IntN(10); {
	case dice < 5:
		s.purges.Go(func() {
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
			defer cancel()
			if !s.Dead(n) {
				s.t.Logf("purge %s: %v", n.id, n.Purge(ctx)) // it may be overtaken, or lack a leader
			}
		})
	case dice < 7 || len(s.away) > len(s.ids)/2:
		s.bringBack()
	default:
		if l := s.leaders(); len(l) > 0 && s.rand.IntN(2) == 0 {
			n = l[s.rand.IntN(len(l))]
		}
		s.takeAway(n)
	}
}

func (s *stress) takeAway(n *testNode) {
	if slices.Contains(s.away, n.id) {
		return
	}
	s.away = append(s.away, n.id)
	if s.rand.IntN(2) == 0 {
		s.t.Log("cut", n.id)
		s.Partition(n)
		return
	}
	s.t.Log("kill", n.id)
	s.Kill(n, s.rand.IntN(2) == 0)
}

// bringBack reconnects or restarts the node that has been away longest.
func (s *stress) bringBack() {
	if len(s.away) == 0 {
		return
	}
	n := s.Node(s.away[0])
	s.away = s.away[1:]
	s.t.Log("back", n.id)
	s.Heal(n)
	if s.Dead(n) {
		s.Close(n)
		s.Start(n.id)
	}
}

// converge brings all nodes back, and waits until all have applied an entry that follows all others.
func (s *stress) converge() {
	for len(s.away) > 0 {
		s.bringBack()
	}
	s.purges.Wait()
	ctx := s.Context()
	var index uint64
	err := pause.Poll(ctx, 5*time.Millisecond, func() bool {
		for _, n := range s.leaders() {
			if at, _, err := n.proposals.propose(nil).Wait(ctx); err == nil {
				index = at
				return true
			}
		}
		return false
	})
	if err != nil {
		s.t.Fatalf("no leader commits: %v", err)
	}
	for _, n := range s.Live() {
		if err := n.WaitApplied(ctx, index); err != nil {
			s.t.Fatalf("%s has applied %d of %d: %v", n.id, n.AppliedIndex(), index, err)
		}
	}
}

// check compares the nodes with each other, and with what the proposers were told.
func (s *stress) check() {
	nodes := s.Live()
	for _, n := range nodes {
		s.Close(n) // so that every proposal has its outcome
	}
	want := s.Node("n1").toy.read()
	for _, n := range nodes {
		if !slices.Equal(n.toy.read().Applied, want.Applied) {
			s.t.Errorf("%s and n1 have applied different entries", n.id)
		}
	}
	acknowledged := 0
	for id, f := range s.proposed {
		_, _, err := f.Wait(s.t.Context())
		if applied := want.Seen[fmt.Sprint(id)]; err == nil && !applied || NotAppended(err) && applied {
			s.t.Errorf("proposal %d ended with %v, and applied is %v", id, err, applied)
		}
		if err == nil {
			acknowledged++
		}
	}
	s.t.Logf("%d of %d proposals were acknowledged", acknowledged, len(s.proposed))
}
