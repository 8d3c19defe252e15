package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestSingleNodeLeadsAtOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 0, nil)
		n := c.Start("n1")
		if has, err := n.HasState(); err != nil || has {
			t.Fatalf("fresh node: HasState = %v, %v", has, err)
		}
		must(t, n.Bootstrap())
		synctest.Wait()
		if _, ok := n.Established(); !ok {
			t.Error("the bootstrapped node waits for a timeout")
		}
		if has, err := n.HasState(); err != nil || !has {
			t.Errorf("bootstrapped node: HasState = %v, %v", has, err)
		}
		if err := n.Bootstrap(); !errors.Is(err, ErrHasState) {
			t.Errorf("second bootstrap: %v", err)
		}
		c.propose(n, "a 1")
		if got := n.toy.read().Register; got != "1" {
			t.Errorf("register = %q", got)
		}
	})
}

func TestReplicatesInOrder(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		var futures []*Future
		for i := range 300 {
			futures = append(futures, l.Propose(fmt.Appendf(nil, "e%d v%d", i, i)))
		}
		var before uint64
		for i, f := range futures {
			index, res, err := f.Result()
			if err != nil || string(res.([]byte)) != fmt.Sprintf("ok e%d", i) {
				t.Fatalf("entry %d: %q, %v", i, res, err)
			}
			if index <= before {
				t.Fatalf("entry %d got index %d after %d", i, index, before)
			}
			before = index
		}
		c.EnsureSame()
		for i, id := range l.toy.read().Applied {
			if id != fmt.Sprintf("e%d", i) {
				t.Fatalf("entry %d applied is %s", i, id)
			}
		}
	})
}

func TestFollowerRefuses(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		for _, n := range c.Others(l) {
			if got := n.Leader(); got.ID != l.id || got.Addr != l.addr || got.Term != l.Term() || !got.Known {
				t.Errorf("%s: leader = %+v", n.id, got)
			}
			_, _, err := n.Propose([]byte("x 1")).Result()
			if !errors.Is(err, ErrNotLeader) || !NotAppended(err) {
				t.Errorf("propose on a follower: %v", err)
			}
			if err := n.Barrier(t.Context()); !errors.Is(err, ErrNotLeader) {
				t.Errorf("barrier on a follower: %v", err)
			}
			if err := n.Verify(t.Context()); !errors.Is(err, ErrNotLeader) {
				t.Errorf("verify on a follower: %v", err)
			}
			if _, err := n.LinearizableIndex(t.Context()); !errors.Is(err, ErrNotLeader) {
				t.Errorf("linearizable read on a follower: %v", err)
			}
		}
		if _, _, err := l.Propose(nil).Result(); !errors.Is(err, ErrTooLarge) {
			t.Errorf("empty entry: %v", err)
		}
	})
}

func TestPartitionedLeaderLosesItsProposal(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.commit("a 1")
		old := c.Leader()
		c.Partition(old)
		time.Sleep(time.Millisecond) // or what it has sent counts as sent after the read began
		lost := old.Propose([]byte("b 2"))
		if index, err := old.LinearizableIndex(t.Context()); err == nil { // it still believes that it leads
			t.Errorf("a leader without a quorum reads at %d", index)
		}
		if err := old.Verify(t.Context()); err == nil {
			t.Error("a leader without a quorum was verified")
		}
		if _, _, err := lost.Result(); !errors.Is(err, ErrUnknownOutcome) || NotAppended(err) {
			t.Fatalf("proposal without a quorum: %v", err)
		}
		c.commit("b 2") // the same bytes again
		c.commit("b 2")
		c.Heal(old)
		wait.Until(t, "the old leader follows", func() bool { return old.Leader().ID == c.Leader().id })
		c.EnsureSame()
		if got := fmt.Sprint(c.Leader().toy.read().Applied); got != "[a b]" {
			t.Errorf("applied %s", got)
		}
	})
}

func TestLinearizableReads(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		at := c.propose(l, "a 1")
		index, err := l.LinearizableIndex(t.Context())
		if err != nil || index < at {
			t.Fatalf("LinearizableIndex = %d, %v; want at least %d", index, err, at)
		}
		c.WaitApplied(index)
		for _, n := range c.Live() {
			if got := n.toy.read().Register; got != "1" {
				t.Errorf("%s reads %q", n.id, got)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if err := l.WaitApplied(ctx, index+100); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("wait for the future: %v", err)
		}
	})
}

