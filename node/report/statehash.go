package report

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// HashChecker detects nodes whose states have diverged. Each node remembers the digest of its state at certain log
// entries, the hash points, and the leader compares them. All exported fields are required.
type HashChecker struct {
	State   *replica.Replica
	Machine *fsm.Machine
	Raft    *consensus.Raft
	Peers   *peers.Peers
	// Interval is how often to check whether the state has passed a hash point.
	Interval time.Duration
	Log      *zap.Logger

	differs atomic.Pointer[uint64]
}

// divergedAt returns the hash point at which no majority agrees; nil if there is none.
func (c *HashChecker) divergedAt() *uint64 { return c.differs.Load() }

// answer returns this node's digest at the requested hash point, if it has one, and the newest point it has passed.
func (c *HashChecker) answer(_ context.Context, req peers.Request) (peers.Answer, error) {
	a := peers.Answer{Index: c.Machine.NewestHash().Index}
	if p, ok := c.Machine.HashAt(req.Index); ok {
		a.Hash = &p.Digest
	}
	return a, nil
}

// ask asks a node, which may be this one, for its digest at a hash point.
func (c *HashChecker) ask(ctx context.Context, id string, index uint64) (peers.Answer, error) {
	req := peers.Request{Kind: "hash", Index: index}
	if id == c.Raft.ID() {
		return c.answer(ctx, req)
	}
	addr, _ := c.Peers.Reach(id)
	return c.Peers.Ask(ctx, addr, req)
}

// hashTimeout is how long a leader waits for the others to pass a hash point.
const hashTimeout = 10 * time.Second

// Run has the voters compare their states at each hash point while this node leads. The hash that a majority has goes
// into the log. A node with another hash stops when it applies that entry, even if it is the leader.
func (c *HashChecker) Run(ctx context.Context) {
	pause.Every(ctx, c.Interval, func(time.Time) {
		point := c.Machine.NewestHash()
		var agreed fsm.HashPoint
		c.State.View(func(s *fsm.State) { agreed = s.Agreed() })
		if point.Index > agreed.Index {
			c.agree(ctx, point.Index)
		}
	})
}

// agree asks all voters for their digest at a hash point, and records the majority's. If the voters differ and there is
// no majority, it reports that.
func (c *HashChecker) agree(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, hashTimeout)
	defer cancel()
	votes, voters := c.digestsAt(ctx, index)
	counts := make(map[fsm.Digest]int)
	for id, d := range votes {
		counts[d]++
		if 2*counts[d] > voters {
			c.recordHash(ctx, fsm.HashPoint{Index: index, Digest: d})
			return
		}
		c.Log.Debug("state hash", zap.String("voter", id), zap.Uint64("index", index), zap.Stringer("digest", d))
	}
	if len(counts) > 1 {
		c.differs.Store(&index)
		c.Log.Error("the replicated data differs between nodes, and no majority has the same data",
			zap.String("code", "state_differs"), zap.Uint64("index", index))
	}
}

// recordHash proposes the majority's digest.
func (c *HashChecker) recordHash(ctx context.Context, p fsm.HashPoint) {
	c.differs.Store(nil)
	if _, err := c.State.Propose(ctx, &fsm.StateHash{HashPoint: p}); err != nil {
		c.Log.Debug("failed to commit the checksum of the cluster's state; will retry", zap.Error(err))
	}
}

// digestsAt returns the digests at a hash point, by voter, and the number of voters. It returns as soon
// as a majority agrees, all have answered, or ctx ends.
func (c *HashChecker) digestsAt(ctx context.Context, index uint64) (map[string]fsm.Digest, int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	votes := make(map[string]fsm.Digest)
	voters := 0
	var asking sync.WaitGroup
	servers := c.Raft.Servers()
	for _, s := range servers {
		if s.Voter {
			voters++
		}
	}
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		asking.Go(func() {
			d, err := c.digestOf(ctx, s.ID, index)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			votes[s.ID] = d
			same := 0
			for _, other := range votes {
				if other == d {
					same++
				}
			}
			if 2*same > voters {
				cancel()
			}
		})
	}
	asking.Wait()
	return votes, voters
}

// digestOf asks one voter until it has passed the hash point.
func (c *HashChecker) digestOf(ctx context.Context, id string, index uint64) (fsm.Digest, error) {
	for {
		a, err := c.ask(ctx, id, index)
		switch {
		case err == nil && a.Hash != nil:
			return *a.Hash, nil
		case err == nil && a.Index > index:
			return fsm.Digest{}, errHashGone
		}
		if err := pause.For(ctx, 100*time.Millisecond); err != nil {
			return fsm.Digest{}, err
		}
	}
}

// errHashGone is returned for a hash point that a node has forgotten, or skipped by installing a
// snapshot.
var errHashGone = errors.New("the node no longer has a checksum of its state at that Raft log index")
