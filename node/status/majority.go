package status

import (
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/plural"
)

// Quorum counts how many voters are needed, and how many can vote.
func Quorum(nodes []admin.Node) (q admin.Quorum) {
	voters := 0
	for i := range nodes {
		if nodes[i].Voter {
			voters++
		}
	}
	if voters > 0 {
		q.Have, q.Need = voters-len(missingVoters(nodes)), voters/2+1
	}
	return q
}

// missingVoters returns the voters that are down, or that run with an empty data directory and so have no vote.
func missingVoters(nodes []admin.Node) (ids []string) {
	for _, n := range nodes {
		if n.Voter && (!n.Alive || n.State == "idle" || n.State == "joining") {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// noMajority reports whether too few voters are left, as far as the answering node can tell.
func noMajority(st *admin.Status) bool {
	return st.Quorum.Have < st.Quorum.Need && (st.Leader == nil || st.Stale)
}

// Stall marks all shards as stalled if there is no majority. No node may act then, and none can be given a shard.
func Stall(st *admin.Status) {
	if !noMajority(st) {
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

// Majority returns the problem of a cluster that has lost its majority.
func Majority(st *admin.Status) (p admin.Problem, lost bool) {
	if !noMajority(st) {
		return p, false
	}
	missing := missingVoters(st.Nodes)
	names := strings.Join(missing, ", ")
	return admin.Problem{
		Code: "no_leader",
		Message: fmt.Sprintf("no majority, so the bot is silent: this node finds %d of %s and needs %d; missing: %s",
			st.Quorum.Have, plural.Of(st.Quorum.Have+len(missing), "voter"), st.Quorum.Need, names),
		Hint: fmt.Sprintf("start %d of the missing again, with the old data directory; if they run, "+
			"ask them for their status, "+
			"and check the network. Only if they are gone for good: stop this node, and see `botnode recover --help`",
			st.Quorum.Need-st.Quorum.Have),
	}, true
}
