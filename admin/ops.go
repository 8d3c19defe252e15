package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Member takes the node into a cluster, and out of it.
type Member interface {
	// Init bootstraps a cluster on this node, unless this node or one that it is to join already belongs to one.
	Init(ctx context.Context) (InitResult, error)
	// Join makes this node join the cluster of the node at peer. stage, if set, is called at each step.
	// token is a join token; it is "" if this node has a certificate or the cluster has no TLS.
	Join(ctx context.Context, peer, token string, stage func(string)) (JoinResult, error)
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

// Placer moves shards to where an operator wants them.
type Placer interface {
	// MoveShard makes a planned move of a shard, pins it, and returns when the new owner has it. If
	// to is "", it removes the pin, so that the cluster may place the shard again.
	MoveShard(ctx context.Context, bot string, index int, to string) error
	// Takeover is MoveShard for all shards of a bot.
	Takeover(ctx context.Context, bot, to string) error
}

// commandTimeout bounds a command; joinTimeout a join, which may have to copy
// the state first.
const (
	commandTimeout = 45 * time.Second
	joinTimeout    = 10 * time.Minute
)

// command returns a command's context. It has a timeout, but outlives the client's connection,
// because the command may be half done.
func (q *request) command() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(q.Context()), commandTimeout)
}

// target is the body of the commands that name a node. Release names no node: it lets the cluster
// place the shards again.
type target struct {
	To      string `json:"to"`
	Release bool   `json:"release,omitempty"`
}

func (q *request) target(required bool) (string, error) {
	var t target
	if err := q.body(&t); err != nil {
		return "", err
	}
	if t.To == "" && required && !t.Release {
		return "", fmt.Errorf(`%w: the body must name a node: {"to":"ID"}`, ErrBadRequest)
	}
	if t.Release && (t.To != "" || !required) {
		return "", fmt.Errorf(`%w: "release" has no place here`, ErrBadRequest)
	}
	return t.To, nil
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
		return fmt.Errorf(`%w: the body must name a peer: {"peer":"host:port"}`, ErrBadRequest)
	}
	ctx, cancel := context.WithTimeout(q.Context(), joinTimeout)
	defer cancel()
	stop := context.AfterFunc(q.ends, cancel)
	defer stop()
	q.unbounded()
	if !strings.Contains(q.Header.Get("Accept"), "application/x-ndjson") {
		res, err := r.Join(ctx, b.Peer, b.Token, nil)
		if err != nil {
			return err
		}
		return q.json(res)
	}
	return r.joinLines(ctx, q, b.Peer, b.Token)
}

// joinLine is one line of a join's streamed response. Exactly one field is set.
type joinLine struct {
	Stage  string      `json:"stage,omitempty"`
	Result *JoinResult `json:"result,omitempty"`
	Error  *APIError   `json:"error,omitempty"`
}

// joinLines responds with one line per stage. The last line has the result or the error.
func (r memberRoutes) joinLines(ctx context.Context, q *request, peer, token string) error {
	line := func(l joinLine) {
		if !q.begun {
			q.begun = true
			q.w.Header().Set("Content-Type", "application/x-ndjson")
		}
		b, _ := json.Marshal(l) // plain fields
		q.piece()
		_, _ = q.w.Write(append(b, '\n')) // a client that has gone ends ctx
		_ = q.flush()
		q.unbounded()
	}
	res, err := r.Join(ctx, peer, token, func(stage string) { line(joinLine{Stage: stage}) })
	switch {
	case err != nil && !q.begun:
		return err
	case err != nil:
		line(joinLine{Error: toAPI(err)})
	default:
		line(joinLine{Result: &res})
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

// placeRoutes move shards.
type placeRoutes struct{ Placer }

func (r placeRoutes) move(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	index, err := strconv.Atoi(q.PathValue("id"))
	if err != nil {
		return fmt.Errorf("%w: shard %q is not a number", ErrBadRequest, q.PathValue("id"))
	}
	to, err := q.target(true)
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.MoveShard(ctx, bot, index, to))
}

func (r placeRoutes) takeover(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	to, err := q.target(true)
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.Takeover(ctx, bot, to))
}
