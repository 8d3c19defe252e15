package status

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// Follower is what a leader knows of another node.
type Follower struct {
	ContactMS int64 `json:"contact_ms"` // since the node last answered; -1 if it hasn't in this term
	// Match is the last entry that the node has acknowledged in this term, or 0.
	Match uint64 `json:"match"`
	// LagMS is how long the node takes to get a committed entry.
	LagMS int64 `json:"lag_ms,omitempty"`
	// Snapshot means that the node is getting a snapshot.
	Snapshot bool `json:"snapshot,omitempty"`
}

const (
	// maxLag is how old a log entry that a node lacks may be before the node counts as lagging. The bound is a time,
	// not a count, since one entry may have megabytes.
	maxLag = 2 * time.Second
	// maxBehind is how many entries a node may have left to apply before it counts as lagging. It is used only if the
	// leader doesn't know how far the node's log goes.
	maxBehind = 1000
	// inContact is how recently the leader must have heard from a suspect node for the node to count as alive.
	inContact = time.Second
)

// AddProgress adds to a node what the leader's report says of it.
func AddProgress(node *api.Node, leader *Report) {
	f, known := leader.Followers[node.ID]
	if known && f.ContactMS >= 0 {
		node.LastContactMS = f.ContactMS
		if f.ContactMS < inContact.Milliseconds() && node.Status == "suspect" {
			// On a slow link the node's report and its pings are late, though it answers the leader.
			node.Alive = true
			node.Status = "alive"
		}
	}
	switch {
	case f.Match > 0:
		node.Behind = leader.Commit - min(f.Match, leader.Commit)
	case node.State != "unknown" && leader.Commit > node.AppliedIndex+maxBehind:
		node.Behind = leader.Commit - node.AppliedIndex
		node.Lagging = true
	}
	behind := node.Lagging || f.Snapshot || f.LagMS > maxLag.Milliseconds()
	node.Lagging = node.Alive && behind
}

// lagging reports a voter that is too far behind to keep the cluster going if another voter fails.
func (f *finder) lagging(node *api.Node) {
	lacks := "it needs a snapshot from the leader"
	if node.Behind > 0 {
		lacks = fmt.Sprintf("it is %d log entries behind", node.Behind)
	}
	f.add("node_behind", "don't stop other nodes until the lagging node has caught up. "+
		"If it doesn't catch up, run `botnode doctor` to check its disk and its connection to the leader",
		"node %s is lagging: %s; if another voter fails, the bot may stall until the lagging node catches up",
		node.ID, lacks)
}
