package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// An event passes from its shard's owner through the leader to the worker. If all three are one node, that takes fewer
// round trips and less processor time. So the shards, and then the leadership, follow the worker.

const (
	// followAfter is how long a worker must have served on a node until anything follows it.
	followAfter = 5 * time.Second
	// transferAgainAfter replaces followAfter if the leadership has left that node again, as it does for a slow line.
	// It doubles each time, up to maxTransferDoublings times.
	transferAgainAfter   = time.Minute
	maxTransferDoublings = 10
)

// following is what the leader knows of the worker that the cluster follows.
type following struct {
	// holdsShards means that the worker is about to settle on a node. Until then no shard moves without a need, or it
	// would move twice at each restart of the worker.
	holdsShards bool
	// settledOn is the node on which the worker has served for followAfter, or no node.
	settledOn fsm.NodeRef

	forShards, forLeadership candidate
}

// observeWorker brings l.following up to date.
func (l *Leader) observeWorker(now Time, s *fsm.State, live map[string]liveNode) {
	f := &l.following
	node, follows := s.FollowsWorker()
	n := live[node.ID]
	if !isLive(live, node) || !n.target {
		*f = following{holdsShards: follows}
		return
	}
	if n.weight == 0 || s.LacksDiscord(node) {
		*f = following{}
		return
	}
	f.forShards = l.watch(f.forShards, now, node, fsm.RecentMoves{})
	f.forLeadership = l.watch(f.forLeadership, now, node, s.Leadership.Transfers)
	if s.Leadership.Transfers.To != node { // the node has been restarted since, or is another one
		f.forLeadership.inARow = 0
	}
	f.holdsShards = now < f.forShards.since+followAfter
	f.settledOn = node
	if f.holdsShards {
		f.settledOn = fsm.NodeRef{}
	}
}

// preferWorker returns a placement that has the node of the settled worker, if there is one, before all others.
func (f *following) preferWorker(where fsm.Placement) fsm.Placement {
	if f.settledOn.None() {
		return where
	}
	return fsm.Placement{Prefer: slices.Concat([][]string{{f.settledOn.ID}}, where.Prefer)}
}

// planLeadership announces a transfer of the leadership to the worker's node. The caller transfers it when that
// command has committed.
func (l *Leader) planLeadership(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	to := &l.following.forLeadership
	if l.following.settledOn.None() || to.node == l.Self || s.Leadership.PinnedTerm == l.Term {
		return
	}
	if to.inARow > 0 && now < to.since+transferAgainAfter<<min(to.inARow-1, maxTransferDoublings) {
		return
	}
	// An election would end a node that can't write its vote.
	if slices.ContainsFunc(b.WorkerNodes(), func(n fsm.WorkerNode) bool { return n.DiskIsFull }) {
		return
	}
	// A node with a slow disk would lead slowly, and needs seconds for an election, in which it stops acting.
	if len(l.slowDisks.nodes) > 0 {
		return
	}
	// Without a silent node's report on the rate limits, a new leader would hold requests back for over a second.
	isSilent := func(id string) bool {
		n, _ := s.Node(id)
		return n.Up && live[id].ref.None()
	}
	if slices.ContainsFunc(s.Nodes(), isSilent) {
		return
	}
	// The next leader wouldn't know of this one's moves, nor of the failures that it has seen.
	isUnsettled := func(sh fsm.Shard) bool { return l.Moving(b.Name, sh.Key) || (sh.SID == "" && !sh.Parked) }
	if l.avoided[to.node.ID] || slices.ContainsFunc(b.Shards(), isUnsettled) {
		return
	}
	l.propose(now, s, "transfer", &fsm.AnnounceTransfer{Term: l.Term, Transfers: to.moves(l.Wall)})
}
