package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// savedCluster is a cluster with a backup of its state, and its leader.
func savedCluster(t *testing.T, nodes int, tune func(*Options)) (*cluster, *testNode, []byte) {
	t.Helper()
	c := newCluster(t, nodes, tune)
	c.commit("a 1")
	var saved bytes.Buffer
	must(t, c.Leader().save(t.Context(), &saved))
	return c, c.Leader(), saved.Bytes()
}

// restoration restores a backup. before, if set, is called before its first byte is read.
func restoration(saved []byte, before func()) Restoration {
	return Restoration{Body: &readHook{bytes.NewReader(saved), before}, Size: int64(len(saved))}
}

// reopen opens a node's directory again, and returns what comes of it.
func (c *cluster) reopen(n *testNode) error {
	port, o := c.Listen(n.id, "127.0.0.1:0"), n.opts
	o.Addr, o.Layer, o.Machine = port.Addr(), port.RaftLayer(), newToy()
	r, err := Open(o)
	if err != nil {
		return err
	}
	return r.Close()
}

// readHook calls f before the first byte is read.
type readHook struct {
	io.Reader
	f func()
}

func (h *readHook) Read(p []byte) (int, error) {
	if h.f != nil {
		h.f()
		h.f = nil
	}
	return h.Reader.Read(p)
}

// TestRestoreTakesEveryNodeAlong restores on disks: nodes that are there, and that
// start later, have the restored state and go on from it.
func TestRestoreTakesEveryNodeAlong(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c, l, saved := savedCluster(t, 3, onDisk(simtest.Dir(t), nil))
		c.propose(l, "b 2")
		last := l.LastIndex()
		to := restoration(saved, nil)
		to.Index = last + 1000
		must(t, l.RestoreSnapshot(t.Context(), to))
		if at := c.propose(l, "c 3"); at <= last+1000 {
			t.Errorf("the log goes on at %d, want above the restored index", at)
		}
		c.EnsureSame()
		if got := l.toy.read(); len(got.Applied) != 2 || got.Applied[1] != "c" {
			t.Errorf("applied %v, want a and c", got.Applied)
		}
		for _, n := range c.Live() {
			if _, err := os.Stat(filepath.Join(n.opts.Dir, restoreFile)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%s: the mark of the restore is left: %v", n.id, err)
			}
			c.Close(n)
		}
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Start(id)
		}
		c.commit("d 4")
		c.EnsureSame()
		if got := c.Leader().toy.read(); len(got.Applied) != 3 {
			t.Errorf("applied %v after a restart", got.Applied)
		}
	})
}

// TestRestoreOfADeposedLeader cuts the leader off while it restores: what it has
// then was never committed, so it must not go on from it, not even as a follower.
func TestRestoreOfADeposedLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fatal := make(chan error, 3)
		c, l, saved := savedCluster(t, 3, onDisk(simtest.Dir(t), fatal))
		to := restoration(saved, func() { c.Partition(l) })
		if err := l.RestoreSnapshot(t.Context(), to); err == nil || errors.Is(err, ErrNotRestored) {
			t.Errorf("a restore that nobody took: %v", err)
		}
		if err := receive(t, fatal); !errors.Is(err, ErrRestoreUnfinished) {
			t.Error(err)
		}
		c.Close(l)
		if err := c.reopen(l); !errors.Is(err, ErrRestoreUnfinished) {
			t.Errorf("opened again: %v", err)
		}
		c.commit("b 2") // the others don't need it
		c.EnsureSame()
	})
}

// TestRestoreThatReachedAMinority: of five voters, one follower gets the restore and the entry after it.
func TestRestoreThatReachedAMinority(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fatal := make(chan error, 5)
		c, l, saved := savedCluster(t, 5, onDisk(simtest.Dir(t), fatal))
		n := c.Follower()
		rest := slices.DeleteFunc(c.Others(l), func(x *testNode) bool { return x == n })
		heal := c.Break(rest, []*testNode{n}, memnet.Link{Cut: true})
		to := restoration(saved, func() { c.Break([]*testNode{l}, rest, memnet.Link{Cut: true}) })
		if err := l.RestoreSnapshot(t.Context(), to); err == nil || n.LastIndex() != n.snapshotIndex()+1 {
			t.Fatalf("the follower has a snapshot at %d, a log up to %d: %v", n.snapshotIndex(), n.LastIndex(), err)
		}
		_ = receive(t, fatal) // the leader ends
		c.Close(l)
		c.commit("b 2")
		n = c.Restart(n)
		heal()
		if err := receive(t, fatal); !errors.Is(err, ErrRestoreUnfinished) {
			t.Error(err)
		}
		c.Close(n)
		if err := c.reopen(n); !errors.Is(err, ErrRestoreUnfinished) {
			t.Errorf("opened again: %v", err)
		}
		c.commit("c 3")
		c.agree("a", "b", "c")
	})
}

