//go:build unix

package testcluster

import (
	"net"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
)

// listenAsDiscord returns a listener for which each virtual machine has an address of its own.
func (c *Cluster) listenAsDiscord() net.Listener {
	c.T.Helper()
	if _, isVirtual := c.System.(*Virtual); isVirtual {
		return memnet.Public(c.Listen())
	}
	return c.Listen()
}

// Block has Discord refuse a node's machine, in the way that the fields Status and APIOnly of how say. Real processes
// need namespaces for that.
func (c *Cluster) Block(n *Node, how sim.Fault) (heal func()) {
	how.Kind = "block"
	how.On = true
	how.Address = memnet.PublicIP(n.Machine).String()
	if r, isReal := c.System.(Real); isReal {
		how.Address = r.Net.Host(n.Machine).Addr.String()
	}
	c.Inject(how)
	return func() { c.Inject(sim.Fault{Kind: how.Kind, Address: how.Address}) }
}
