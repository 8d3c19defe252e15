package consensus

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// delayedLog is a log store whose appends take as long as delay says.
type delayedLog struct {
	raft.LogStore
	delay func() time.Duration
}

func (l delayedLog) StoreLogs(logs []*raft.Log) error {
	time.Sleep(l.delay()) // on the virtual clock
	return l.LogStore.StoreLogs(logs)
}

// delayedVote is a store for the term and the vote whose writes take as long as delay says.
type delayedVote struct {
	raft.StableStore
	delay func() time.Duration
}

func (v delayedVote) Set(key, value []byte) error {
	time.Sleep(v.delay())
	return v.StableStore.Set(key, value)
}

func (v delayedVote) SetUint64(key []byte, value uint64) error {
	if string(key) == keyTerm {
		time.Sleep(v.delay())
	}
	return v.StableStore.SetUint64(key, value)
}

// slowDisks is a cluster whose disks can be slowed down.
type slowDisks struct {
	*cluster
	// delays are those of the appends, and voteDelays those of the term and the vote, by id.
	delays, voteDelays sync.Map
}

func delayOf(delays *sync.Map, id string) func() time.Duration {
	return func() time.Duration {
		stored, _ := delays.Load(id)
		d, _ := stored.(time.Duration)
		return d
	}
}

func withSlowDisks(t *testing.T, voters int, tune func(*Options)) *slowDisks {
	c := new(slowDisks)
	c.cluster = newCluster(t, voters, func(o *Options) {
		id := o.ID
		o.wrapLog = func(inner raft.LogStore) raft.LogStore { return delayedLog{inner, delayOf(&c.delays, id)} }
		o.WrapStore = func(s *store.Store) { s.Vote = delayedVote{s.Vote, delayOf(&c.voteDelays, id)} }
		if tune != nil {
			tune(o)
		}
	})
	return c
}

// proposeFor offers a node ten entries a second, whether or not it leads.
func proposeFor(n *testNode, d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	pause.Every(ctx, time.Second/10, func(now time.Time) {
		n.Propose(fmt.Append(nil, now.UnixMilli(), " x"))
	})
}

func TestLeaderWithASlowDiskHandsOver(t *testing.T) {
	for _, voters := range []int{3, 5} {
		simtest.Sub(t, fmt.Sprint(voters), func(t *testing.T) {
			c := withSlowDisks(t, voters, nil)
			slow := c.Leader()
			term := slow.Term()
			c.delays.Store(slow.id, 500*time.Millisecond)
			proposeFor(slow, 4500*time.Millisecond)
			next := c.Leader()
			if next == slow || next.Term() != term+1 {
				t.Fatalf("%s leads after %d elections", next.id, next.Term()-term)
			}
			proposeFor(next, 3*time.Second)
			if !next.IsSlow(slow.id) {
				t.Error("the new leader would give the leadership back")
			}
			// A slow node that wins an election doesn't wait for proposals to find out again.
			must(t, next.TransferLeadership(t.Context(), slow.id))
			time.Sleep(3 * time.Second)
			if l := c.Leader(); l == slow || l.Term() != term+3 {
				t.Errorf("%s leads after %d elections", l.id, l.Term()-term)
			}
		})
	}
}

func TestLeaderWithASlowDiskStaysIfAnotherIsSlowToo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := withSlowDisks(t, 3, nil)
		l := c.Leader()
		term := l.Term()
		c.delays.Store(l.id, 500*time.Millisecond)
		c.delays.Store(c.Follower().id, 300*time.Millisecond)
		proposeFor(l, 15*time.Second)
		if !l.Disk().IsSlow || c.Leader().Term() != term {
			t.Errorf("%d elections, with %+v", c.Leader().Term()-term, l.Disk())
		}
	})
}

func TestCommitTakesFewAppendsIfAllDisksAreSlow(t *testing.T) {
	const appendTakes = 500 * time.Millisecond
	// An entry waits for the previous group of entries, and then for its own. Raft may split each into three appends.
	const longestCommit = 6*appendTakes + 50*time.Millisecond
	for _, voters := range []int{1, 3} {
		simtest.Sub(t, fmt.Sprint(voters), func(t *testing.T) {
			c := withSlowDisks(t, voters, nil)
			l := c.Leader()
			for _, s := range l.Servers() {
				c.delays.Store(s.ID, appendTakes)
			}
			c.commit("a 1")
			ctx, cancel := context.WithTimeout(t.Context(), 200*appendTakes)
			defer cancel()
			var users sync.WaitGroup
			var entries, totalWait atomic.Int64
			pause.Every(ctx, appendTakes/3, func(proposedAt time.Time) {
				future := l.Propose(fmt.Append(nil, proposedAt.UnixMilli(), " x"))
				users.Go(func() {
					_, _, err := future.Result()
					took := time.Since(proposedAt)
					entries.Add(1)
					totalWait.Add(int64(took))
					if err != nil || took > longestCommit {
						t.Errorf("a commit took %v: %v", took, err)
					}
				})
			})
			users.Wait()
			if mean := time.Duration(totalWait.Load() / entries.Load()); mean > 2*appendTakes {
				t.Errorf("a commit took %v on average", mean)
			}
		})
	}
}

func TestProposeBlocksWhenTheDiskCannotKeepUp(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := withSlowDisks(t, 1, nil)
		l := c.Leader()
		c.delays.Store(l.id, time.Second)
		c.commit("a 1")
		begun := time.Now()
		var last *Future
		for i := range 2 * inRaftMax {
			last = l.Propose(fmt.Append(nil, i, " x"))
		}
		if took := time.Since(begun); took < time.Second {
			t.Errorf("all entries were accepted within %v", took)
		}
		_, _, err := last.Result()
		must(t, err)
	})
}

