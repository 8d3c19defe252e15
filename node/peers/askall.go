package peers

import (
	"context"
	"errors"
	"slices"
)

// The errors of a Reply for a node that hasn't answered.
var (
	ErrDown     = errors.New("the node is down")
	ErrTimedOut = errors.New("request timed out")
)

// Reply is one node's answer in AskAll, or its failure.
type Reply struct {
	Node string
	Answer
	Err error
}

// Nodes returns the ids of all nodes, this one included, sorted.
func (p *Peers) Nodes() []string {
	return slices.Sorted(slices.Values(append(p.Others(), p.o.ID)))
}

// AskAll sends each of some nodes its request, all at once, and returns their replies in the same order. own answers
// for this node. When ctx ends, AskAll returns without waiting for the nodes that are late, even for this one, whose
// disk may hang.
func (p *Peers) AskAll(ctx context.Context, ids []string, own Handler, request func(id string) Request) []Reply {
	arrived := make(chan Reply, len(ids))
	all := make([]Reply, len(ids))
	for i, id := range ids {
		all[i] = Reply{Node: id, Err: ErrTimedOut}
		req := request(id)
		go func() {
			a, err := p.askNode(ctx, id, own, req)
			arrived <- Reply{id, a, err}
		}()
	}
	for range ids {
		select {
		case r := <-arrived:
			all[slices.Index(ids, r.Node)] = r
		case <-ctx.Done():
		}
	}
	return all
}

func (p *Peers) askNode(ctx context.Context, id string, own Handler, req Request) (Answer, error) {
	if id == p.o.ID {
		return own(ctx, req)
	}
	addr, known := p.Reach(id)
	down := p.Dead(id) && !p.Links(id)
	if !known || down {
		return Answer{}, ErrDown
	}
	return p.Ask(ctx, addr, req)
}
