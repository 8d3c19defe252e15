package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/problem"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/transport"
)

// Join implements admin.Member. It takes this node into the cluster of peer: the node gets a certificate, asks to be
// admitted, catches up with the log, and becomes a voter. stage, if set, is told of each step.
func (m *Member) Join(ctx context.Context, peer, token string, stage func(string)) (api.JoinResult, error) {
	begun := time.Now()
	var result api.JoinResult
	reached := func(name string) {
		result.Stages = append(result.Stages, api.JoinStage{Stage: name, AtMS: time.Since(begun).Milliseconds()})
		if stage != nil {
			stage(name)
		}
	}
	member := m.joined()
	err := membership.CheckJoinTarget(m.o.Transport.Addr(), peer)
	// A member may be told to join its own address. joinAgain answers that.
	memberJoinsItself := member && errors.Is(err, membership.ErrJoinSelf)
	if err != nil && !memberJoinsItself {
		return result, errs.WithHint(fmt.Errorf("%w: %w", errs.ErrBadRequest, err),
			"specify the cluster address (--cluster-addr) of another node")
	}
	if member { // without taking joinMu, which a member holds while it admits others
		return m.joinAgain(ctx, peer)
	}
	if !m.joinMu.TryLock() {
		return result, fmt.Errorf("%w: another join is in progress on this node", errs.ErrNotReady)
	}
	defer m.joinMu.Unlock()
	if m.o.State.Member() {
		if result, err = m.joinAgain(ctx, peer); err == nil && m.o.Identity.AwaitsVote() {
			err = m.finishJoin(ctx, reached) // an earlier join timed out after its admission
		}
		return result, err
	}
	hadCertificate := m.o.Keys.Ready()
	if err := m.o.Keys.Enrol(ctx, peer, token); err != nil {
		return result, err
	}
	a, err := m.requestAdmission(ctx, peer)
	if hadCertificate && token != "" && errors.Is(err, transport.ErrUntrusted) {
		// The certificate is left over from a failed join, and has been revoked.
		if err = m.o.Keys.EnrolAnew(ctx, peer, token); err == nil {
			a, err = m.requestAdmission(ctx, peer)
		}
	}
	if err != nil {
		return result, err
	}
	reached("contacted")
	result.ClusterID = a.ClusterID
	// From here on the node is a member. A caller that goes away must not leave it without a vote.
	own, cancel := context.WithTimeout(m.o.Life, joinTimeout)
	defer cancel()
	if err := m.completeJoin(own, a, reached); err != nil {
		return result, err
	}
	result.TookMS = time.Since(begun).Milliseconds()
	m.o.Log.Info("joined the cluster",
		zap.String("cluster", a.ClusterID), zap.String("peer", peer), zap.Int64("took_ms", result.TookMS))
	return result, nil
}

// requestAdmission first asks peer for the cluster's rules, which must not be too old for this node. Then it asks to
// be admitted.
//
// The node adopts the cluster's id, and so accepts the cluster's log, only after its admission. Until then Raft's
// configuration may still list the node as the voter that it was before it lost its disk.
func (m *Member) requestAdmission(ctx context.Context, peer string) (peers.Answer, error) {
	req := peers.Request{
		Kind: "join", ID: m.o.Self.ID, Addr: m.o.Transport.Addr(), Incarnation: m.o.Self.Inc,
		ClusterID: m.o.ClusterID.Get(), Prepare: true,
		Rules: fsm.KnownRules,
	}
	if err := m.o.Identity.MarkJoining(peer); err != nil {
		return peers.Answer{}, fmt.Errorf("%w: %w", errs.ErrRefused, err)
	}
	m.claims.joining.Store(true)
	defer m.claims.joining.Store(false)
	a, err := m.askUntilDecided(ctx, peer, req)
	if err != nil {
		return a, err
	}
	if a.Rules < fsm.OldestRules {
		err := fmt.Errorf("%w: the cluster's data format is rules version %d, and this node needs at least %d",
			errs.ErrRefused, a.Rules, fsm.OldestRules)
		return a, errs.WithHint(err, problem.HintOldRules)
	}
	if err := m.o.Encrypt(); err != nil {
		return a, err
	}
	req.Prepare = false
	// A caller that goes away must not lose the answer, or the leader would have a member that doesn't know of it.
	own, cancel := context.WithTimeout(m.o.Life, joinTimeout)
	defer cancel()
	return m.askUntilDecided(own, peer, req) //nolint:contextcheck // see above
}

