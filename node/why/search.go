package why

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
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

// Search asks all nodes for the records that match a query. It needs no quorum, and fails only if ctx ends. If the
// query has a position and no generation, the current generation is meant.
func (s *Stories) Search(ctx context.Context, q story.Query) (Found, error) {
	if q.Pos != 0 && q.Generation == 0 {
		s.state.View(func(st *fsm.State) { q.Generation = st.Generation })
	}
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	request := func(string) peers.Request { return peers.Request{Kind: SearchKind, Query: &q} }
	var found Found
	for _, r := range s.peers.AskAll(asking, s.peers.Nodes(), s.Answer, request) {
		if r.Err != nil || r.Stories == nil {
			err := cmp.Or(r.Err, errors.New("empty response"))
			found.Missing = append(found.Missing, MissingNode{r.Node, peers.UnknownKind(err), err.Error()})
			continue
		}
		found.Records = append(found.Records, r.Stories.Records...)
		found.Gaps = append(found.Gaps, r.Stories.Gaps...)
	}
	found.Records = story.Merge(found.Records, q.Limit)
	return found, ctx.Err()
}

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