// TestSnapshotAboveTheLog ends a node between a snapshot that reaches beyond its log
// and the removal of that log: raft takes such a state for good when it starts, and
// its log store would refuse the next entry, now and after every start.
func TestSnapshotAboveTheLog(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, onDisk(simtest.Dir(t), nil))
		l := c.Leader()
		c.propose(l, "a 1")
		c.Close(l)
		f, err := OpenOffline(Options{ID: l.id, Dir: l.opts.Dir})
		must(t, err)
		machine := newToy()
		s, err := f.Replay(machine)
		must(t, err)
		snap, err := machine.Capture()
		must(t, err)
		must(t, errors.Join(f.Found(snap, l.addr, s.LastIndex+1000, s.LastTerm), f.Close()))
		for _, entry := range []string{"b 2", "c 3"} {
			n := c.Start(l.id)
			if at := c.commit(entry); at <= s.LastIndex+1000 {
				t.Errorf("%s is at %d", entry, at)
			}
			c.Close(n)
		}
		c.Start(l.id)
		c.commit("d 4")
		if got := c.Leader().toy.read(); len(got.Applied) != 4 {
			t.Errorf("applied %v", got.Applied)
		}
	})
}

// TestRestoreThatDidNotBegin leaves nothing behind.
func TestRestoreThatDidNotBegin(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c, l, saved := savedCluster(t, 2, onDisk(simtest.Dir(t), nil))
		err := c.Follower().RestoreSnapshot(t.Context(), restoration(saved, nil))
		if !errors.Is(err, ErrNotRestored) || !errors.Is(err, ErrNotLeader) {
			t.Errorf("at a follower: %v", err)
		}
		// The process ended between the mark and the snapshot.
		mark, err := l.newRestoreMark()
		must(t, err)
		must(t, l.markRestore(mark))
		c.Close(l)
		if err := c.reopen(l); err != nil {
			t.Errorf("a restore that left no snapshot: %v", err)
		}
		if err := c.reopen(l); err != nil {
			t.Error(err)
		}
	})
}

// TestNobodyMovesLeadershipOutOfARestore asks the leader to hand over while it
// restores. To do it would leave nobody to say that the restore has ended: the node
// would end, and not start again.
func TestNobodyMovesLeadershipOutOfARestore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c, l, saved := savedCluster(t, 3, onDisk(simtest.Dir(t), nil))
		refused := 0
		to := restoration(saved, func() {
			for _, err := range []error{
				l.TransferLeadership(t.Context(), "n1"), l.TransferLeadership(t.Context(), ""),
				l.Remove(t.Context(), l.id), l.Demote(t.Context(), l.id),
			} {
				if refused++; !errors.Is(err, ErrRestoring) {
					t.Errorf("%d: %v", refused, err)
				}
			}
		})
		term, _ := l.Established()
		if err := l.RestoreSnapshot(t.Context(), to); err != nil || refused != 4 {
			t.Errorf("the restore: %v, after %d refusals", err, refused)
		}
		if now, ok := l.Established(); !ok || now != term {
			t.Errorf("led in term %d, leads in %d: %v", term, now, ok)
		}
		if err := l.TransferLeadership(t.Context(), ""); err != nil {
			t.Errorf("after it: %v", err)
		}
		c.commit("b 2")
		c.EnsureSame()
	})
}

// TestRestoreThatLeftNothing fails in the middle, as on a full disk: the leader goes
// on with the state that it has.
func TestRestoreThatLeftNothing(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c, l, saved := savedCluster(t, 3, onDisk(simtest.Dir(t), nil))
		half, refused := restoration(saved, nil), restoration(saved, nil)
		half.Body = io.MultiReader(io.LimitReader(half.Body, half.Size/2), iotest.ErrReader(syscall.ENOSPC))
		refused.Check = func() error { return errors.New("no") }
		for what, to := range map[string]Restoration{"half of a body": half, "check": refused} {
			if err := l.RestoreSnapshot(t.Context(), to); !errors.Is(err, ErrNotRestored) {
				t.Errorf("%s: %v", what, err)
			}
			c.commit("b" + what[:1] + " 2")
			if _, err := os.Stat(filepath.Join(l.opts.Dir, restoreFile)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%s: the mark is left: %v", what, err)
			}
		}
		c.EnsureSame()
		if got := c.Leader().toy.read(); len(got.Applied) != 3 {
			t.Errorf("applied %v", got.Applied)
		}
	})
}