// askUntilDecided asks peer until it admits or refuses this node.
func (m *Member) askUntilDecided(ctx context.Context, peer string, req peers.Request) (peers.Answer, error) {
	for try := 0; ; try++ {
		once, cancel := context.WithTimeout(ctx, 10*time.Second)
		a, err := m.o.Peers.Ask(once, peer, req)
		cancel()
		if err == nil {
			return a, nil
		}
		if errors.Is(err, errs.ErrNotReady) && try < 20 && pause.For(ctx, 100*time.Millisecond) == nil {
			continue
		}
		// Unless the answer was lost, this node is certain not to have been admitted, and is no longer joining.
		if !errors.Is(err, transport.ErrUnknownOutcome) {
			err = errors.Join(err, m.o.Identity.ClearJoining())
		}
		return a, joinError(peer, err)
	}
}

// joinError turns the error of a request to peer into one of the admin API.
func joinError(peer string, err error) error {
	var refused *transport.RefusedError
	switch {
	case errors.As(err, &refused):
		return fmt.Errorf("%w: %w", errs.ErrRefused, err)
	case errors.Is(err, transport.ErrUnreachable):
		return errs.WithHint(fmt.Errorf("%w: %s: %w", errs.ErrUnreachable, peer, err),
			"check that a node is listening at that address: PEER must be the --cluster-addr of a running node")
	}
	return err
}

// joinTimeout bounds a join from its admission on. An unfinished join is resumed by the next one,
// or at the node's next start.
const joinTimeout = time.Minute

// completeJoin makes this node a part of the cluster that has admitted it.
func (m *Member) completeJoin(ctx context.Context, a peers.Answer, reached func(string)) error {
	if err := m.o.Identity.Adopt(a.ClusterID); err != nil {
		return err
	}
	m.o.ClusterID.Set(a.ClusterID)
	return m.becomeVoter(ctx, a, reached)
}

// resumeJoin completes a join that was interrupted after its admission.
func (m *Member) resumeJoin(ctx context.Context) {
	m.joinMu.Lock()
	defer m.joinMu.Unlock()
	m.o.Log.Info("resuming an unfinished join")
	if err := m.finishJoin(ctx, func(string) {}); err != nil && ctx.Err() == nil {
		m.o.Log.Error("failed to complete the join", zap.String("code", "join_incomplete"), zap.Error(err))
	}
}

// finishJoin makes a voter of a node that was admitted earlier. joinMu is held.
func (m *Member) finishJoin(ctx context.Context, reached func(string)) error {
	err := pause.Until(ctx, m.o.State.Member)
	for err == nil && m.o.State.Sync(ctx) != nil {
		err = pause.For(ctx, 100*time.Millisecond) // there may be no leader for a moment
	}
	if err != nil {
		return err
	}
	return m.becomeVoter(ctx, peers.Answer{}, reached)
}

// becomeVoter waits until this node, which was admitted, has caught up with the log. It then asks the leader for a
// vote, and waits until it has one.
func (m *Member) becomeVoter(ctx context.Context, a peers.Answer, reached func(string)) error {
	r := m.o.Raft
	if err := pause.Until(ctx, m.o.State.Member); err != nil {
		return fmt.Errorf("%w: this node was admitted, but the leader has not contacted it yet: %w",
			errs.ErrNotReady, err)
	}
	m.o.Peers.Refresh() // the others learn of this node by its gossip
	reached("nonvoter")
	if err := r.WaitApplied(ctx, a.Index); err != nil {
		return fmt.Errorf("%w: this node has not caught up with the leader yet: %w", errs.ErrNotReady, err)
	}
	reached("caught_up")
	err := pause.Try(ctx, 50*time.Millisecond, func() error {
		_, err := m.o.Peers.AskLeader(ctx, peers.Request{Kind: "promote", ID: m.o.Self.ID})
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: this node joined, but has not been promoted to voter yet: %w", errs.ErrNotReady, err)
	}
	if err := pause.Until(ctx, m.o.Peers.IsVoter); err != nil {
		return err
	}
	reached("voter")
	return m.o.Identity.Voted()
}
