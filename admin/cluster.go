package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Member takes the node into a cluster, and out of it.
type Member interface {
	// Init bootstraps a cluster on this node, unless this node or one that it is to join already belongs to one.
	Init(ctx context.Context) (api.InitResult, error)
	// Join makes this node join the cluster of the node at peer. stage, if set, is called at each step.
	// token is a join token; it is "" if this node has a certificate or the cluster has no TLS.
	Join(ctx context.Context, peer, token string, stage func(string)) (api.JoinResult, error)
	// Leave hands everything over and removes this node from its cluster.
	Leave(ctx context.Context) error
}

// Nodes changes the roles of the cluster's nodes.
type Nodes interface {
	// Drain sets whether a node is kept free of shards.
	Drain(ctx context.Context, id string, on bool) error
	// RemoveNode removes a node that is gone from the cluster; with force also one
	// that is up.
	RemoveNode(ctx context.Context, id string, force bool) error
	// SetVoter promotes or demotes a node.
	SetVoter(ctx context.Context, id string, voter bool) error
	// TransferLeadership moves leadership to a node, "" for any other.
	TransferLeadership(ctx context.Context, to string) error
}

// memberRoutes take this node into a cluster, and out of it.
type memberRoutes struct{ Member }

func (r memberRoutes) init(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	res, err := r.Init(ctx)
	if err != nil {
		return err
	}
	return q.json(res)
}

func (r memberRoutes) join(q *request) error {
	var b struct {
		Peer  string `json:"peer"`
		Token string `json:"token"`
	}
	if err := q.body(&b); err != nil {
		return err
	}
	if b.Peer == "" {
		return fmt.Errorf(`%w: the body must name a peer: {"peer":"host:port"}`, errs.ErrBadRequest)
	}
	ctx, cancel := context.WithTimeout(q.Context(), joinTimeout)
	defer cancel()
	stop := context.AfterFunc(q.shutdown, cancel)
	defer stop()
	q.clearDeadlines()
	if !strings.Contains(q.Header.Get("Accept"), "application/x-ndjson") {
		res, err := r.Join(ctx, b.Peer, b.Token, nil)
		if err != nil {
			return err
		}
		return q.json(res)
	}
	return r.joinLines(ctx, q, b.Peer, b.Token)
}

// joinLines responds with one line per stage. The last line has the result or the error.
func (r memberRoutes) joinLines(ctx context.Context, q *request, peer, token string) error {
	line := func(l api.JoinLine) {
		if !q.headerSent {
			q.headerSent = true
			q.w.Header().Set("Content-Type", "application/x-ndjson")
		}
		b, _ := json.Marshal(l) // plain fields
		q.extendDeadline()
		_, _ = q.w.Write(append(b, '\n')) // a client that has gone ends ctx
		_ = q.flush()
		q.clearDeadlines()
	}
	res, err := r.Join(ctx, peer, token, func(stage string) { line(api.JoinLine{Stage: stage}) })
	switch {
	case err != nil && !q.headerSent:
		return err
	case err != nil:
		line(api.JoinLine{Error: errs.ToAPI(err)})
	default:
		line(api.JoinLine{Result: &res})
	}
	return nil
}

func (r memberRoutes) leave(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.Leave(ctx))
}

// nodeRoutes change the roles of nodes.
type nodeRoutes struct{ Nodes }

func (r nodeRoutes) drain(on bool) func(*request) error {
	return func(q *request) error {
		ctx, cancel := q.command()
		defer cancel()
		return q.done(r.Drain(ctx, q.PathValue("id"), on))
	}
}

func (r nodeRoutes) setVoter(voter bool) func(*request) error {
	return func(q *request) error {
		ctx, cancel := q.command()
		defer cancel()
		return q.done(r.SetVoter(ctx, q.PathValue("id"), voter))
	}
}

func (r nodeRoutes) remove(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.RemoveNode(ctx, q.PathValue("id"), q.URL.Query().Get("force") == "true"))
}

func (r nodeRoutes) transferLeader(q *request) error {
	to, err := q.target(false)
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.TransferLeadership(ctx, to))
}

// Upgrades ends an upgrade.
type Upgrades interface {
	// Finalize brings the rules of this version into force, although nodes hold them back.
	Finalize(ctx context.Context) (api.Finalized, error)
}

// upgradeRoutes serve Upgrades.
type upgradeRoutes struct{ Upgrades }

func (r upgradeRoutes) finalize(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.Finalize(ctx)
	if err != nil {
		return err
	}
	return q.json(out)
}