func TestDiskThatIsBusyWithASnapshotIsNotSlow(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := withSlowDisks(t, 3, slowSnapshots)
		l := c.Leader()
		c.commit("a 1")
		c.delays.Store(l.id, 500*time.Millisecond)
		var users sync.WaitGroup
		users.Go(func() { proposeFor(l, 9*time.Second) })
		for range 3 {
			must(t, l.Snapshot(t.Context()))
		}
		c.delays.Clear()
		users.Wait()
		if c.Leader() != l {
			t.Error("the leadership has moved")
		}
	})
}

func TestLargeAppendGetsMoreTime(t *testing.T) {
	t.Parallel()
	large := []*raft.Log{{Data: make([]byte, slowestDisk/10)}}
	if got := slowAppend(large, time.Second); got != 1100*time.Millisecond {
		t.Errorf("it is slow above %v", got)
	}
}

// TestVerifyDoesNotWaitForTheDisk: the first proposal waits for the disk, and the second holds raft's main loop up.
func TestVerifyDoesNotWaitForTheDisk(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		defer l.disk.hangs()()
		proposeFor(l, time.Second/2)
		begun := time.Now()
		must(t, l.Verify(t.Context()))
		if took := time.Since(begun); took > Fast().Heartbeat/4 {
			t.Errorf("verified after %v", took)
		}
		c.Break([]*testNode{l}, nil, memnet.Link{Cut: true})
		if err := l.Verify(t.Context()); err == nil {
			t.Error("a leader without a quorum was verified")
		}
	})
}

// TestNeededNodeOutwaitsItsDisk: a call of Fatal would fail the test.
func TestNeededNodeOutwaitsItsDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		voters int
		victim func(*cluster) *testNode
	}{
		"the only voter":      {1, (*cluster).Leader},
		"the leader of two":   {2, (*cluster).Leader},
		"the follower of two": {2, (*cluster).Follower},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := newCluster(t, tt.voters, nil)
			l := c.Leader()
			time.AfterFunc((fatalStalls+1)*l.Raft.opts.StallTimeout, tt.victim(c).disk.hangs())
			if _, _, err := l.Propose([]byte("a 1")).Result(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestHungLeaderEndsOnceAnotherCanLead(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fatal := make(chan error, 3)
		c := newCluster(t, 3, func(o *Options) { o.Fatal = func(err error) { fatal <- err } })
		l, away := c.Leader(), c.Follower()
		c.Kill(away, true)
		defer l.disk.hangs()()
		l.Propose([]byte("a 1"))
		time.Sleep(2 * l.Raft.opts.StoreTimeout)
		if len(fatal) > 0 {
			t.Fatalf("it has ended although it is needed: %v", <-fatal)
		}
		c.Start(away.id)
		wait.Until(t, "it ends", func() bool { return len(fatal) > 0 })
	})
}

// The request that shows that the others go on comes behind one that raft can't take.
func TestHungFollowerEndsOnceAnotherReplacesIt(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fatal := make(chan error, 3)
		c := newCluster(t, 3, func(o *Options) { o.Fatal = func(err error) { fatal <- err } })
		l, away := c.Leader(), c.Follower()
		c.Kill(away, true)
		defer c.Follower().disk.hangs()()
		l.Propose([]byte("a 1"))
		time.Sleep(3 * l.Raft.opts.StoreTimeout)
		if len(fatal) > 0 {
			t.Fatalf("it has ended although it is needed: %v", <-fatal)
		}
		c.Start(away.id)
		c.commit("b 1")
		wait.Until(t, "it ends", func() bool { return len(fatal) > 0 })
	})
}

// TestLeadershipEndsWhileEntriesAreHeldBack checks that each proposer learns the truth about its entry.
func TestLeadershipEndsWhileEntriesAreHeldBack(t *testing.T) {
	const appendTakes = 300 * time.Millisecond
	for name, end := range map[string]func(c *slowDisks, l *testNode){
		"kill":      func(c *slowDisks, l *testNode) { c.Kill(l, true) },
		"partition": func(c *slowDisks, l *testNode) { c.Partition(l) },
		"transfer":  func(c *slowDisks, l *testNode) { must(c.t, l.TransferLeadership(c.Context(), "")) },
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := withSlowDisks(t, 3, nil)
			l := c.Leader()
			c.delays.Store(l.id, appendTakes)
			c.commit("before x")
			ids := []string{"appended", "held1", "held2", "held3"}
			var futures []*Future
			for _, id := range ids {
				futures = append(futures, l.Propose([]byte(id+" x")))
			}
			if inRaft := l.proposals.unanswered.Load(); inRaft != 1 {
				t.Fatalf("raft has %d entries, and should have only the first", inRaft)
			}
			end(c, l)
			for _, future := range futures {
				receive(t, future.done)
			}
			c.Heal(l)
			c.commit("after x")
			c.EnsureSame()

			applied := c.Leader().toy.read().Applied
			for i, future := range futures {
				_, _, err := future.Result()
				isApplied := slices.Contains(applied, ids[i])
				if (err == nil && !isApplied) || (NotAppended(err) && isApplied) {
					t.Errorf("%s got the error %v, and the state has %v", ids[i], err, applied)
				}
			}
			survivors := applied[1 : len(applied)-1]
			if !slices.Equal(survivors, ids[:len(survivors)]) {
				t.Errorf("entries are out of order, or have a gap: %v", applied)
			}
		})
	}
}
