//go:build unix

package testcluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/base/pause"
)

// SlowDisk makes each sync of a node take longer, and returns a function that ends that. On Real it needs strace, and
// lasts only as long as the node's process.
func (c *Cluster) SlowDisk(id string, delay time.Duration) (heal func()) {
	c.T.Helper()
	c.step("each sync of %s takes %v", id, delay)
	n := c.node(id)
	end, err := c.System.DelaySyncs(n.Machine, n.Proc, delay)
	c.Must(err)
	return func() {
		c.T.Helper()
		c.step("healed: the disk of %s", id)
		end()
	}
}

// virtualDisk is a machine's disk as a process of Virtual has it. Only the Raft log and the vote wait for it: a
// goroutine that waits for the mutex of another file would stop the virtual clock.
type virtualDisk struct {
	delay *atomic.Int64   // of each sync
	life  context.Context // a process that has ended waits no longer
}

// How often the stores sync. A file that is replaced needs two syncs, its own and its directory's.
const (
	syncsToReplace  = 2
	syncsToTruncate = 3 + syncsToReplace // the old file's end, a new file, and the list of files
)

func (d virtualDisk) sync(times int) {
	for range times {
		if delay := d.delay.Load(); delay > 0 {
			_ = pause.For(d.life, time.Duration(delay))
		}
	}
}

func (d virtualDisk) wrap(s *store.Store) {
	s.Log = slowLog{s.Log, d}
	s.Vote = slowVote{s.Vote, d}
}

// slowLog syncs as the default store for the log does.
type slowLog struct {
	raft.LogStore
	disk virtualDisk
}

// StoreLogs implements raft.LogStore.
func (l slowLog) StoreLogs(logs []*raft.Log) error {
	l.disk.sync(1)
	return l.LogStore.StoreLogs(logs)
}

// DeleteRange implements raft.LogStore.
func (l slowLog) DeleteRange(lo, hi uint64) error {
	if first, err := l.FirstIndex(); err == nil && lo > first {
		l.disk.sync(syncsToTruncate)
	} else {
		l.disk.sync(syncsToReplace)
	}
	return l.LogStore.DeleteRange(lo, hi)
}

type slowVote struct {
	raft.StableStore
	disk virtualDisk
}

// Set implements raft.StableStore.
func (v slowVote) Set(key, value []byte) error {
	v.disk.sync(syncsToReplace)
	return v.StableStore.Set(key, value)
}

// SetUint64 implements raft.StableStore. The term of a vote is written together with its candidate.
func (v slowVote) SetUint64(key []byte, value uint64) error {
	if string(key) != "LastVoteTerm" {
		v.disk.sync(syncsToReplace)
	}
	return v.StableStore.SetUint64(key, value)
}
