package consensus

import (
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// gatedLog is a log store whose writes may have to wait.
type gatedLog struct {
	raft.LogStore
	wait func(term uint64)
}

func (g *gatedLog) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

func (g *gatedLog) StoreLogs(logs []*raft.Log) error {
	g.wait(logs[len(logs)-1].Term)
	return g.LogStore.StoreLogs(logs)
}

// TestLeaderEstablishesItselfLate has a new leader whose only follower does not
// write for longer than its barrier may take.
// Raft's heartbeats keep it the leader of its term, so it must go on trying.
func TestLeaderEstablishesItselfLate(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		core, warnings := observer.New(zap.WarnLevel)
		hang := make(chan struct{})
		resume := sync.OnceFunc(func() { close(hang) })
		defer resume()
		var last atomic.Uint64 // of the terms whose entries followers write
		last.Store(math.MaxUint64)
		var c *cluster
		c = newCluster(t, 3, func(o *Options) {
			o.StoreTimeout, o.StallTimeout, o.Logger = time.Minute, time.Minute, zap.New(core)
			id := o.ID
			o.wrapLog = func(inner raft.LogStore) raft.LogStore {
				return &gatedLog{inner, func(term uint64) {
					if term > last.Load() && !c.Node(id).IsLeader() {
						<-hang
					}
				}}
			}
		})
		old := c.Leader()
		last.Store(old.Term())
		c.Kill(old, true)
		wait.Until(t, "the barrier fails twice", func() bool {
			return warnings.FilterMessage("new leader failed to commit its first Raft log entry").Len() > 1
		})
		for _, n := range c.Live() {
			if _, ok := n.Established(); ok {
				t.Fatalf("%s is established without a quorum", n.id)
			}
		}
		resume()
		c.commit("a 1")
		c.EnsureSame()
	})
}
