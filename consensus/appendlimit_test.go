package consensus

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestFollowerCatchesUpWithFewSyncs: a follower that was away is not sent a handful of entries at a time. If another
// node goes in that moment, the cluster commits nothing before the follower has all that it missed.
func TestFollowerCatchesUpWithFewSyncs(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l, away := c.Leader(), c.Follower()
		c.Partition(away)
		const missed = 3000
		var last *Future
		for i := range missed {
			last = l.Propose(fmt.Appendf(nil, "e%d 1", i))
		}
		if _, _, err := last.Result(); err != nil {
			t.Fatal(err)
		}
		before := away.disk.calls.Load()
		c.Heal(away)
		c.WaitApplied(l.CommitIndex())
		if n := away.disk.calls.Load() - before; n > 2*missed/maxEntries {
			t.Errorf("%d writes for %d entries", n, missed)
		}
		c.EnsureSame()
	})
}

func TestCatchUpReadsLargeEntriesOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) { o.CacheBytes = 1 })
		l, away := c.Leader(), c.Follower()
		c.Partition(away)
		const missed = 48
		for i := range missed {
			if _, _, err := l.Propose(fmt.Appendf(nil, "e%d %0*d", i, maxPortion/4, 1)).Result(); err != nil {
				t.Fatal(err)
			}
		}
		before := l.disk.gets.Load()
		c.Heal(away)
		c.WaitApplied(l.CommitIndex())
		if n := l.disk.gets.Load() - before; n > 2*missed {
			t.Errorf("%d reads for %d entries", n, missed)
		}
		c.EnsureSame()
	})
}

// largeRequest has a leader commit entries of which each fills a portion, and returns a request with them.
func largeRequest(c *cluster, l *testNode, entries int) *raft.AppendEntriesRequest {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(l.id), Addr: []byte(l.addr)}
	req := &raft.AppendEntriesRequest{RPCHeader: header, Term: l.Term()}
	req.PrevLogTerm, req.PrevLogEntry = l.lastEntry()
	for i := range entries {
		e := new(raft.Log)
		req.LeaderCommitIndex = c.propose(l, fmt.Sprintf("e%d %0*d", i, maxPortion/2, 1))
		must(c.t, l.logs.GetLog(req.LeaderCommitIndex, e))
		req.Entries = append(req.Entries, e)
	}
	return req
}

func TestPortionsThatArrivedCount(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l, n := c.Leader(), c.Follower()
		req := largeRequest(c, l, 3)
		c.EnsureSame()
		c.Break([]*testNode{l}, []*testNode{n}, memnet.Link{Rate: 4 * maxPortion})
		time.AfterFunc(190*time.Millisecond, func() { c.Partition(n) }) // a portion takes 125 ms
		var resp raft.AppendEntriesResponse
		err := l.wire.AppendEntries(raft.ServerID(n.id), raft.ServerAddress(n.addr), req, &resp)
		if err != nil || !resp.Success || len(req.Entries) != 1 {
			t.Errorf("raft learns of %d entries, want the first: %v, %v", len(req.Entries), resp.Success, err)
		}
	})
}

// TestPortionsOfANewLeader: after a restart it knows of no commit until a majority has its whole log.
func TestPortionsOfANewLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		req := largeRequest(c, c.Leader(), 3)
		c.EnsureSame()
		l := c.failOver(c.Leader())
		n := c.Follower()
		req.ID, req.Addr, req.Term, req.LeaderCommitIndex = []byte(l.id), []byte(l.addr), l.Term(), 0
		var resp raft.AppendEntriesResponse
		must(t, l.wire.AppendEntries(raft.ServerID(n.id), raft.ServerAddress(n.addr), req, &resp))
		if !resp.Success || len(req.Entries) != 3 {
			t.Errorf("%d of 3 entries were sent: %v", len(req.Entries), resp.Success)
		}
	})
}

// TestPortions: a message is bounded by its bytes, holds at least one entry, and follows what the line carries.
func TestPortions(t *testing.T) {
	t.Parallel()
	message := func(entries, size int) *raft.AppendEntriesRequest {
		req := &raft.AppendEntriesRequest{}
		for range entries {
			req.Entries = append(req.Entries, &raft.Log{Data: make([]byte, size-logOverhead)})
		}
		return req
	}
	p := newAppendLimits()
	send := func(entries, size int, err error) int {
		req := message(entries, size)
		p.truncate("f", req)
		p.sent("f", req, err)
		return len(req.Entries)
	}
	timeout := errors.New("i/o timeout")
	for i, step := range []struct {
		entries, size int
		err           error
		want          int
	}{
		{256, 1 << 10, nil, 256},
		{256, 64 << 10, nil, 16},     // 1 MiB
		{256, 64 << 10, timeout, 16}, // from here on half of it
		{256, 64 << 10, timeout, 8},
		{256, 64 << 10, nil, 4},
		{256, 64 << 10, nil, 8},
		{256, 64 << 10, nil, 16},
		{3, 1 << 10, timeout, 3}, // 64 KiB at least
		{256, 1 << 10, timeout, 64},
		{3, 10 << 20, timeout, 1}, // one in any case
		{1, 1 << 10, nil, 1},
		{256, 32 << 10, timeout, 2}, // neither has counted
		{256, 40 << 10, nil, 1},     // one that fills the bound does
		{256, 40 << 10, nil, 3},
	} {
		if got := send(step.entries, step.size, step.err); got != step.want {
			t.Errorf("step %d: %d entries of %d bytes, want %d", i, got, step.size, step.want)
		}
	}
	req := message(256, 1<<10)
	if p.truncate("other", req); len(req.Entries) != 256 {
		t.Error("one follower's line is another's")
	}
}
