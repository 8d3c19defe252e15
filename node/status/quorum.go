package status

import (
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
)

// Quorum counts how many voters are needed, and how many can vote.
func Quorum(nodes []api.Node) (q api.Quorum) {
	voters := 0
	for i := range nodes {
		if nodes[i].Voter {
			voters++
		}
	}
	if voters > 0 {
		q.Have = voters - len(missingVoters(nodes))
		q.Need = voters/2 + 1
	}
	return q
}

// missingVoters returns the voters that are down, or that run with an empty data directory and so have no vote.
func missingVoters(nodes []api.Node) (ids []string) {
	for _, n := range nodes {
		hasVote := n.Alive && n.State != "idle" && n.State != "joining"
		if n.Voter && !hasVote {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// noQuorum reports whether too few voters are left, as far as the answering node can tell.
func noQuorum(st *api.Status) bool {
	withoutLeader := st.Leader == nil || st.Stale
	return st.Quorum.Have < st.Quorum.Need && withoutLeader
}

// MarkStalled marks all shards as stalled if there is no majority. No node may act then, and none can be given a shard.
func MarkStalled(st *api.Status) {
	if !noQuorum(st) {
		return
	}
	counts := make(map[string]map[string]int)
	for _, b := range st.Bots {
		counts[b.Name] = b.ShardsByState
		clear(b.ShardsByState)
	}
	for i := range st.Shards {
		sh := &st.Shards[i]
		if sh.State != "manual" && sh.State != "refused" {
			sh.State = "stalled"
		}
		counts[sh.Bot][sh.State]++
	}
}

// QuorumProblem returns the problem of a cluster that has lost its majority.
func QuorumProblem(st *api.Status) (p api.Problem, lost bool) {
	if !noQuorum(st) {
		return p, false
	}
	missing := missingVoters(st.Nodes)
	names := strings.Join(missing, ", ")
	return api.Problem{
		Code: "no_leader",
		Message: fmt.Sprintf("no quorum, so the bot is down: this node reaches %d of %s and needs %d; missing: %s",
			st.Quorum.Have, plural.Of(st.Quorum.Have+len(missing), "voter"), st.Quorum.Need, names),
		Hint: fmt.Sprintf("restart %d of the missing voters with their existing data directories; "+
			"if they are running, check their status and the network. "+
			"Only if they are permanently lost: stop this node, and see `botnode recover --help`",
			st.Quorum.Need-st.Quorum.Have),
	}, true
}
