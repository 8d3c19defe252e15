// Package peers has a node find the others of its cluster, keep links to them, and ask them
// about the cluster itself.
package peers

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/transport"
)

// Options say whose peers they are.
type Options struct {
	ID        string
	Join      []string // --join
	ClusterID func() string
	Transport *transport.Transport
	Method    transport.Method       // by which nodes ask each other
	Raft      func() *consensus.Raft // nil before there is one
	Log       *zap.Logger
}

// Peers is where a node finds the others, and its links to them.
type Peers struct {
	o        Options
	members  atomic.Pointer[membership.Membership] // nil before there is one
	handlers atomic.Pointer[map[string]Handler]    // nil before they are known
	watched  sync.Map                              // node id -> watched address
	linked   sync.Map                              // node id -> incarnation of the process that a link reaches
	look     chan struct{}                         // capacity 1: the peers may have changed
}

// New returns the peers of a node.
func New(o Options) *Peers { return &Peers{o: o, look: make(chan struct{}, 1)} }

// Attach gives the peers the node's gossip, before the node starts.
func (p *Peers) Attach(m *membership.Membership) { p.members.Store(m) }

// SetLink notes that there is a link to a process.
func (p *Peers) SetLink(peer fsm.NodeRef) { p.linked.Store(peer.ID, peer.Inc) }

// DropLink notes that the link to a node has ended.
func (p *Peers) DropLink(id string) { p.linked.Delete(id) }

// Links reports whether there is a link to a node, whichever of its processes that is.
func (p *Peers) Links(id string) bool {
	_, linked := p.linked.Load(id)
	return linked
}

// Linked reports whether there is a link to a process.
func (p *Peers) Linked(peer fsm.NodeRef) bool {
	inc, ok := p.linked.Load(peer.ID)
	return ok && inc == peer.Inc
}

// AddrOf returns where a node is reached: as gossip says if the node is up, else as
// Raft's configuration does. Of a node that is down gossip may have an old address.
func (p *Peers) AddrOf(id string) (string, bool) {
	if id == p.o.ID {
		return p.o.Transport.Addr(), true
	}
	last := ""
	if members := p.members.Load(); members != nil {
		m, _ := members.Lookup(id)
		if last = m.ClusterAddr; last != "" && (p.Links(id) || m.Status == membership.Alive) {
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

// Reach is AddrOf for requests that are meant for that node alone.
func (p *Peers) Reach(id string) (string, bool) {
	addr, ok := p.AddrOf(id)
	return transport.To(id, addr), ok
}

// Call asks another node.
func (p *Peers) Call(ctx context.Context, id string, m transport.Method, msg []byte) ([]byte, error) {
	addr, ok := p.Reach(id)
	if !ok {
		return nil, errors.New("the address of node " + id + " is not known")
	}
	return p.o.Transport.Call(ctx, addr, m, msg)
}

// Follow keeps a link to every other node of the cluster, and gossip
// going with those that it doesn't know yet.
func (p *Peers) Follow(ctx context.Context) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		p.watchPeers()
		select {
		case <-ctx.Done():
			return
		case <-p.members.Load().Changed():
		case <-p.look:
		case <-tick.C:
		}
	}
}

// LookAround has this node look for its peers now: it has become one of them.
func (p *Peers) LookAround() {
	select {
	case p.look <- struct{}{}:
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
			p.o.Transport.Unwatch(old.(string)) //nolint:errcheck,forcetypeassert // only strings are stored
		}
		p.o.Transport.Watch(addr, s.ID)
	}
	p.watched.Range(func(id, addr any) bool {
		if !present[id.(string)] { //nolint:errcheck,forcetypeassert // only strings are stored
			p.o.Transport.Unwatch(addr.(string)) //nolint:errcheck,forcetypeassert // only strings are stored
			p.watched.Delete(id)
		}
		return true
	})
	if len(unknown) > 0 {
		_, _ = p.members.Load().Join(unknown) // tried again at the next tick
	}
}

// present returns where a node is, if its process is known to live there.
func (p *Peers) present(id string) (addr string, ok bool) {
	if id == p.o.ID {
		return p.o.Transport.Addr(), true
	}
	m, _ := p.members.Load().Lookup(id)
	inc, linked := p.linked.Load(id)
	return m.ClusterAddr, linked && inc == m.Incarnation && m.Status == membership.Alive
}

// findEvery is how often Find looks.
const findEvery = time.Second

// Find looks for members that aren't known to live, until ctx ends.
func (p *Peers) Find(ctx context.Context) {
	pause.Every(ctx, findEvery, func(time.Time) { p.find(ctx) })
}

// find asks the nodes in --join for those members that aren't known to live. It
// costs nothing while all do.
func (p *Peers) find(ctx context.Context) {
	if len(p.o.Join) == 0 || p.o.ClusterID() == "" {
		return
	}
	servers := p.o.Raft().Servers()
	missing := len(servers) == 0 // it was admitted, and has heard nothing since
	for _, s := range servers {
		m, _ := p.members.Load().Lookup(s.ID)
		missing = missing || s.ID != p.o.ID && m.Status != membership.Alive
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
