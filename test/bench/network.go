//go:build linux

package main

import (
	"errors"
	"fmt"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/freeport"
	"github.com/botnode/botnode/internal/testkit/netlab"
)

// The hosts of a cluster whose nodes are apart.
var nodeHosts = []int{0, 1, 2}

const discordHost = 3

// newNetwork makes a network of its own for a cluster, and has the simulator listen there.
func newNetwork(o *sim.Options) (*netlab.Lab, error) {
	lab, err := netlab.New(discordHost+1, 1)
	if errors.Is(err, netlab.ErrUnavailable) {
		return nil, fmt.Errorf("network namespaces are %w: %w", errMissing, err)
	}
	if err != nil {
		return nil, err
	}
	host := lab.Host(discordHost)
	if o.Listener, err = host.Listen("tcp", host.Addr.String()+":8080"); err != nil {
		lab.Close()
		return nil, err
	}
	return lab, nil
}

// place gives the next node its addresses: on loopback, or on its host.
func (c *cluster) place(p *proc) error {
	if c.net == nil {
		var errHTTP, errAddr error
		p.http, errHTTP = freeport.Addr()
		p.addr, errAddr = freeport.Addr()
		return errors.Join(errHTTP, errAddr)
	}
	host := c.net.Host(len(c.nodes))
	p.http = "127.0.0.1:7201"
	p.addr = host.Addr.String() + ":7101"
	p.dial = host.DialContext
	p.options.Enter = host.Enter
	return nil
}

// unplug drops all packets from and to a host, until the returned function is called.
func (c *cluster) unplug(host int) (plug func()) {
	all := append([]int{discordHost}, nodeHosts...)
	cut := netlab.Link{Cut: true}
	out := c.net.Break(netlab.Fault{From: []int{host}, To: all, Link: cut})
	in := c.net.Break(netlab.Fault{From: all, To: []int{host}, Link: cut})
	return func() {
		out()
		in()
	}
}
