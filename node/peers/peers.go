// Package peers (not public API) finds the other nodes of a cluster, keeps links to them, and carries requests about
// the cluster itself.
package peers

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/transport"
)

// Options configure Peers.
type Options struct {
	ID        string
	Join      []string // --join
	ClusterID func() string
	Transport *transport.Transport
	Method    transport.Method       // method of the requests between nodes
	Raft      func() *consensus.Raft // returns nil until Raft is open
	Log       *zap.Logger
	// Forward is the method that HandleForward serves, and Forwardable are the methods whose requests it passes on.
	// Their handlers see the leader as the caller.
	Forward     transport.Method
	Forwardable []transport.Method
}

// Peers tracks the other nodes' addresses and this node's links to them.
type Peers struct {
	o        Options
	members  atomic.Pointer[membership.Membership] // nil until Attach
	handlers atomic.Pointer[map[string]Handler]    // nil until Serve
	watched  sync.Map                              // node id -> watched address
	stopped  sync.Map                              // node id -> incarnation of the last process that announced its end
	needed   sync.Map                              // process that takes the majority with it -> true
	refresh  chan struct{}                         // capacity 1: the peers may have changed
	links    links
	stopping atomic.Bool // see BeginStop
}

// New returns the peers of a node.
func New(o Options) *Peers {
	return &Peers{o: o, refresh: make(chan struct{}, 1), links: links{byID: make(map[string]link)}}
}

// Attach gives the peers the node's gossip, before the node starts.
func (p *Peers) Attach(m *membership.Membership) { p.members.Store(m) }

// AddrOf returns a node's address: from gossip if the node is up, else from Raft's configuration.
// Gossip's address of a node that is down may be stale.
func (p *Peers) AddrOf(id string) (string, bool) {
	if id == p.o.ID {
		return p.o.Transport.Addr(), true
	}
	last := ""
	if members := p.members.Load(); members != nil {
		m, _ := members.Lookup(id)
		last = m.ClusterAddr
		up := m.Status == membership.Alive || p.Links(id)
		if last != "" && up {
			return last, true
		}
	}
	if r := p.o.Raft(); r != nil {
		for _, s := range r.Servers() {
			if s.ID == id {
				return s.Addr, true
			}
		}
	}
	return last, last != ""
}

// Reach is like AddrOf, but the address also names the node. So a request isn't answered by another node that has taken
// over the address.
func (p *Peers) Reach(id string) (string, bool) {
	addr, ok := p.AddrOf(id)
	return transport.To(id, addr), ok
}

// Follow keeps a link to every other node of the cluster, and starts gossip with those that gossip
// doesn't know yet.
func (p *Peers) Follow(ctx context.Context) {
	for {
		p.watchPeers()
		select {
		case <-ctx.Done():
			return
		case <-p.members.Load().Changed():
		case <-p.refresh:
		case <-time.After(pause.Next(pause.Beat)):
		}
	}
}

// Refresh makes Follow check the peers now. It is called when this node has become a member.
func (p *Peers) Refresh() {
	select {
	case p.refresh <- struct{}{}:
	default:
	}
}

func (p *Peers) watchPeers() {
	var unknown []string
	present := make(map[string]bool)
	for _, s := range p.o.Raft().Servers() {
		if s.ID == p.o.ID {
			continue
		}
		present[s.ID] = true
		addr, ok := p.AddrOf(s.ID)
		if !ok {
			continue
		}
		if _, gossiped := p.members.Load().Lookup(s.ID); !gossiped {
			unknown = append(unknown, addr)
		}
		if old, ok := p.watched.Swap(s.ID, addr); ok && old != addr {
			p.unwatch(s.ID, old.(string)) //nolint:errcheck,forcetypeassert // only strings are stored
		}
		p.o.Transport.Watch(addr, s.ID)
	}
	p.watched.Range(func(id, addr any) bool {
		if !present[id.(string)] { //nolint:errcheck,forcetypeassert // only strings are stored
			p.unwatch(id.(string), addr.(string)) //nolint:errcheck,forcetypeassert // only strings are stored
			p.watched.Delete(id)
		}
		return true
	})
	if len(unknown) > 0 {
		_, _ = p.members.Load().Join(unknown) // tried again at the next tick
	}
}

// unwatch ends the link to a node. The transport reports no event for that.
func (p *Peers) unwatch(id, addr string) {
	p.o.Transport.Unwatch(addr)
	p.DropLink(id)
}

// liveAddr returns a node's address, and whether its process is known to be alive there.
func (p *Peers) liveAddr(id string) (addr string, ok bool) {
	if id == p.o.ID {
		return p.o.Transport.Addr(), true
	}
	m, _ := p.members.Load().Lookup(id)
	return m.ClusterAddr, p.Linked(fsm.NodeRef{ID: id, Inc: m.Incarnation}) && m.Status == membership.Alive
}

// findEvery is how often Find checks.
const findEvery = time.Second

// Find searches for members that aren't known to be alive, until ctx ends.
func (p *Peers) Find(ctx context.Context) {
	pause.Every(ctx, findEvery, func(time.Time) { p.find(ctx) })
}

// find gossips with the nodes in --join if a member isn't known to be alive. Otherwise it sends
// nothing.
func (p *Peers) find(ctx context.Context) {
	if len(p.o.Join) == 0 || p.o.ClusterID() == "" {
		return
	}
	servers := p.o.Raft().Servers()
	missing := len(servers) == 0 // this node was admitted, but has no configuration yet
	for _, s := range servers {
		m, _ := p.members.Load().Lookup(s.ID)
		if s.ID != p.o.ID && m.Status != membership.Alive {
			missing = true
		}
	}
	if !missing {
		return
	}
	for _, peer := range p.o.Join {
		if ctx.Err() == nil && !membership.SameAddr(peer, p.o.Transport.Addr()) {
			_, _ = p.members.Load().Join([]string{peer}) // tried again
		}
	}
}
