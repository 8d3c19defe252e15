package api

import (
	"context"
	"time"

	"github.com/botnode/botnode/discord"
)

// ForgetRequest is the body of POST /v1/forget. It names either a user or a guild.
type ForgetRequest struct {
	User  discord.Snowflake `json:"user,omitempty"`
	Guild discord.Snowflake `json:"guild,omitempty"`
}

// Forgotten is the answer to POST /v1/forget.
type Forgotten struct {
	// Events, DeadLetters and Messages count the items, in all bots, that were erased or had a quotation removed.
	Events      uint64 `json:"events"`
	DeadLetters uint64 `json:"dead_letters"`
	Messages    uint64 `json:"messages"`
	// Members counts the user's cached members that were dropped.
	Members int `json:"members,omitempty"`
	// Nodes says how far each node is with erasing the data from its own disk: from its records for `botnode why`, its
	// log and its snapshots.
	Nodes []ForgetNode `json:"nodes"`
	// Remains lists what the cluster still has, or can't reach.
	Remains []Remainder `json:"remains"`
}

// The states of a ForgetNode.
const (
	ForgetDone    = "done"
	ForgetWorking = "working" // the node wasn't done when the wait ended, and continues
	ForgetDown    = "down"    // the node will erase the data when it is back
)

// ForgetNode is one node's part in forgetting.
type ForgetNode struct {
	ID    string `json:"id"`
	State string `json:"state"`
}

// Remainder is data about the user or guild that Forget couldn't erase.
type Remainder struct {
	// Kind is pending_events, members, guild, store, files, upgrade, nodes, stood_down, quotes, backups or logs.
	Kind string `json:"kind"`
	Bot  string `json:"bot,omitempty"`
	// Count is 0 where the cluster can't know it.
	Count   int    `json:"count,omitempty"`
	Message string `json:"message"`
}

// ForgetWait is how long POST /v1/forget waits for the nodes at most.
const ForgetWait = 5 * time.Minute

// Forget erases what the cluster keeps of a user or a guild, in all bots. It waits for the nodes that are up, for at
// most ForgetWait.
func (c *Client) Forget(ctx context.Context, of ForgetRequest) (out Forgotten, err error) {
	return out, c.post(ctx, "/forget", of, &out)
}