func TestWaitAppliedPassesNoops(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		if err := l.raft.Barrier(0).Error(); err != nil { // raft's own kind, which no state machine sees
			t.Fatal(err)
		}
		c.WaitApplied(l.CommitIndex())
	})
}

func TestRestartOnANewAddress(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, onDisk(simtest.Dir(t), nil))
		l := c.Leader()
		c.propose(l, "a 1")
		n := c.Follower()
		c.Close(n)
		for i := range 20 {
			c.propose(l, fmt.Sprintf("b%d x", i))
		}
		n = c.Start(n.id)
		c.commit("c 3")
		c.EnsureSame()
		if raceDetector {
			return
		}
		// The leader may also write the new address into the configuration.
		must(t, c.Leader().AddVoter(c.Context(), n.id, n.addr))
		for _, s := range c.Leader().Servers() {
			if s.ID == n.id && (s.Addr != n.addr || !s.Voter) {
				t.Errorf("server = %+v", s)
			}
		}
	})
}

func TestMembership(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		ctx := c.Context()
		other := c.Follower()
		must(t, l.Demote(ctx, other.id))
		if err := l.TransferLeadership(ctx, other.id); !errors.Is(err, ErrNotVoter) {
			t.Errorf("transfer to a non-voter: %v", err)
		}
		must(t, l.AddVoter(ctx, other.id, other.addr))
		must(t, l.TransferLeadership(ctx, other.id))
		wait.Until(t, "the transfer", func() bool { return c.Leader() == other })
		if err := l.Remove(ctx, other.id); !errors.Is(err, ErrNotLeader) {
			t.Errorf("remove by a follower: %v", err)
		}
		// A leader that removes itself steps down and stays up.
		must(t, other.Remove(ctx, other.id))
		wait.Until(t, "a successor", func() bool { n := c.Leader(); return n != other })
		if got := len(c.Leader().Servers()); got != 2 {
			t.Errorf("%d servers are left", got)
		}
		if got := other.raft.State(); got == raft.Shutdown {
			t.Error("the removed node shut down")
		}
	})
}

func TestPreVoteAndMonotonicSurviveTheWrappers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		n := c.Leader()
		if _, ok := any(n.wire).(raft.WithPreVote); !ok {
			t.Error("the transport hides RequestPreVote")
		}
		if _, err := n.wire.AppendEntriesPipeline("n1", "x"); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
			t.Errorf("pipelining is on: %v", err)
		}
		if m, ok := raft.LogStore(firstEntryHidden{n.logs, n.Raft}).(raft.MonotonicLogStore); !ok || !m.IsMonotonic() {
			t.Error("raft would leave a log in front of a snapshot that doesn't follow it")
		}
	})
}

func TestLeadershipShowsTheNewest(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		states := l.Leadership()
		if first := <-states; !first.Established || first.Leader.ID != l.id {
			t.Errorf("first state = %+v", first)
		}
		ctx := c.Context()
		must(t, l.TransferLeadership(ctx, ""))
		next := c.Leader()
		wait.Until(t, "the new leader", func() bool { return l.Leader().ID == next.id })
		wait.Until(t, "the newest state in the channel", func() bool {
			select {
			case s := <-states:
				return s.Leader.ID == next.id && !s.IsLeader
			default:
				return false
			}
		})
		c.Close(l)
		for range states { // closed by Close, after at most one state
		}
	})
}

func TestCloseCompletesFutures(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		c.Partition(l)
		f := l.Propose([]byte("a 1"))
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		select {
		case <-f.Done():
		default:
			t.Fatal("the future is open after Close")
		}
		if _, _, err := f.Result(); !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("outcome: %v", err)
		}
		if _, _, err := l.Propose([]byte("b 1")).Result(); !errors.Is(err, ErrShutdown) {
			t.Errorf("propose after Close: %v", err)
		}
		if err := l.Verify(t.Context()); !errors.Is(err, ErrShutdown) {
			t.Errorf("verify after Close: %v", err)
		}
		if err := l.Close(); err != nil {
			t.Errorf("second Close: %v", err)
		}
	})
}

