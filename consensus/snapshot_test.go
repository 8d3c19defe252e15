package consensus

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestSnapshotThatFailedStaysDue: the log behind one that came to nothing, as on a full disk, isn't taken for covered.
// Else each failure would let as much again come to the log before another is tried.
func TestSnapshotThatFailedStaysDue(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := simtest.Dir(t)
		c := newCluster(t, 1, func(o *Options) {
			o.leastLog = 8 << 10
			onDisk(dir, nil)(o)
		})
		l := c.Leader()
		c.propose(l, "a "+strings.Repeat("a", 7<<10))
		at := filepath.Join(l.opts.Dir, "snapshots")
		must(t, errors.Join(os.Rename(at, at+".aside"), os.WriteFile(at, nil, 0o600)))
		if err := l.Snapshot(t.Context()); err == nil {
			t.Fatal("a snapshot without a place")
		}
		must(t, errors.Join(os.Remove(at), os.Rename(at+".aside", at)))
		c.propose(l, "b "+strings.Repeat("b", 2<<10))
		wait.Until(t, "a snapshot", func() bool { return l.snapshotIndex() > 0 })
	})
}

// A node that is killed before each snapshot is due has a long log above its last one. It must not forget that log when
// it starts, or it would never take another snapshot, and each start would take longer than the one before.
func TestLogFromBeforeAStartMakesASnapshotDue(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const entryBytes, entriesPerSnapshot = 1 << 10, 8
		dir := simtest.Dir(t)
		leastLog := int64(1 << 40)
		c := newCluster(t, 1, func(o *Options) {
			o.leastLog = leastLog
			onDisk(dir, nil)(o)
		})
		l := c.Leader()
		for i := range 3 * entriesPerSnapshot {
			c.propose(l, fmt.Sprintf("e%d %s", i, strings.Repeat("x", entryBytes)))
		}
		last := l.AppliedIndex()
		c.Close(l)

		leastLog = entriesPerSnapshot * entryBytes
		l = c.Start(l.id)
		wait.Until(t, "a snapshot of the old log", func() bool { return l.snapshotIndex()+entriesPerSnapshot > last })
	})
}

// A few bytes of log can take long to apply, and no further entry may come after them.
func TestSnapshotIsDueByEffort(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var effort atomic.Int64
		c := newCluster(t, 1, func(o *Options) { o.Effort = effort.Load })
		l := c.Leader()
		for round := range 2 {
			effort.Add(int64(mostEffort - 1))
			c.propose(l, fmt.Sprintf("light%d x", round))
			if l.snapshots.isSlow() {
				t.Fatal("a snapshot is due too early")
			}
			before := l.snapshotIndex()
			effort.Add(1)
			c.propose(l, fmt.Sprintf("heavy%d x", round))
			wait.Until(t, "a snapshot", func() bool { return l.snapshotIndex() > before && !l.snapshots.isSlow() })
		}
	})
}

// A node that has got a large snapshot from the leader knows its size too.
func TestLargeSnapshotAllowsMoreEffort(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var effort atomic.Int64
		c := newCluster(t, 1, func(o *Options) { o.Effort, o.TrailingBytes = effort.Load, 1 })
		l := c.Leader()
		c.propose(l, "first x")
		c.propose(l, "large "+strings.Repeat("l", 100<<10))
		must(t, l.Snapshot(t.Context()))
		joiner := c.Start("n2")
		c.Add(joiner)
		c.EnsureSame()
		wait.Until(t, "the joiner knows the size", func() bool { return joiner.snapshots.lastSize.Load() >= 100<<10 })

		l.snapshots.lastSize.Store(1e9)
		effort.Store(int64(32*time.Second) - 1)
		if l.snapshots.isSlow() {
			t.Error("after a snapshot of a gigabyte, the next is due too early")
		}
		effort.Add(1)
		if !l.snapshots.isSlow() {
			t.Error("after a snapshot of a gigabyte, the next isn't due")
		}
	})
}

