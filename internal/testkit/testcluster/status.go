//go:build unix

package testcluster

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// WaitServing waits until a node's API answers.
func (c *Cluster) WaitServing(id string) {
	c.T.Helper()
	wait.For(c.T, id+" serves", func() error {
		if p := c.node(id).Proc; !p.Alive() {
			c.T.Fatalf("%s has ended: %s", id, p.Log())
		}
		return c.Request(http.MethodGet, id, "/livez", nil, nil)
	})
}

// StatusAt is what a node says of the cluster.
func (c *Cluster) StatusAt(id string) (st api.Status, err error) {
	err = c.Request(http.MethodGet, id, "/v1/status?shards=all", nil, &st)
	return st, err
}

// Status returns the status of the first node that knows a leader.
func (c *Cluster) Status() (st api.Status) {
	c.T.Helper()
	wait.For(c.T, "a node knows a leader", func() (err error) {
		for _, id := range c.Alive() {
			if st, err = c.StatusAt(id); err == nil && st.Leader != nil {
				return nil
			}
		}
		return cmp.Or(err, wait.ErrNotYet)
	})
	return st
}

// Bot is the status of the only bot. A node that has just started may know of none.
func (c *Cluster) Bot() api.Bot {
	c.T.Helper()
	var bots []api.Bot
	wait.Until(c.T, "a node tells of the bot", func() bool {
		bots = c.Status().Bots
		return len(bots) > 0
	})
	return bots[0]
}

// WaitAll waits until the status of every live node meets a condition.
func (c *Cluster) WaitAll(what string, cond func(api.Status) error) {
	c.T.Helper()
	wait.Within(c.T, what, 2*wait.Patience, func() error {
		for _, id := range c.Alive() {
			st, err := c.StatusAt(id)
			if err == nil {
				err = cond(st)
			}
			if err != nil {
				return fmt.Errorf("%s says: %w", id, err)
			}
		}
		return nil
	})
}

// Leader is the leader that all live nodes agree on.
func (c *Cluster) Leader() (leader string) {
	c.T.Helper()
	c.WaitAll("one leader", func(st api.Status) error {
		hasLiveLeader := st.Leader != nil && slices.Contains(c.Alive(), st.Leader.ID)
		disagrees := hasLiveLeader && leader != "" && leader != st.Leader.ID
		if !hasLiveLeader || disagrees {
			leader = ""
			return fmt.Errorf("its leader is %+v", st.Leader)
		}
		leader = st.Leader.ID
		return nil
	})
	if leader == "" {
		c.T.Fatal("no node lives")
	}
	return leader
}

// Follower is a live node that doesn't lead.
func (c *Cluster) Follower() string {
	c.T.Helper()
	return c.Other(c.Leader())
}

// Other is a live node that is none of the given ones.
func (c *Cluster) Other(not ...string) string {
	return slices.DeleteFunc(c.Alive(), func(id string) bool { return slices.Contains(not, id) })[0]
}

// Lead has a node lead.
func (c *Cluster) Lead(id string) {
	c.T.Helper()
	if c.Leader() != id {
		c.OK(id, "leader", "transfer", "--to", id)
		wait.Until(c.T, id+" leads", func() bool { return c.Leader() == id })
	}
}

// Shard is the status of a shard, the zero value if there is none.
func (c *Cluster) Shard(shard int) api.Shard {
	c.T.Helper()
	for _, s := range c.Status().Shards {
		if s.ID == shard {
			return s
		}
	}
	return api.Shard{}
}

// OwnerOf is the node that owns a shard, "" if none.
func (c *Cluster) OwnerOf(shard int) string {
	c.T.Helper()
	return c.Shard(shard).Owner
}

// ShardOf is a shard that a node owns.
func (c *Cluster) ShardOf(id string) int {
	c.T.Helper()
	for _, s := range c.Status().Shards {
		if s.Owner == id {
			return s.ID
		}
	}
	c.T.Fatalf("%s owns no shard", id)
	return -1
}

// Placement counts the shards of each node.
func Placement(st api.Status) map[string]int {
	shards := map[string]int{}
	for _, s := range st.Shards {
		shards[s.Owner]++
	}
	return shards
}

// Move moves a shard, and returns when its new owner has it.
func (c *Cluster) Move(shard int, to string) {
	c.T.Helper()
	c.Must(c.Request(http.MethodPost, to, fmt.Sprintf("/v1/shards/%d/move", shard), map[string]string{"to": to}, nil))
}

// WaitOwned waits until a shard is ready at a node.
func (c *Cluster) WaitOwned(shard int, id string) {
	c.T.Helper()
	wait.For(c.T, fmt.Sprintf("%s has shard %d", id, shard), func() error {
		s := c.Shard(shard)
		return wait.That(s.Owner == id && s.State == "ready", "owner %q, state %q", s.Owner, s.State)
	})
}

// WaitServed waits until every live node is a voter and fresh, and every shard is ready.
func (c *Cluster) WaitServed() {
	c.T.Helper()
	c.WaitAll("all shards are served", c.Served)
}

// WaitReady is WaitServed, and waits until no node has two more shards than another.
func (c *Cluster) WaitReady() {
	c.T.Helper()
	c.WaitAll("the cluster is ready", func(st api.Status) error { return cmp.Or(c.Served(st), even(st)) })
}

// WaitPlaced is WaitServed, and waits until each node has the number of shards that want says.
func (c *Cluster) WaitPlaced(want map[string]int) {
	c.T.Helper()
	c.WaitAll(fmt.Sprintf("the shards are placed as %v", want), func(st api.Status) error {
		got := Placement(st)
		return cmp.Or(c.Served(st), wait.That(maps.Equal(got, want), "they are placed as %v", got))
	})
}

// Served is the condition of WaitServed.
func (c *Cluster) Served(st api.Status) error {
	if st.Leader == nil || st.Stale || len(st.Shards) == 0 {
		return fmt.Errorf("leader %v, stale %v, %d shards", st.Leader, st.Stale, len(st.Shards))
	}
	var live []string
	for _, n := range st.Nodes {
		if !n.Alive {
			continue
		}
		if !n.Voter || !n.Fresh {
			return fmt.Errorf("%s: voter %v, fresh %v", n.ID, n.Voter, n.Fresh)
		}
		live = append(live, n.ID)
	}
	for _, s := range st.Shards {
		if s.State != "ready" {
			return fmt.Errorf("shard %d is %s at %s", s.ID, s.State, s.Owner)
		}
	}
	return wait.That(len(live) == len(c.Alive()), "%v are alive, want %v", live, c.Alive())
}

// even returns nil if no node has two more shards than another.
func even(st api.Status) error {
	least := len(st.Shards)
	most := 0
	for _, n := range st.Nodes {
		if n.Alive && !n.Draining {
			least = min(least, n.Shards)
			most = max(most, n.Shards)
		}
	}
	return wait.That(most-least <= 1, "%d to %d shards each", least, most)
}