func TestSnapshotRestoreAndTrailingLogs(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := simtest.Dir(t)
		c := newCluster(t, 1, func(o *Options) {
			onDisk(dir, nil)(o)
			o.SnapshotBytes, o.TrailingBytes = 64<<10, 8<<10
		})
		l := c.Leader()
		pad := string(bytes.Repeat([]byte("p"), 1000))
		for i := range 200 {
			c.propose(l, fmt.Sprintf("e%d %s", i, pad))
		}
		wait.Until(t, "a snapshot by bytes", func() bool { return l.snapshotIndex() > 0 })
		wait.Until(t, "the log to be compacted", func() bool { f, _ := l.logs.FirstIndex(); return f > 10 })
		time.Sleep(time.Millisecond) // a snapshot's name has its index and the millisecond
		must(t, l.Snapshot(t.Context()))
		first, _ := l.logs.FirstIndex()
		if kept := l.LastIndex() - first + 1; kept < 7 || kept > 20 {
			t.Errorf("%d entries of 1 KiB trail the snapshot, want about 8", kept)
		}
		// A joiner that needs the snapshot, since the log no longer begins at 1.
		joiner := c.Start("n2")
		c.Add(joiner)
		c.EnsureSame()
		if got := joiner.AppliedIndex(); got < l.snapshotIndex() {
			t.Errorf("applied index after the installed snapshot = %d", got)
		}
		want := fmt.Sprint(l.toy.read())
		c.Close(joiner)
		c.Close(l)
		l = c.Start("n1")
		c.Start("n2")
		c.EnsureSame()
		if got := fmt.Sprint(l.toy.read()); got != want {
			t.Errorf("restarted node differs:\n%.200s\n%.200s", got, want)
		}
	})
}

// TestSnapshotsFollowTheState: a small state is saved often, so that a start has little log to apply, a large one no
// more often than it is worth.
func TestSnapshotsFollowTheState(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, func(o *Options) { o.leastLog, o.SnapshotBytes = 8<<10, 256<<10 })
		l := c.Leader()
		pad := strings.Repeat("p", 1000)
		next := func() (entries int) {
			t.Helper()
			before := l.snapshotIndex()
			wait.Until(t, "a snapshot", func() bool {
				entries++
				c.propose(l, fmt.Sprintf("e%d-%d %s", before, entries, pad))
				synctest.Wait()
				return l.snapshotIndex() > before
			})
			return entries
		}
		if n := next(); n < 7 || n > 9 {
			t.Errorf("the first snapshot after %d KiB, want some 8", n)
		}
		c.propose(l, "large "+strings.Repeat("l", 60<<10)) // is a part of the state until the next entry
		must(t, l.Snapshot(t.Context()))
		if got := l.snapshotAfter(); got < 240<<10 || got >= 256<<10 {
			t.Errorf("after a snapshot of 60 KiB the next is due after %d bytes", got)
		}
		c.propose(l, "larger "+strings.Repeat("l", 100<<10))
		must(t, l.Snapshot(t.Context()))
		if got := l.snapshotAfter(); got != 256<<10 {
			t.Errorf("after a snapshot of 100 KiB the next is due after %d bytes", got)
		}
		c.propose(l, "huge "+strings.Repeat("h", 600<<10))
		must(t, l.Snapshot(t.Context()))
		if got := l.snapshotAfter(); got < 1200<<10 || got > 1210<<10 {
			t.Errorf("after a snapshot of 600 KiB the next is due after %d bytes", got)
		}
	})
}

func TestFailedRestoreIsFatal(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fatal := make(chan error, 1)
		c := newCluster(t, 1, func(o *Options) {
			o.TrailingBytes = 1
			if o.ID == "n2" {
				o.Fatal = func(err error) { fatal <- err }
			}
		})
		l := c.Leader()
		for i := range 10 {
			c.propose(l, fmt.Sprintf("e%d x", i))
		}
		must(t, l.Snapshot(t.Context()))
		joiner := c.Start("n2")
		joiner.toy.mu.Lock()
		joiner.toy.broken = true
		joiner.toy.mu.Unlock()
		must(t, l.AddNonvoter(t.Context(), "n2", joiner.addr))
		if err := receive(t, fatal); !errors.Is(err, ErrRestore) {
			t.Errorf("fatal with %v", err)
		}
	})
}
