package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// bootstrap makes a cluster of this node alone. joinMu is held.
func (m *Member) bootstrap() error {
	id, done, err := m.o.Identity.Bootstrap()
	if err != nil {
		return err
	}
	if done {
		return ErrLogMissing
	}
	if err := errors.Join(m.pause.begin(), m.o.Keys.Found(id), m.o.Encrypt()); err != nil {
		return err
	}
	m.o.ClusterID.Set(id) // a sole voter leads at once, and writes the id into the log
	if err := m.o.Raft.Bootstrap(); err != nil {
		m.o.ClusterID.Set("")
		return err
	}
	if err := m.o.Identity.Adopt(id); err != nil {
		return err
	}
	m.o.Transport.CloseForeign()
	m.o.Log.Info("bootstrapped a new cluster", zap.String("cluster", id))
	if len(m.o.Join) > 0 && m.o.BootstrapPause > 0 {
		m.o.Go(m.yieldToOthers)
	}
	return nil
}

// resumeBootstrap completes an interrupted bootstrap: it records the cluster's id in the identity, and restarts
// the pause.
func (m *Member) resumeBootstrap() error {
	if m.o.ClusterID.Get() == "" {
		if err := m.adoptID(); err != nil {
			return err
		}
	}
	m.pause.resume()
	return nil
}

// adoptID records the cluster id of the node's log in its identity.
func (m *Member) adoptID() error {
	id, _, err := m.o.Identity.Bootstrap()
	if err != nil {
		return err
	}
	if err := m.o.Identity.Adopt(id); err != nil {
		return err
	}
	m.o.ClusterID.Set(id)
	return nil
}

// yieldCheck is how often a bootstrap node asks its peers whether they have bootstrapped a cluster, too.
const yieldCheck = 200 * time.Millisecond

// yieldToOthers makes this node give up the cluster that it has just bootstrapped, if a node in --join has a cluster
// that outranks it. It keeps asking those nodes until the bootstrap pause is over.
func (m *Member) yieldToOthers(ctx context.Context) {
	mine := m.o.ClusterID.Get()
	for m.pause.active() && m.Elsewhere().Cluster == "" {
		for _, peer := range m.o.Join {
			once, cancel := context.WithTimeout(ctx, time.Second)
			a, err := m.claims.ask(once, peer)
			cancel()
			if err == nil && a.outranks(mine) && len(m.o.Raft.Servers()) < 2 {
				m.claims.standDown(Elsewhere{Cluster: a.Cluster, Addr: peer})
				return
			}
		}
		if pause.For(ctx, yieldCheck) != nil {
			return
		}
	}
}

// outranks reports whether this node's new cluster, whose id is mine, gives way to the cluster that has answered. It
// always gives way to a cluster that is past its bootstrap pause. Of clusters that were bootstrapped at the same
// moment, the one with the smallest id stays.
func (a claimAnswer) outranks(mine string) bool {
	if a.Cluster == "" || a.Cluster == mine {
		return false
	}
	return !a.Paused || a.Cluster < mine
}

// awaitJoinable waits until others may join: this node leads a cluster that is set up, and an older cluster has had
// time to claim this node. If a member joined before the cluster was set up, the cluster's rules would be delayed until
// gossip had reported which rules that member knows.
func (m *Member) awaitJoinable(ctx context.Context) error {
	if err := m.awaitLead(ctx); err != nil {
		return err
	}
	at := m.pause.bootstrappedAt()
	if at.IsZero() || m.o.BootstrapPause == 0 {
		return nil
	}
	select {
	case <-time.After(time.Until(at.Add(m.o.BootstrapPause))):
	case <-m.StoodDown():
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	// The bootstrap node must register first, or the shards would go to the joiner and stay there.
	registered := func() bool {
		return m.Registered() || m.o.Bots.LacksToken() != "" || m.Elsewhere().Cluster != ""
	}
	if err := pause.Until(ctx, registered); err != nil {
		return err
	}
	if to := m.Elsewhere(); to.Cluster != "" {
		return fmt.Errorf("this node is rejoining cluster %s: join that cluster at %s instead", to.Cluster, to.Addr)
	}
	return nil
}

func (m *Member) awaitLead(ctx context.Context) error {
	leads := func() bool {
		_, ok := m.leader.established()
		return ok
	}
	if err := pause.Until(ctx, leads); err != nil {
		return fmt.Errorf("this node did not become the leader: %w", err)
	}
	return nil
}

// Init implements admin.Member.
func (m *Member) Init(ctx context.Context) (api.InitResult, error) {
	if err := pause.Until(ctx, m.joinMu.TryLock); err != nil {
		return api.InitResult{}, fmt.Errorf("%w: a join is in progress on this node: %w", errs.ErrNotReady, err)
	}
	defer m.joinMu.Unlock()
	if m.o.State.Member() {
		return api.InitResult{ClusterID: m.o.ClusterID.Get()}, nil
	}
	for _, peer := range m.o.Join {
		a, err := m.claims.ask(ctx, peer)
		if err == nil && a.Cluster != "" {
			return api.InitResult{}, errs.WithHint(fmt.Errorf("%w: the node at %s already belongs to cluster %s; "+
				"a second cluster would run the same bot twice", errs.ErrRefused, peer, a.Cluster),
				m.o.joinHintAt(peer))
		}
	}
	if err := m.bootstrap(); err != nil {
		return api.InitResult{}, fmt.Errorf("%w: %w", errs.ErrRefused, err)
	}
	err := m.awaitLead(ctx)
	if err == nil && pause.Until(ctx, m.leader.botsExist) != nil { // the operator's next command may name a bot
		err = fmt.Errorf("the cluster was created, but its bots are not set up yet: %w", ctx.Err())
	}
	return api.InitResult{ClusterID: m.o.ClusterID.Get(), Made: true}, err
}

// bootstrapUnlessMember makes a cluster of this node, unless it is in one.
func (m *Member) bootstrapUnlessMember() error {
	m.joinMu.Lock()
	defer m.joinMu.Unlock()
	if m.o.State.Member() {
		return nil
	}
	return m.bootstrap()
}

// shouldJoin decides, for --bootstrap-expect, whether to join peer. If a node in --join belongs to a cluster, that node
// is the one to join. Otherwise, once enough nodes answer, the node with the lowest address bootstraps the cluster, and
// the others join it. If this node has the lowest address, shouldJoin bootstraps the cluster and reports false.
func (m *Member) shouldJoin(ctx context.Context, peer string) bool {
	up := 1
	lowest := m.o.Transport.Addr()
	inCluster := "" // the address of a node that belongs to a cluster
	for _, addr := range m.o.Join {
		if addr == m.o.Transport.Addr() {
			continue
		}
		once, cancel := context.WithTimeout(ctx, time.Second)
		report, err := m.o.Peers.AskReport(once, addr)
		cancel()
		if err != nil {
			continue
		}
		up++
		lowest = min(lowest, addr)
		if report.ClusterID != "" {
			inCluster = addr
		}
	}
	if inCluster != "" {
		return peer == inCluster
	}
	if up < m.o.BootstrapExpect {
		return false
	}
	if lowest == m.o.Transport.Addr() {
		if err := m.bootstrapUnlessMember(); err != nil {
			m.o.Log.Error("failed to bootstrap the cluster", zap.String("code", "bootstrap_failed"), zap.Error(err))
		}
		return false
	}
	return peer == lowest
}
