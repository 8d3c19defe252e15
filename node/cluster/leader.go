package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// Leader has a member's duties while it leads, other than placing shards: it sets the cluster and its bots up,
// changes the roles of nodes, activates newer rules, and revokes the certificates of nodes that never joined.
type Leader struct {
	o      *Options
	member *Member
	grace  atomic.Int64 // enrolGrace, except in tests
}

// setUpRetry is the pause between attempts to set the cluster up.
const setUpRetry = time.Second

// Begin sets the cluster up, retrying until that succeeds. It reports false if ctx ended first. ctx must end when this
// node stops leading.
func (l *Leader) Begin(ctx context.Context, term uint64) bool {
	return pause.Poll(ctx, setUpRetry, func() bool { return l.SetUp(ctx, term) }) == nil
}

// Run carries out the duties until ctx ends with the leadership.
func (l *Leader) Run(ctx context.Context, term uint64) {
	var wg sync.WaitGroup
	wg.Go(func() { l.followRules(ctx) })
	wg.Go(func() { l.followPlacement(ctx) })
	wg.Go(func() { l.followEnrolments(ctx, term) })
	wg.Go(func() { l.followInterests(ctx) })
	wg.Wait()
}

// established reports whether this node leads a cluster that is set up, and in which term.
func (l *Leader) established() (term uint64, ok bool) {
	term, ok = l.o.Raft.Established()
	return term, ok && l.initialized()
}

// proposeInTerm commits a command, unless this node no longer leads in term. It is for decisions that rest on what
// only this leader knows, and so must not be forwarded to the next one.
func (l *Leader) proposeInTerm(ctx context.Context, term uint64, cmd fsm.Command) error {
	var encoded []byte
	l.o.State.View(func(s *fsm.State) { encoded = fsm.Encode(s.Generation, cmd) })
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	_, err := l.o.ProposeInTerm(term, encoded)(ctx)
	return err
}

// electionTime is longer than an election takes while a majority is up.
const electionTime = 4 * time.Second

// Acquire makes this node the leader, and returns its term once it is
// established.
func (l *Leader) Acquire(ctx context.Context) (term uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	for {
		if err := l.o.State.AwaitLeader(ctx); err != nil {
			return 0, err
		}
		if l.o.Raft.Leader().ID != l.o.Self.ID {
			if _, err := l.o.Peers.AskLeader(ctx, peers.Request{Kind: "transfer", ID: l.o.Self.ID}); err != nil {
				l.o.Log.Info("leadership has not been transferred to this node yet", zap.Error(err))
			}
		}
		once, done := context.WithTimeout(ctx, electionTime)
		err := pause.Until(once, func() bool {
			var ok bool
			term, ok = l.established()
			return ok
		})
		done()
		if err == nil {
			return term, l.keepLeadership(ctx, term)
		}
		if ctx.Err() != nil {
			return 0, fmt.Errorf("%w: a restore must run on the leader, "+
				"and this node failed to become the leader", errs.ErrNoQuorum)
		}
	}
}

// keepLeadership keeps the leadership from following the worker before a restore has begun. The restore ends that.
func (l *Leader) keepLeadership(ctx context.Context, term uint64) error {
	follows := false
	l.o.State.View(func(s *fsm.State) { _, follows = s.FollowsWorker() })
	if !follows {
		return nil
	}
	return l.proposeInTerm(ctx, term, &fsm.PinLeader{Term: term})
}
