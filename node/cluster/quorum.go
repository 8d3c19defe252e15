package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
)

// majorityTimeout is how long a node that has just been started may take to hear its leader.
const majorityTimeout = 3 * time.Second

// checkQuorumWithout says why a node's vote can't be taken away, or returns "" if it can. A majority of the remaining
// voters must be up to date. Otherwise the cluster would stop at once, and for good if a voter that is down never came
// back.
func (m *Member) checkQuorumWithout(ctx context.Context, id string) (refused, hint string) {
	applied := m.o.Raft.AppliedIndex()
	needed, ok := awaitMajority(ctx, func() (int, []string) { return m.missingVoters(ctx, id, applied) })
	if ok {
		return "", ""
	}
	names := strings.Join(needed, ", ")
	return fmt.Sprintf("the cluster would lose its quorum without %s (unavailable voters: %s)", id, names),
		"start the voters that are down, and wait until they have caught up. " +
			"If a voter lost its disk, run `botnode setup` again, or without setup add it with `botnode join`. " +
			"If a voter is permanently gone, first remove it with `botnode node remove`"
}

// awaitMajority polls until a majority is up. On timeout it returns the voters that were missing in the
// best round, so that the operator isn't told to start a node that was merely slow once.
func awaitMajority(ctx context.Context, ask func() (voters int, missing []string)) (needed []string, ok bool) {
	for begun := time.Now(); ; {
		voters, missing := ask()
		if voters-len(missing) > voters/2 {
			return nil, true
		}
		if needed == nil || len(missing) <= len(needed) {
			needed = missing
		}
		if time.Since(begun) > majorityTimeout || pause.For(ctx, 100*time.Millisecond) != nil {
			return needed, false
		}
	}
}

// missingVoters counts the voters that remain without the given node, and names those of them that are down or haven't
// applied the index applied.
func (m *Member) missingVoters(ctx context.Context, without string, applied uint64) (voters int, missing []string) {
	servers := slices.DeleteFunc(m.o.Raft.Servers(), func(s consensus.Server) bool { return !s.Voter })
	others := slices.DeleteFunc(slices.Clone(servers), func(s consensus.Server) bool { return s.ID == without })
	if len(others) == len(servers) {
		return 1, nil // that node has no vote to take away
	}
	silent := make([]bool, len(others))
	var asked sync.WaitGroup
	for i, s := range others {
		asked.Go(func() { silent[i] = s.ID != m.o.Self.ID && !m.isCurrent(ctx, s.ID, applied) })
	}
	asked.Wait()
	for i, s := range others {
		if silent[i] {
			missing = append(missing, s.ID)
		}
	}
	return len(others), missing
}

// isCurrent reports whether a node hears this cluster's leader and has applied an index. An answer alone
// isn't enough: a node that has lost its disk answers, but can't vote.
func (m *Member) isCurrent(ctx context.Context, id string, applied uint64) bool {
	addr, ok := m.o.Peers.Reach(id)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	rep, err := m.o.Peers.AskReport(ctx, addr)
	return err == nil && rep.ClusterID == m.o.ClusterID.Get() && rep.Fresh && rep.Applied >= applied
}
