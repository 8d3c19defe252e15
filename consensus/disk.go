package consensus

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// slowestDisk is the lowest speed of a disk that isn't slow, in bytes a second. A large append gets the time that it
// takes at this speed, on top of the time for a small one.
const slowestDisk = 10 << 20

// slowAppend returns the time above which an append of entries is slow, if that of a small append is limit.
func slowAppend(entries []*raft.Log, limit time.Duration) time.Duration {
	var bytes int64
	for _, e := range entries {
		bytes += int64(len(e.Data))
	}
	return limit + time.Duration(bytes)*time.Second/slowestDisk
}

// Disk says how long this node's appends to its log take.
type Disk struct {
	// IsSlow means that the last appends were all slow, for longer than a hiccup lasts. WasQuick means that the last
	// one wasn't slow. Both are false in between.
	IsSlow, WasQuick bool
	// Took is how long the last append took. Waiting is for how long the present one has been going on, or 0.
	Took, Waiting time.Duration
	// LastAppend and LastSlow are when the last append and the last slow one ended. They are zero until then.
	LastAppend, LastSlow time.Time
}

// longWrite is the time after which a single append is worth a report.
const longWrite = 3 * time.Second

// SlowWrite returns how long an append takes if the disk is slow or hangs, and otherwise 0.
func (d Disk) SlowWrite() time.Duration {
	if !d.IsSlow && d.Waiting < longWrite {
		return 0
	}
	return max(d.Took, d.Waiting)
}

// Disk returns how this node's disk is doing. It doesn't wait for the disk.
func (r *Raft) Disk() Disk { return r.disk.state(r.opts.Timeouts.slowFor()) }

// timedLog is a log store that measures its appends, of which only one is under way at a time.
type timedLog struct {
	raft.LogStore
	// limit is the time above which a small append is slow.
	limit time.Duration
	// isSnapshotting is set while this node writes a snapshot, which may keep any disk busy.
	isSnapshotting atomic.Bool

	mu           sync.Mutex // guards what follows
	begun, ended time.Time  // begun is zero unless an append is under way
	took         time.Duration
	slow         slowStreak
}

// StoreLog appends one entry.
func (l *timedLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries.
func (l *timedLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	l.begun = time.Now()
	l.mu.Unlock()
	err := l.LogStore.StoreLogs(logs)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = time.Now()
	l.took = l.ended.Sub(l.begun)
	l.begun = time.Time{}
	l.slow.note(l.took > slowAppend(logs, l.limit), !l.isSnapshotting.Load())
	return err
}

// state returns the measurements. The disk counts as slow once its appends have been slow for the given time.
func (l *timedLog) state(during time.Duration) Disk {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := Disk{
		IsSlow: l.slow.hasLasted(during), WasQuick: l.slow.wasQuick,
		Took: l.took, LastAppend: l.ended, LastSlow: l.slow.last,
	}
	if !l.begun.IsZero() {
		d.Waiting = time.Since(l.begun)
	}
	return d
}

// abstains reports whether this node leaves an election to the others. A leader that hands over does so if its disk is
// slow and its vote isn't needed: it could follow its successor only once it has written that vote.
func (r *Raft) abstains() bool {
	return r.proposals.suspended.Load() && r.Disk().IsSlow && r.othersAreMajority(r.appendsQuickly)
}

// othersCanGoOn reports whether the cluster is known to work without this node's disk: a leader has committed entries
// that this node lacks, or this node leads and a majority of the voters is left that answers and can write.
func (r *Raft) othersCanGoOn() bool {
	rf := r.live.Load()
	if rf == nil {
		return false
	}
	if r.wire.leaderCommit.Load() > rf.LastIndex() {
		return true
	}
	return r.othersAreMajority(func(p Progress) bool { return p.unansweredFor() < r.opts.StoreTimeout/2 })
}