// The log that trails a snapshot is small here, but it may take minutes to apply.
func TestEmptyNodeGetsTheSnapshotInsteadOfTheWholeLog(t *testing.T) {
	for _, kind := range store.Kinds {
		t.Run(string(kind), func(t *testing.T) {
			simtest.Run(t, func(t *testing.T) {
				dir := simtest.Dir(t)
				c := newCluster(t, 1, func(o *Options) {
					onDisk(dir, nil)(o)
					o.LogStore = kind
				})
				l := c.Leader()
				for i := range 20 {
					c.propose(l, fmt.Sprintf("e%d x", i))
				}
				must(t, l.Snapshot(t.Context()))
				if first, _ := l.logs.FirstIndex(); first != 1 {
					t.Errorf("the leader's log begins at %d, so it couldn't start if its snapshot were damaged", first)
				}
				joiner := c.Start("n2")
				c.Add(joiner)
				c.EnsureSame()
				if first, _ := joiner.logs.FirstIndex(); first <= l.snapshotIndex() {
					t.Errorf("the new node got the log from %d on, and the snapshot is at %d", first, l.snapshotIndex())
				}
			})
		})
	}
}

// pausing is a machine that calls a function before each capture.
type pausing struct {
	Machine
	before func()
}

func (m pausing) Capture() (Snapshot, error) {
	m.before()
	return m.Machine.Capture()
}

// Raft has no sentinel for this refusal, so behindMembers knows its words.
func TestSnapshotBehindAChangeOfMembersIsRecognized(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		capturing, committed := make(chan struct{}), make(chan struct{})
		c := newCluster(t, 1, func(o *Options) {
			o.Machine = pausing{o.Machine, func() { close(capturing); <-committed }}
		})
		l := c.Leader()
		last := c.propose(l, "a x")
		result := make(chan error, 1)
		go func() { result <- l.Snapshot(t.Context()) }()
		<-capturing
		l.raft.AddNonvoter("new", "127.0.0.1:1", 0, 0)
		wait.Until(t, "the change is committed", func() bool { return l.CommitIndex() > last })
		close(committed)
		if err := <-result; !behindMembers(err) {
			t.Errorf("the snapshot's error is %v", err)
		}
	})
}

// TestLogOfANodeThatStartsOften is compacted as well: what trails a snapshot is counted in bytes, and a process knows
// the sizes of those entries alone that came while it ran, or since the last snapshot before.
func TestLogOfANodeThatStartsOften(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const segment, runs = 64 << 10, 16
		dir := simtest.Dir(t)
		c := newCluster(t, 1, func(o *Options) {
			onDisk(dir, nil)(o)
			o.SegmentBytes, o.TrailingBytes = segment, 2*segment
		})
		most := 0
		for run := range runs {
			l := c.Leader()
			for i := range 16 {
				c.propose(l, fmt.Sprintf("e%d-%d %s", run, i, strings.Repeat("x", segment/16)))
			}
			must(t, l.Snapshot(t.Context()))
			files, err := filepath.Glob(filepath.Join(l.opts.Dir, "wal", "*.wal"))
			must(t, err)
			most = max(most, len(files))
			c.Close(l)
			c.Start(l.id)
		}
		if most > 6 {
			t.Errorf("%d files of the log, want two that trail the snapshot and what was begun", most)
		}
		if most < 3 {
			t.Errorf("%d files: two should trail the snapshot", most)
		}
	})
}

// TestEntriesTakenBackLeaveFewFiles: each time that entries are taken back, the log begins a new file. Where leaders
// change often these are many before their entries are, so that files count for snapshots and for what trails them.
func TestEntriesTakenBackLeaveFewFiles(t *testing.T) {
	t.Parallel()
	const segment, changes = 16 << 10, 200
	dir := simtest.Dir(t)
	disk, err := store.Open(store.Options{Dir: dir, SegmentBytes: segment})
	must(t, err)
	defer func() { _ = disk.Close() }()
	s := newLogSizes(disk.Log, disk.Waste(), func() {})
	s.opened(nil)
	var snapshot uint64
	first, next, most := uint64(1), uint64(1), 0
	for range changes {
		must(t, s.StoreLogs(entries(next, next+2)))
		must(t, s.DeleteRange(next+1, next+2))
		next++
		files, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
		must(t, err)
		most = max(most, len(files))
		if s.between(snapshot, next-1) < 4*segment {
			continue
		}
		snapshot = next - 1
		if keep := s.trailing(2 * segment); keep < next-first {
			must(t, s.DeleteRange(first, next-1-keep))
			first = next - keep
		}
	}
	if most > 20 {
		t.Errorf("%d files of the log at once after %d changes of leaders", most, changes)
	}
	if most < 4 {
		t.Errorf("%d files: entries that are taken back begin none", most)
	}
}
