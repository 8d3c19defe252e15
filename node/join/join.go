// Package join makes a node a voter of another node's cluster. The data directory, the flags or an
// operator say which cluster.
package join

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/claim"
	"github.com/botnode/botnode/node/found"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/transport"
)

// Options configure a Joiner.
type Options struct {
	Self fsm.NodeRef
	// Bootstrap, Join, Expect and Token are the flags --bootstrap, --join, --bootstrap-expect
	// and --join-token.
	Bootstrap bool
	Join      []string
	Expect    int
	Token     string
	// ReadToken, if set, supplies the token at each attempt to join an address in Join.
	ReadToken func() (string, error)

	Cluster   *found.ClusterID
	Founder   *found.Founder
	Advice    found.Advice
	Claims    *claim.Claims
	State     *replica.Replica
	Identity  *membership.Identity
	Keys      *keys.Keys
	Raft      *consensus.Raft
	Transport *transport.Transport
	Peers     *peers.Peers
	Joins     *sync.Mutex // held while this node joins, or answers a join
	// Prepare is called with the cluster's rules before its first entry arrives. An older leader tells none: 0.
	Prepare func(rules uint64) error
	// Life ends with the node. Go runs a function with Life as its context.
	Life context.Context
	Go   func(func(context.Context))
	Log  *zap.Logger
}

// Joiner joins other nodes.
type Joiner struct {
	o       Options
	trouble atomic.Pointer[Trouble]
}

// Trouble is a failed attempt to join a peer.
type Trouble struct {
	Peer string
	Err  error
}

// New returns the Joiner of a node.
func New(o Options) *Joiner { return &Joiner{o: o} }

// Trouble returns the last failure to join by --join, or nil.
func (j *Joiner) Trouble() *Trouble { return j.trouble.Load() }

// Join implements admin.Member.
func (j *Joiner) Join(ctx context.Context, peer, token string, stage func(string)) (admin.JoinResult, error) {
	begun := time.Now()
	var result admin.JoinResult
	reached := func(name string) {
		result.Stages = append(result.Stages, admin.JoinStage{Stage: name, AtMS: time.Since(begun).Milliseconds()})
		if stage != nil {
			stage(name)
		}
	}
	member := j.settled()
	err := membership.CheckJoinTarget(j.o.Transport.Addr(), peer)
	if err != nil && (!member || !errors.Is(err, membership.ErrJoinSelf)) {
		return result, admin.WithHint(fmt.Errorf("%w: %w", admin.ErrBadRequest, err), "name the cluster address (--cluster-addr) of another node")
	}
	if member { // without the lock, which a member holds while it admits others
		return j.confirm(ctx, peer)
	}
	if !j.o.Joins.TryLock() {
		return result, fmt.Errorf("%w: this node is busy with another join", admin.ErrNotReady)
	}
	defer j.o.Joins.Unlock()
	if j.o.State.Member() {
		if result, err = j.confirm(ctx, peer); err == nil && j.o.Identity.AwaitsVote() {
			err = j.finish(ctx, reached) // an earlier join timed out after its admission
		}
		return result, err
	}
	had := j.o.Keys.Ready()
	if err := j.o.Keys.Enrol(ctx, peer, token); err != nil {
		return result, err
	}
	a, err := j.request(ctx, peer)
	if had && token != "" && errors.Is(err, transport.ErrUntrusted) {
		// The certificate is left over from a failed join, and has been revoked.
		if err = j.o.Keys.EnrolAnew(ctx, peer, token); err == nil {
			a, err = j.request(ctx, peer)
		}
	}
	if err != nil {
		return result, err
	}
	reached("contacted")
	result.ClusterID = a.ClusterID
	// From here on the node is a member. A caller that goes away must not leave it without a vote.
	own, cancel := context.WithTimeout(j.o.Life, joinTimeout)
	defer cancel()
	if err := j.complete(own, a, reached); err != nil {
		return result, err
	}
	result.TookMS = time.Since(begun).Milliseconds()
	j.o.Log.Info("joined", zap.String("cluster", a.ClusterID), zap.String("peer", peer), zap.Int64("took_ms", result.TookMS))
	return result, nil
}

