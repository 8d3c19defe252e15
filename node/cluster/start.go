package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
)

// Start takes the node into its cluster, according to its data directory and its flags.
func (m *Member) Start() error {
	has, err := m.o.Raft.HasState()
	if err != nil {
		return err
	}
	if m.o.Keys.Ready() && time.Now().After(m.o.Keys.NotAfter()) {
		m.o.Go(m.reenrol)
	}
	if m.o.Identity.AwaitsVote() {
		m.o.Go(m.resumeJoin)
		return nil
	}
	switch {
	case has:
		if err := m.resumeBootstrap(); err != nil {
			return err
		}
		m.o.Log.Info("rejoining the cluster that the data directory belongs to",
			zap.String("cluster", m.o.ClusterID.Get()))
		if m.o.Bootstrap {
			m.o.Log.Info("--bootstrap has no effect: the data directory already belongs to a cluster")
		}
	case m.o.Bootstrap:
		return m.bootstrapUnlessMember() // the port is open, so a join request may be bootstrapping the cluster already
	case len(m.o.Join) > 0:
		m.o.Go(m.retryJoin)
	default:
		bootstrap := "restart with `botnode start --bootstrap`, or have another node join " + m.o.Transport.Addr()
		m.o.Log.Info("waiting to join a cluster, or for another node to join this one. "+
			"If `botnode setup` has made this node, run that again in place of these hints",
			zap.String("to_join_a_node", m.o.joinHint()),
			zap.String("to_start_a_cluster", bootstrap))
	}
	return nil
}

// retryJoin keeps trying to join one of the nodes in --join. If none of them belongs to a cluster yet, and as many
// nodes answer as --bootstrap-expect asks for, the node with the lowest address bootstraps the cluster.
func (m *Member) retryJoin(ctx context.Context) {
	wait := 200 * time.Millisecond
	var failures logthrottle.Log[string] // by peer
	defer failures.Close()
	for ctx.Err() == nil {
		for _, peer := range m.o.Join {
			if m.o.State.Member() {
				return
			}
			if membership.SameAddr(peer, m.o.Transport.Addr()) {
				continue
			}
			if m.o.BootstrapExpect > 0 && !m.shouldJoin(ctx, peer) {
				continue
			}
			err := m.tryJoin(ctx, peer)
			if err == nil {
				return
			}
			m.recordJoinFailure(peer, err)
			at := logthrottle.Now()
			failures.Add(peer, func(times int) {
				if m.joined() {
					return // a line that was held back would read as a failure after the success
				}
				fields := []zap.Field{zap.String("peer", peer), zap.Error(err), zap.String("hint", errs.Hint(err)),
					zap.Int("times", times), at}
				if errors.Is(err, errs.ErrRefused) {
					m.o.Log.Error("the join was refused; retrying",
						append(fields, zap.String("code", "join_refused"))...)
					return
				}
				m.o.Log.Info("could not join the cluster yet; retrying", fields...)
			})
		}
		_ = pause.For(ctx, wait) // the loop checks ctx
		wait = min(2*wait, 5*time.Second)
	}
}

// tryJoin joins peer with the current join token, whose file may appear after the node has started.
func (m *Member) tryJoin(ctx context.Context, peer string) error {
	token := m.o.JoinToken
	if m.o.ReadJoinToken != nil && !m.o.Keys.Ready() {
		var err error
		if token, err = m.o.ReadJoinToken(); err != nil {
			return errs.WithHint(fmt.Errorf("%w: no join token yet: %w", errs.ErrNotReady, err),
				"run `botnode join-token create` on a cluster member, or `botnode init` if there is no cluster yet")
		}
	}
	_, err := m.Join(ctx, peer, token, func(stage string) {
		m.o.Log.Info("joining the cluster", zap.String("peer", peer), zap.String("stage", stage))
	})
	return err
}

// reenrol uses a join token to replace an expired certificate that the node couldn't renew by itself.
func (m *Member) reenrol(ctx context.Context) {
	for ctx.Err() == nil && time.Now().After(m.o.Keys.NotAfter()) {
		err := errors.New("this node needs a certificate, but knows no node to request it from: set --join")
		for _, peer := range m.o.Join {
			if err = m.o.Keys.Enrol(ctx, peer, m.o.JoinToken); err == nil {
				return
			}
		}
		m.o.Log.Error("the node's certificate has expired; a join token is required to get a new one",
			zap.String("code", "certificate_expired"), zap.Time("not_after", m.o.Keys.NotAfter()), zap.Error(err))
		_ = pause.For(ctx, 10*time.Second)
	}
}

// ErrLogMissing refuses an identity whose log and vote are gone: the others would still count such a
// node as the voter that it was.
var ErrLogMissing = errors.New("the data directory belongs to a cluster, but its Raft log is missing")

// CheckIdentity refuses a directory that has lost its identity, which a first start writes before Raft's files. With a
// new identity, the node would take its old log for that of a new cluster.
func CheckIdentity(dir string) error {
	if store.Exists(dir) && membership.IsMissing(dir) {
		return fmt.Errorf("%w: %s has a Raft log, but its node.json is missing", store.ErrDamaged, dir)
	}
	return nil
}

// CheckLog refuses a directory that belongs to a cluster but has no log, or has a log but belongs to no cluster.
func CheckLog(identity *membership.Identity, r *consensus.Raft) error {
	has, err := r.HasState()
	switch {
	case err != nil:
		return err
	case has && identity.Pristine():
		return fmt.Errorf("%w: it has a Raft log, but its node.json names no cluster", store.ErrDamaged)
	case !has && identity.ClusterID() != "" && !identity.AwaitsVote():
		return ErrLogMissing
	}
	return nil
}

// JoinFailure is a failed attempt to join a peer.
type JoinFailure struct {
	Peer string
	Err  error
}

// recordJoinFailure keeps a failure for the status. That a peer can't be reached doesn't replace another peer's answer,
// which tells the operator more.
func (m *Member) recordJoinFailure(peer string, err error) {
	last := m.joinFailure.Load()
	otherAnswered := last != nil && last.Peer != peer && !errors.Is(last.Err, errs.ErrUnreachable)
	if !otherAnswered || !errors.Is(err, errs.ErrUnreachable) {
		m.joinFailure.Store(&JoinFailure{peer, err})
	}
}

// LastJoinFailure returns why --join has not succeeded, or nil.
func (m *Member) LastJoinFailure() *JoinFailure { return m.joinFailure.Load() }
