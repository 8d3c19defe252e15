package why

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/node/peers"
)

// SearchKind is the kind of the request for a node's records.
const SearchKind = "stories"

// askTimeout bounds the wait for a node's records.
const askTimeout = 10 * time.Second

// Found is what the nodes have found.
type Found struct {
	// Records begin with the newest event. Those of one event stand together, in the order of their times.
	Records []story.Record
	// Missing lists the nodes that didn't answer, and Gaps the times for which the others may lack records. Both are
	// sorted by node.
	Missing []MissingNode
	Gaps    []story.Gap
}

// MissingNode is a node that didn't answer.
type MissingNode struct {
	Node string
	// Old says that its version knows no stories.
	Old bool
	Err string
}

// nodeResult is a node's part of a search.
type nodeResult struct {
	node string
	story.Result
	err error
}

// Search asks all nodes for the records that match a query. It needs no quorum, and fails only if ctx ends. If the
// query has a position and no generation, the current generation is meant.
func (s *Stories) Search(ctx context.Context, q story.Query) (Found, error) {
	if q.Pos != 0 && q.Generation == 0 {
		s.state.View(func(st *fsm.State) { q.Generation = st.Generation })
	}
	var found Found
	for _, a := range s.askAll(ctx, q) {
		if a.err != nil {
			found.Missing = append(found.Missing, MissingNode{a.node, peers.UnknownKind(a.err), a.err.Error()})
		}
		found.Records = append(found.Records, a.Records...)
		found.Gaps = append(found.Gaps, a.Gaps...)
	}
	found.Records = story.Merge(found.Records, q.Limit)
	return found, ctx.Err()
}

// askAll returns an answer for each node, sorted by node. After askTimeout it returns without waiting for the searches
// that are late, even for this node's own, whose disk may hang.
func (s *Stories) askAll(ctx context.Context, q story.Query) []nodeResult {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ids := append(s.peers.Others(), s.id)
	arrived := make(chan nodeResult, len(ids))
	all := make([]nodeResult, len(ids))
	for i, id := range ids {
		all[i] = nodeResult{node: id, err: errors.New("request timed out")}
		go func() {
			res, err := s.ask(ctx, id, q)
			arrived <- nodeResult{id, res, err}
		}()
	}
	for range ids {
		select {
		case a := <-arrived:
			all[slices.Index(ids, a.node)] = a
		case <-ctx.Done():
		}
	}
	slices.SortFunc(all, func(a, b nodeResult) int { return cmp.Compare(a.node, b.node) })
	return all
}

func (s *Stories) ask(ctx context.Context, id string, q story.Query) (story.Result, error) {
	if id == s.id {
		return s.searchLocal(ctx, q)
	}
	addr, ok := s.peers.Reach(id)
	if !ok || s.isDown(id) {
		return story.Result{}, errors.New("the node is down")
	}
	a, err := s.peers.Ask(ctx, addr, peers.Request{Kind: SearchKind, Query: &q})
	if err != nil || a.Stories == nil {
		return story.Result{}, cmp.Or(err, errors.New("empty response"))
	}
	return *a.Stories, nil
}

// isDown reports whether a node counts as dead, and has no link to this one either.
func (s *Stories) isDown(id string) bool { return s.peers.Dead(id) && !s.peers.Links(id) }

func (s *Stories) searchLocal(ctx context.Context, q story.Query) (story.Result, error) {
	if s.store == nil {
		return story.Result{Gaps: []story.Gap{{Node: s.id, Until: time.Now(), Cause: story.Off}}}, nil
	}
	return s.store.Search(ctx, q)
}

// Answer answers another node's search.
func (s *Stories) Answer(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if req.Query == nil {
		return peers.Answer{}, errors.New("the request for event records has no query")
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	res, err := s.searchLocal(ctx, *req.Query)
	return peers.Answer{Stories: &res}, err
}