// TestRestoreThatCameToNothingIsPassed refuses a restore while an entry is on its way. Raft has answered that entry by
// then, and left to itself would not apply it here, though it is committed, before another comes.
func TestRestoreThatCameToNothingIsPassed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c, l, saved := savedCluster(t, 3, nil)
		synctest.Wait()
		releaseOne, releaseOther := c.Node("n2").disk.hangs(), c.Node("n3").disk.hangs()
		b := l.Propose([]byte("b 2"))
		synctest.Wait()
		to := restoration(saved, nil)
		to.Check = func() error { return errors.New("no") }
		if err := l.RestoreSnapshot(t.Context(), to); !errors.Is(err, ErrNotRestored) {
			t.Errorf("a restore that was refused: %v", err)
		}
		if _, _, err := b.Result(); !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("the entry on its way: %v", err)
		}
		releaseOne()
		releaseOther()
		wait.Until(t, "the entry applied at the leader", func() bool { return len(l.toy.read().Applied) == 2 })
	})
}

// TestRestoreReachesADeposedLeader restores while a node is away whose log goes further than the others', with entries
// that were never committed. Raft, having installed a snapshot below the end of such a log, takes that for its end
// still, though it has removed it: it would refuse all that follows, and be sent the snapshot for ever.
func TestRestoreReachesADeposedLeader(t *testing.T) {
	for _, disk := range []bool{true, false} {
		simtest.Sub(t, fmt.Sprintf("disk=%v", disk), func(t *testing.T) {
			var tune func(*Options)
			if disk {
				tune = onDisk(simtest.Dir(t), nil)
			}
			c, old, saved := savedCluster(t, 3, tune)
			before := old.LastIndex()
			c.Partition(old)
			for i := range 50 {
				old.Propose(fmt.Appendf(nil, "never%d 1", i))
			}
			wait.Until(t, "entries of one node alone", func() bool { return old.LastIndex() >= before+50 })
			l := c.Leader()
			must(t, l.RestoreSnapshot(t.Context(), restoration(saved, nil)))
			c.commit("b 2")
			c.Heal(old)
			c.commit("c 3")
			c.EnsureSame()
		})
	}
}

// TestRestoreOfOneOfTwo ends the leader of two nodes in a restore, before the other has taken the snapshot, and between
// the commit and the removal of the mark. It can be started again: the other can't have gone on without it, and, having
// lost it, waits for it.
func TestRestoreOfOneOfTwo(t *testing.T) {
	for _, taken := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprintf("taken=%v", taken), func(t *testing.T) {
			fatal := make(chan error, 3)
			c, l, saved := savedCluster(t, 2, onDisk(simtest.Dir(t), fatal))
			c.propose(l, "b 2")
			mark, err := l.newRestoreMark()
			must(t, err)
			to := restoration(saved, func() {
				if !taken {
					c.Partition(l)
				}
			})
			err = l.RestoreSnapshot(t.Context(), to)
			if (err == nil) != taken || errors.Is(err, ErrNotRestored) {
				t.Errorf("the restore: %v", err)
			}
			if taken {
				must(t, l.markRestore(mark))
			} else if err := receive(t, fatal); !errors.Is(err, ErrRestoreUnfinished) {
				t.Errorf("it ends for %v", err)
			}
			c.Close(l)
			c.Restart(c.Node("n2")) // or the snapshot that is on its way would arrive
			c.Heal(l)
			again := c.Start(l.id)
			if _, err := os.Stat(filepath.Join(again.opts.Dir, restoreFile)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the mark is left: %v", err)
			}
			c.commit("c 3")
			c.EnsureSame()
			for _, n := range c.Live() {
				if got := n.toy.read(); len(got.Applied) != 2 || got.Applied[1] != "c" {
					t.Errorf("%s applied %v, want a and c", n.id, got.Applied)
				}
			}
		})
	}
}

// TestRestoreThatWasCommitted ends the leader of three between the commit of a restore and the removal of its mark,
// when other entries have come: it knows that the cluster has taken the restore, and starts again.
func TestRestoreThatWasCommitted(t *testing.T) {
	for _, more := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprintf("more=%v", more), func(t *testing.T) {
			c, l, saved := savedCluster(t, 3, onDisk(simtest.Dir(t), make(chan error, 3)))
			mark, err := l.newRestoreMark()
			must(t, err)
			if !more {
				// The restore's own entry may record the commit, if the followers are faster than this node's disk.
				before := l.liveCommit()
				l.store.Follow(func() uint64 { return before })
			}
			must(t, l.RestoreSnapshot(t.Context(), restoration(saved, nil)))
			if more {
				c.propose(l, "b 2")
			}
			must(t, l.markRestore(mark))
			c.Close(l)
			switch err := c.reopen(l); {
			case more && err != nil:
				t.Error(err)
			case !more && !errors.Is(err, ErrRestoreUnfinished):
				t.Errorf("nothing on its disk says how the restore ended: %v", err)
			case more:
				c.Start(l.id)
			}
			c.commit("c 3")
			c.EnsureSame()
		})
	}
}
