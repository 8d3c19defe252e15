//go:build unix

package testcluster

import (
	"fmt"

	"github.com/botnode/botnode/internal/network/memnet"
)

// Break applies a fault to the packets from some nodes to others, and returns a function that ends it.
func (c *Cluster) Break(from, to []string, l memnet.Link) (heal func()) {
	c.T.Helper()
	return c.fault(fmt.Sprintf("the link from %v to %v is %+v", from, to, l),
		memnet.Fault{From: c.machinesOf(from), To: c.machinesOf(to), Link: l})
}

// Unplug cuts a node's machine off from all others and from Discord, and returns a function that plugs it in again.
func (c *Cluster) Unplug(id string) (heal func()) {
	c.T.Helper()
	self := c.machinesOf([]string{id})
	all := append(c.machinesOf(c.IDs()), Discord)
	cut := memnet.Link{Cut: true}
	return c.fault(id+" is unplugged",
		memnet.Fault{From: self, To: all, Link: cut}, memnet.Fault{From: all, To: self, Link: cut})
}

// DropDiscordConnections drops for good, and without a reset, all packets of the connections that a node has to
// Discord, as a router does that has forgotten them. New connections work.
func (c *Cluster) DropDiscordConnections(id string) {
	c.T.Helper()
	c.step("the connections of %s to Discord are dropped", id)
	c.System.DropStreams(c.machinesOf([]string{id}), []int{Discord})
}

// DropPeerConnections is DropDiscordConnections for the connections between a node and all other nodes.
func (c *Cluster) DropPeerConnections(id string) {
	c.T.Helper()
	c.step("the connections of %s to other nodes are dropped", id)
	c.System.DropStreams(c.machinesOf([]string{id}), c.machinesOf(c.IDs()))
}

func (c *Cluster) fault(what string, faults ...memnet.Fault) (heal func()) {
	c.T.Helper()
	c.step("%s", what)
	var heals []func()
	for _, f := range faults {
		heals = append(heals, c.System.Break(f))
	}
	return func() {
		c.T.Helper()
		c.step("healed: %s", what)
		for _, heal := range heals {
			heal()
		}
	}
}

func (c *Cluster) machinesOf(ids []string) (machines []int) {
	for _, id := range ids {
		machines = append(machines, c.node(id).Machine)
	}
	return machines
}
