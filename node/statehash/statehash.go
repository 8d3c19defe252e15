// Package statehash has the nodes compare their states. Each remembers the digest of its state at
// certain log entries, the hash points. The leader asks all voters for their digests, and writes the
// majority's into the log. A node with a different digest stops.
package statehash

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/replica"
)

// Answer is a node's answer about a hash point.
type Answer struct {
	Digest *fsm.Digest // nil if the node hasn't passed the point, or has forgotten it
	Newest uint64      // the newest hash point that it has passed
}

// Node reaches the other nodes.
type Node interface {
	// Servers returns the cluster's configuration.
	Servers() []consensus.Server
	// DigestAt asks a node, which may be this one, for its digest at a hash point.
	DigestAt(ctx context.Context, id string, index uint64) (Answer, error)
}

// Comparer compares the states while its node leads.
type Comparer struct {
	State   *replica.Replica
	Machine *fsm.Machine
	Node    Node
	// Look is how often to check whether the state has passed a hash point.
	Look time.Duration
	Log  *zap.Logger

	differs atomic.Pointer[uint64]
}

// Differs returns the hash point at which no majority agrees; nil if there is none.
func (c *Comparer) Differs() *uint64 { return c.differs.Load() }

// Own returns this node's answer about a hash point.
func (c *Comparer) Own(index uint64) Answer {
	a := Answer{Newest: c.Machine.NewestHash().Index}
	if p, ok := c.Machine.HashAt(index); ok {
		a.Digest = &p.Digest
	}
	return a
}

// patience is how long a leader waits for the others to pass a hash point.
const patience = 10 * time.Second

// Follow has the voters compare their states at each hash point while this
// node leads. The hash that a majority has goes into the log. A node with
// another one stops when it applies that entry, even if it is the leader.
func (c *Comparer) Follow(ctx context.Context) {
	pause.Every(ctx, c.Look, func(time.Time) {
		point := c.Machine.NewestHash()
		var agreed fsm.HashPoint
		allowed := false
		c.State.View(func(s *fsm.State) { agreed, allowed = s.Agreed(), s.Allows(fsm.KindStateHash) })
		if allowed && point.Index > agreed.Index {
			c.agree(ctx, point.Index)
		}
	})
}

// agree asks all voters for their digest at a hash point.
func (c *Comparer) agree(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	votes, voters := c.digestsAt(ctx, index)
	counts := make(map[fsm.Digest]int)
	for id, d := range votes {
		if counts[d]++; 2*counts[d] > voters {
			c.recordHash(ctx, fsm.HashPoint{Index: index, Digest: d})
			return
		}
		c.Log.Debug("state hash", zap.String("voter", id), zap.Uint64("index", index), zap.Stringer("digest", d))
	}
	if len(counts) > 1 {
		c.differs.Store(&index)
		c.Log.Error("the states of nodes differ, and no majority agrees: nobody can say which is right",
			zap.String("code", "state_differs"), zap.Uint64("index", index))
	}
}

// recordHash proposes the majority's digest.
func (c *Comparer) recordHash(ctx context.Context, p fsm.HashPoint) {
	c.differs.Store(nil)
	if _, err := c.State.Propose(ctx, &fsm.StateHash{HashPoint: p}); err != nil {
		c.Log.Debug("state hash not recorded", zap.Error(err)) // retried at the next tick
	}
}

// digestsAt returns the digests at a hash point, by voter, and the number of voters. It returns as soon
// as a majority agrees, all have answered, or ctx ends.
func (c *Comparer) digestsAt(ctx context.Context, index uint64) (map[string]fsm.Digest, int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	votes, voters := make(map[string]fsm.Digest), 0
	var asking sync.WaitGroup
	servers := c.Node.Servers()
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
func (c *Comparer) digestOf(ctx context.Context, id string, index uint64) (fsm.Digest, error) {
	for {
		a, err := c.Node.DigestAt(ctx, id, index)
		switch {
		case err == nil && a.Digest != nil:
			return *a.Digest, nil
		case err == nil && a.Newest > index:
			return fsm.Digest{}, errHashGone
		}
		if err := pause.For(ctx, 100*time.Millisecond); err != nil {
			return fsm.Digest{}, err
		}
	}
}

// errHashGone is returned for a hash point that a node has forgotten, or skipped by installing a
// snapshot.
var errHashGone = errors.New("the hash point is no more")
