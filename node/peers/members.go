package peers

import (
	"fmt"
	"slices"
	"sync"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
)

// servers are the cluster's nodes, this one included.
func (p *Peers) servers() []consensus.Server { return p.o.Raft().Servers() }

// Alone reports whether there is no other node.
func (p *Peers) Alone() bool { return len(p.servers()) < 2 }

// IsVoter reports whether this node has a vote.
func (p *Peers) IsVoter() bool {
	return slices.ContainsFunc(p.servers(), func(s consensus.Server) bool { return s.Voter && s.ID == p.o.ID })
}

// OtherVoter reports whether there is a voter other than id.
func (p *Peers) OtherVoter(id string) bool { return p.o.Raft().OtherVoter(id) }

// IsMember reports whether there is a node of that id.
func (p *Peers) IsMember(id string) bool {
	return slices.ContainsFunc(p.servers(), func(s consensus.Server) bool { return s.ID == id })
}

// CheckMember returns an error unless there is a node of that id.
func (p *Peers) CheckMember(id string) error {
	if p.IsMember(id) {
		return nil
	}
	return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrUnknownNode, id), "see `botnode node list` for node ids")
}

// Each calls f concurrently for each other node that has an address, and waits.
func (p *Peers) Each(f func(id, addr string)) {
	var wg sync.WaitGroup
	for _, s := range p.servers() {
		if addr, ok := p.Reach(s.ID); ok && s.ID != p.o.ID {
			wg.Go(func() { f(s.ID, addr) })
		}
	}
	wg.Wait()
}

// Dead reports whether gossip considers a node dead.
func (p *Peers) Dead(id string) bool {
	m, ok := p.members.Load().Lookup(id)
	if !ok {
		return false
	}
	return m.Status == membership.Dead || m.Status == membership.Left
}

// Others returns the ids of the other nodes.
func (p *Peers) Others() (ids []string) {
	for _, s := range p.servers() {
		if s.ID != p.o.ID {
			ids = append(ids, s.ID)
		}
	}
	return ids
}