// request first asks peer for the cluster's id, so that this node accepts the leader's first
// connection. Then it asks to be admitted.
func (j *Joiner) request(ctx context.Context, peer string) (peers.Answer, error) {
	req := peers.Request{
		Kind: "join", ID: j.o.Self.ID, Addr: j.o.Transport.Addr(), Incarnation: j.o.Self.Inc, ClusterID: j.o.Cluster.Get(), Prepare: true,
		Rules: fsm.KnownRules,
	}
	if err := j.o.Identity.MarkJoining(peer); err != nil {
		return peers.Answer{}, fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	before := j.o.Cluster.Get()
	a, err := j.insist(ctx, peer, req)
	if err != nil {
		return a, err
	}
	if err := j.o.Prepare(a.Rules); err != nil {
		return a, err
	}
	j.o.Cluster.Set(a.ClusterID)
	req.Prepare = false
	if a, err = j.insist(ctx, peer, req); err != nil {
		j.o.Cluster.Set(before)
	}
	return a, err
}

// insist asks peer until it admits or refuses this node.
func (j *Joiner) insist(ctx context.Context, peer string, req peers.Request) (peers.Answer, error) {
	for try := 0; ; try++ {
		once, cancel := context.WithTimeout(ctx, 10*time.Second)
		a, err := j.o.Peers.Ask(once, peer, req)
		cancel()
		if err == nil {
			return a, nil
		}
		if errors.Is(err, admin.ErrNotReady) && try < 20 && pause.For(ctx, 100*time.Millisecond) == nil {
			continue
		}
		// This node is in no configuration, unless the answer was lost.
		if !errors.Is(err, transport.ErrUnknownOutcome) {
			err = errors.Join(err, j.o.Identity.ClearJoining())
		}
		return a, explain(peer, err)
	}
}

// explain turns the error of a request to peer into one of the admin API.
func explain(peer string, err error) error {
	var refused *transport.RefusedError
	switch {
	case errors.As(err, &refused):
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	case errors.Is(err, transport.ErrUnreachable):
		return admin.WithHint(fmt.Errorf("%w: %s: %w", admin.ErrUnreachable, peer, err),
			"check that a node listens there: PEER is the --cluster-addr of a running node")
	}
	return err
}

// joinTimeout bounds a join from its admission on. An unfinished join is resumed by the next one,
// or at the node's next start.
const joinTimeout = time.Minute

// complete makes this node a part of the cluster that has admitted it.
func (j *Joiner) complete(ctx context.Context, a peers.Answer, reached func(string)) error {
	if err := j.o.Identity.Adopt(a.ClusterID); err != nil {
		return err
	}
	j.o.Cluster.Set(a.ClusterID)
	return j.becomeVoter(ctx, a, reached)
}

// resume completes a join that was interrupted after its admission.
func (j *Joiner) resume(ctx context.Context) {
	j.o.Joins.Lock()
	defer j.o.Joins.Unlock()
	j.o.Log.Info("resuming an unfinished join")
	if err := j.finish(ctx, func(string) {}); err != nil && ctx.Err() == nil {
		j.o.Log.Error("join not completed", zap.String("code", "join_incomplete"), zap.Error(err))
	}
}

// finish makes a voter of a node that was admitted earlier. Options.Joins is held.
func (j *Joiner) finish(ctx context.Context, reached func(string)) error {
	err := pause.Until(ctx, j.o.State.Member)
	for err == nil && j.o.State.Sync(ctx) != nil {
		err = pause.For(ctx, 100*time.Millisecond) // there may be no leader for a moment
	}
	if err != nil {
		return err
	}
	return j.becomeVoter(ctx, peers.Answer{}, reached)
}

// becomeVoter waits until this node is a voter.
func (j *Joiner) becomeVoter(ctx context.Context, a peers.Answer, reached func(string)) error {
	r := j.o.Raft
	if err := pause.Until(ctx, j.o.State.Member); err != nil {
		return fmt.Errorf("%w: admitted, but the leader has not reached this node yet: %w", admin.ErrNotReady, err)
	}
	j.o.Peers.LookAround() // the others learn of this node by its gossip
	reached("nonvoter")
	if err := r.WaitApplied(ctx, a.Index); err != nil {
		return fmt.Errorf("%w: not caught up yet: %w", admin.ErrNotReady, err)
	}
	reached("caught_up")
	err := pause.Try(ctx, 50*time.Millisecond, func() error {
		_, err := j.o.Peers.AskLeader(ctx, peers.Request{Kind: "promote", ID: j.o.Self.ID})
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: a non-voter for now: %w", admin.ErrNotReady, err)
	}
	if err := pause.Until(ctx, j.o.Peers.Votes); err != nil {
		return err
	}
	reached("voter")
	return j.o.Identity.Voted()
}
