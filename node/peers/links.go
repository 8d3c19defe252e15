package peers

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
)

// links is what the transport has last reported of each other node.
type links struct {
	mu   sync.Mutex
	byID map[string]link
}

// link is the state of the link to one node.
type link struct {
	isUp  bool
	since time.Time // when isUp has last changed
	// The other fields are set while the link is up. life ends when it goes down.
	incarnation uint64
	life        context.Context
	end         context.CancelFunc
}

func (all *links) get(id string) link {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byID[id]
}

func (all *links) set(id string, next link) {
	all.mu.Lock()
	defer all.mu.Unlock()
	last, isKnown := all.byID[id]
	if last.isUp {
		last.end()
	} else if isKnown && !next.isUp {
		return
	}
	next.since = time.Now()
	all.byID[id] = next
}

// SetLink notes that there is a link to a process.
func (p *Peers) SetLink(peer fsm.NodeRef) {
	l := link{isUp: true, incarnation: peer.Inc}
	l.life, l.end = context.WithCancel(context.Background())
	p.links.set(peer.ID, l)
}

// DropLink notes that the link to a node has ended.
func (p *Peers) DropLink(id string) { p.links.set(id, link{}) }

// watchedLink returns the link to a node, and whether it is up. An event may arrive after the watch has ended, so the
// link to a node that isn't watched never counts as up.
func (p *Peers) watchedLink(id string) (l link, isUp bool) {
	_, watched := p.watched.Load(id)
	l = p.links.get(id)
	return l, watched && l.isUp
}

// Links reports whether there is a link to any process of a node.
func (p *Peers) Links(id string) bool {
	_, isUp := p.watchedLink(id)
	return isUp
}

// Linked reports whether there is a link to a process.
func (p *Peers) Linked(peer fsm.NodeRef) bool {
	l, isUp := p.watchedLink(peer.ID)
	return isUp && l.incarnation == peer.Inc
}

// SettledLinks says by id whether there is a link to each other node. It leaves out those that have changed lately.
func (p *Peers) SettledLinks(unchangedFor time.Duration) map[string]bool {
	settled := make(map[string]bool)
	for _, id := range p.Others() {
		if l := p.links.get(id); !l.since.IsZero() && time.Since(l.since) >= unchangedFor {
			settled[id] = l.isUp
		}
	}
	return settled
}
