package cluster

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/problem"
)

// A process registers by committing its handlers and then the command Up. Only a registered process gets shards.

// ErrDeclaredDead is given to Options.Fatal when the cluster has recorded this process as dead, for
// example after a firewall refused connections to it. The process gets no more work until it restarts
// with a new incarnation.
var ErrDeclaredDead = errors.New(
	"the cluster has marked this node's process as dead, so it can't take part any more: restart the node")

// Registered reports whether the process is up in the state that this node has applied.
func (m *Member) Registered() (ok bool) {
	m.o.State.View(func(s *fsm.State) { ok = s.IsUp(m.o.Self) })
	return ok
}

// CatchingUp reports whether the node is a member whose process has yet to catch up or register.
func (m *Member) CatchingUp() bool {
	return m.o.State.Member() && m.registrationDue()
}

// registrationDue reports whether the process has yet to catch up, or to register. A process that lacks a bot's token
// doesn't register.
func (m *Member) registrationDue() bool {
	if !m.o.State.CaughtUp() {
		return true
	}
	return m.o.Bots.LacksToken() == "" && !m.Registered()
}

// followRegistration registers the process with the cluster, again after a restore, until ctx ends.
func (m *Member) followRegistration(ctx context.Context) {
	for {
		changed := m.o.State.TopologyChanged()
		look := time.Second
		if m.registrationDue() {
			look = 100 * time.Millisecond // leader and membership changes aren't signalled
			if m.o.Raft.Leader().Known && m.o.State.Member() {
				m.register(ctx)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(pause.Next(look)):
		}
	}
}

// registerTimeout bounds each of the two steps of an attempt: catching up, and registering.
const registerTimeout = 5 * time.Second

// prepareToRegister catches up and opens the process, and reports whether it may register now.
func (m *Member) prepareToRegister(life context.Context) bool {
	ctx, cancel := context.WithTimeout(life, registerTimeout)
	defer cancel()
	if err := m.o.State.Sync(ctx); err != nil || m.o.Bots.LacksToken() != "" || m.pause.active() {
		return false
	}
	if m.o.State.Await(ctx, func(s *fsm.State) bool { return s.Rules >= fsm.OldestRules }) != nil {
		m.o.Log.Warn("this node takes no work, because the cluster's data format (rules version) is too old for it",
			zap.String("code", "rules_too_old"), zap.String("hint", problem.HintOldRules))
		return false
	}
	if !m.opened && !m.o.Open(life) {
		<-life.Done() // the process ends
		return false
	}
	m.opened = true
	return true
}

// register registers the process once it has caught up with the log. If it registered earlier, it would get shards
// while it was still reading the log, although other nodes could serve those shards at once.
func (m *Member) register(life context.Context) {
	if !m.prepareToRegister(life) {
		return
	}
	ctx, cancel := context.WithTimeout(life, registerTimeout)
	defer cancel()
	// Register the handlers first: once the process is up, it may get a shard and its events.
	res, err := m.o.State.Propose(ctx, m.o.Handlers)
	if err == nil && res.Code == fsm.OK {
		res, err = m.o.State.Propose(ctx, &fsm.Up{Node: m.o.Self, Weight: m.o.Weight, MaxShards: m.o.MaxShards})
	}
	if err != nil {
		return // followRegistration tries again
	}
	switch {
	case res.Code == fsm.OK:
		_ = pause.Until(ctx, m.Registered) // on timeout, followRegistration proposes again
		m.pause.end()
	case res.Code == fsm.Refused && res.Version == m.o.Self.Inc:
		m.o.Log.Error(
			"the cluster has marked this node's process as dead, so it can't take part any more; restart the node",
			zap.String("code", "declared_dead"))
		m.o.Fatal(ErrDeclaredDead)
		<-life.Done()
	case res.Code == fsm.Refused:
		m.o.Log.Error("a newer process has registered with this node's id; stop one of the two processes",
			zap.String("code", "id_conflict"), zap.Uint64("newer_incarnation", res.Version))
		_ = pause.For(life, 2*time.Second)
	}
}
