package shard

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
)

// The leader's loop plans, that is, applies the leader's rules to the state, after each change. It also plans when
// nothing has changed, since some of the rules depend on time. That is usually once per pause.Beat. It is once per
// planEvery shortly before a timer or schedule is due, and for activeFor after the loop was woken.
const (
	planEvery = 50 * time.Millisecond
	activeFor = 6 * time.Second // spans the wait between two permits
)

// leaderLoop calls the rules of protocol.Leader while this node leads, and carries out their actions.
type leaderLoop struct {
	m       *Manager
	wake    chan struct{} // holds a token if there may be something to plan
	changed chan struct{} // holds a token after a change of leadership
	wokenAt protocol.Time // when the loop was last woken; only run uses it
	// permits is kept from one term to the next, and is kept up to date while this node follows. Only the method run
	// uses it.
	permits protocol.PermitHistory
	// replaced is set when a snapshot replaces the state, and cleared when observePermits has reset permits because of
	// that. Both happen with the state locked.
	replaced atomic.Bool

	// mu guards what follows. It is held for a step of the rules, but never while a proposal waits for room: requests
	// for freshness must be answered meanwhile.
	mu     sync.Mutex
	term   uint64
	leader *protocol.Leader // nil unless this node leads an established term
	// begun means that the wait for SyncNodes is over, as far as this process knows.
	begun         bool
	loggedWaiting []string // the awaited nodes that were last logged
	// awaitUntil is when the wait for SyncNodes ends; 0 until there has been a leader.
	awaitUntil  protocol.Time
	killed      map[fsm.NodeRef]bool        // processes whose death is confirmed, kept for later terms
	unreachable map[fsm.NodeRef]bool        // processes that are unreachable, also kept for later terms
	unread      map[string]unreadBudget     // why each bot's session start limit couldn't be read
	reading     map[string]*protocol.Leader // the Leader that is reading each bot's session start limit
}

func newLeaderLoop(m *Manager) *leaderLoop {
	return &leaderLoop{
		m: m, wake: make(chan struct{}, 1), changed: make(chan struct{}, 1), killed: make(map[fsm.NodeRef]bool),
		unreachable: make(map[fsm.NodeRef]bool), unread: make(map[string]unreadBudget),
		reading: make(map[string]*protocol.Leader),
	}
}

// newLeader makes the rules of a term that begins now. The lock is held.
func (l *leaderLoop) newLeader() *protocol.Leader {
	led := protocol.NewLeader(l.m.o.Timing, l.m.now())
	led.MaxBacklog = l.m.o.MaxBacklog
	led.DelayIdentify = l.m.o.DelayIdentify
	led.Permits = &l.permits
	l.startSyncTimeout()
	led.Self = l.m.o.Self
	led.Term = l.term
	led.Await = l.m.o.SyncNodes
	led.AwaitUntil = l.awaitUntil
	led.Begun = l.begun
	return led
}

// startSyncTimeout starts the sync timeout, unless it is running. It is called once there is a leader, since before
// that there is no quorum. The lock is held.
func (l *leaderLoop) startSyncTimeout() {
	if l.awaitUntil == 0 {
		l.awaitUntil = l.m.now() + l.m.o.SyncTimeout
	}
}

// leaderSeen records that a leader has answered this node.
func (l *leaderLoop) leaderSeen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.startSyncTimeout()
}

// logColdStart records whether the wait for SyncNodes is over, and logs the nodes that are still awaited. The lock is
// held.
func (l *leaderLoop) logColdStart(led *protocol.Leader) {
	waiting := led.Waiting()
	switch {
	case led.Begun && len(l.loggedWaiting) > 0:
		timedOut := l.m.now() >= led.AwaitUntil
		if timedOut {
			l.m.log.Warn("--sync-timeout expired before all nodes in --sync-nodes came up",
				zap.String("code", "waiting_for_nodes"), zap.Strings("nodes", l.loggedWaiting))
		}
		l.m.log.Info("starting the bot", zap.Strings("waited_for", l.loggedWaiting), zap.Bool("timed_out", timedOut))
	case !slices.Equal(waiting, l.loggedWaiting):
		l.m.log.Info("delaying the bot's start until the nodes in --sync-nodes are up, or --sync-timeout expires",
			zap.String("code", "waiting_for_nodes"), zap.Strings("nodes", waiting),
			zap.Duration("left", led.AwaitUntil-l.m.now()))
	}
	l.begun = led.Begun
	l.loggedWaiting = waiting
	l.m.setWaiting(waiting)
}

func (l *leaderLoop) notify() { signal(l.wake) }

// setLeadership makes a new protocol.Leader when this node begins to lead a term, and discards it when the node stops.
func (l *leaderLoop) setLeadership(term uint64, established bool) {
	l.mu.Lock()
	switch {
	case !established:
		l.leader = nil
	case l.leader == nil || l.term != term:
		l.term = term
		l.leader = l.newLeader()
		for ref := range l.killed {
			l.leader.Killed(ref)
		}
		for ref := range l.unreachable {
			l.leader.Unreachable(ref)
		}
	}
	l.mu.Unlock()
	signal(l.changed)
	l.notify()
}

// markDead records that a process is dead.
func (l *leaderLoop) markDead(ref fsm.NodeRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.killed[ref] = true
	if l.leader != nil {
		l.leader.Killed(ref)
		l.notify()
	}
}

// markUnreachable records that a process is unreachable.
func (l *leaderLoop) markUnreachable(ref fsm.NodeRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unreachable[ref] = true
	if l.leader != nil {
		l.leader.Unreachable(ref)
		l.notify()
	}
}

// markAlive records that a process answers, perhaps after it was taken for dead: a firewall may have refused the dial.
func (l *leaderLoop) markAlive(ref fsm.NodeRef) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.killed, ref)
	delete(l.unreachable, ref)
	if l.leader != nil {
		l.leader.Alive(ref)
	}
}

// earlierTermsEnded passes on when the leaders before term gave their last answers, if this node still leads in term.
func (l *leaderLoop) earlierTermsEnded(term uint64, at protocol.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leader != nil && l.term == term {
		l.leader.EarlierTermsEnded(at)
		l.notify()
	}
}

// updateAndPlan calls f with the leader's rules, then has them plan again.
func (l *leaderLoop) updateAndPlan(f func(*protocol.Leader) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leader == nil {
		return ErrNotLeading
	}
	err := f(l.leader)
	l.notify()
	return err
}

// update calls f with the leader's rules, without having them plan at once.
func (l *leaderLoop) update(f func(*protocol.Leader)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leader == nil {
		return ErrNotLeading
	}
	f(l.leader)
	return nil
}

// maxLag is how far behind the log a node may be and stay fresh. An owner's handlers see an event only when the owner
// has applied it. The leader doesn't answer a node that is further behind, so that node stops acting, and loses its
// shards like a silent one.
const maxLag = 4 * time.Second

// handleFresh decides whether a node's request for freshness is answered; nil means that it is. The answer lets the
// sender act for Timing.Fresh, so this node must be sure that it was still the leader when the request was sent, or
// later. Either the term in the request proves that (see Cluster.Vouched), or this node verifies its leadership now.
//
// Both proofs count only for the term in which the current protocol.Leader was made. Otherwise a node that was deposed
// and reelected could answer without having applied the Grants that another leader has made in between.
func (l *leaderLoop) handleFresh(ctx context.Context, msg message) error {
	node := msg.Node
	l.mu.Lock()
	led := l.leader
	term := l.term
	l.mu.Unlock()
	if led == nil {
		return ErrNotLeading
	}
	if msg.Term != term || !l.m.o.Cluster.Vouched(node.ID, term) {
		if err := l.m.o.Cluster.Verify(ctx, term); err != nil {
			return err
		}
	}
	if lag := l.m.o.Cluster.Lag(node.ID); lag > maxLag {
		return fmt.Errorf("node %s is %v behind in applying the Raft log", node.ID, lag.Round(time.Second))
	}
	stuck := false
	// Only the request of a node that isn't fresh needs this check. The answer to a fresh node mustn't wait for the
	// state's lock.
	if msg.Quiet {
		l.m.o.Machine.View(func(_ uint64, s *fsm.State) { stuck = protocol.HasWork(s, node) })
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leader != led {
		return ErrNotLeading
	}
	led.Asks(node, !msg.Quiet)
	if led.Refuses(l.m.now(), node, stuck) {
		return fmt.Errorf("node %s receives the leader's responses too late; moving its shards to other nodes", node.ID)
	}
	led.Answered(node, l.m.now(), msg.Leaving)
	return nil
}

func (l *leaderLoop) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-l.m.ctx.Done():
			return
		case <-l.wake:
			l.wokenAt = l.m.now()
		case <-timer.C:
		}
		if wait, leads := l.plan(); leads {
			timer.Reset(wait)
		} else {
			timer.Stop() // setLeadership wakes the loop when this node becomes leader
		}
	}
}

// plan steps the rules and carries out their actions, if this node leads, and returns the wait until the next step.
// A follower only notes the changes of permits. Only the loop calls it, so that proposals keep their order.
func (l *leaderLoop) plan() (wait time.Duration, leads bool) {
	l.mu.Lock()
	led := l.leader
	term := l.term
	if led == nil {
		l.mu.Unlock() // a follower's requests for freshness take the lock, and mustn't wait for the state
		l.m.o.Machine.View(func(_ uint64, s *fsm.State) { l.observePermits(s) })
		return 0, false
	}
	led.LeadsAlone = l.m.o.Cluster.LeadsAlone()
	led.StalledAt = protocol.Time(l.m.stalledAt.Load())
	led.Wall = l.m.o.Wall().UnixMilli()
	var held, dueSoon bool
	l.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		l.observePermits(s)
		led.Plan(l.m.now(), s)
		held = s.BotsHeld != ""
	})
	l.logColdStart(led)
	if !held {
		l.requestLayouts()
		dueSoon = l.planTimedWork(l.m.o.Reached())
	}
	todo := led.TakeActions()
	now := l.m.now()
	wait = pause.Next(min(pause.Beat, l.m.o.Timing.Fresh/5))
	if dueSoon || len(todo) > 0 || now < l.wokenAt+activeFor {
		wait = min(wait, planEvery)
	}
	wait = max(led.NextSilence(now+wait)-now, time.Millisecond)
	l.mu.Unlock()
	l.perform(led, term, todo)
	return wait, true
}

// observePermits brings the history of permits up to date. The state is locked.
func (l *leaderLoop) observePermits(s *fsm.State) {
	if l.replaced.Swap(false) {
		l.permits.Forget()
	}
	l.permits.Observe(l.m.now(), s)
}

// requestLayouts asks Discord for the shard count of bots that have no layout yet. The lock is held.
func (l *leaderLoop) requestLayouts() {
	var missing []string
	l.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			if s.Bot(name).Layout == 0 && l.m.bots[name] != nil && !protocol.IsManual(s.Bot(name)) {
				missing = append(missing, name)
			}
		}
	})
	for _, name := range missing {
		l.leader.RequestBudget(l.m.now(), name)
	}
}

func (l *leaderLoop) perform(led *protocol.Leader, term uint64, actions []protocol.LeaderAction) {
	for _, a := range actions {
		switch a := a.(type) {
		case protocol.LeaderPropose:
			// The proposals keep their order, so that a node's Down comes before the Grants that give its shards away.
			l.m.leadSubmit(term, fsm.Encode(a.Generation, a.Cmd), func(r fsm.Result, err error) {
				l.handleResult(a, r, err)
			})
		case protocol.Announce:
			l.send(a.To, fsm.ShardRef{Bot: a.Bot, Shard: a.Shard}, message{Kind: msgAnnounce, Epoch: a.Epoch})
		case protocol.TryAgain:
			l.send(a.To, fsm.ShardRef{Bot: a.Bot, Shard: a.Shard}, message{Kind: msgTry, Epoch: a.Epoch})
		case protocol.ReadBudget:
			l.m.wg.Go(func() { l.readBudget(led, term, a.Bot) })
		}
	}
}

// send sends a node a message about a shard.
func (l *leaderLoop) send(to fsm.NodeRef, about fsm.ShardRef, msg message) {
	l.m.wg.Go(func() { l.m.sendAbout(about, to.ID, msg, l.m.log) })
}

// log logs a committed decision. Proposals aren't logged, since without a majority they are retried endlessly.
func (l *leaderLoop) log(a protocol.LeaderPropose) {
	switch c := a.Cmd.(type) {
	case *fsm.Grant:
		l.m.log.Info("granting shard", zap.String("bot", c.Bot), zap.Uint32("shard", c.Shard.Index),
			zap.Stringer("to", c.To), zap.Stringer("from", c.From),
			zap.Stringer("why", c.Why), zap.Bool("adopt", c.Adopt))
	case *fsm.Reidentify:
		l.m.log.Info("restarting the session to apply the configured intents",
			zap.String("bot", c.Bot), zap.Uint32("shard", c.Shard.Index))
	case *fsm.Succession:
		if len(c.Shards) == 0 {
			l.m.log.Info("resharding: the bot has too many guilds for its shard count",
				zap.String("bot", c.Bot), zap.Uint32("shards", c.Total))
		}
	case *fsm.ReturnWorker:
		l.m.log.Info("the worker returns to its preferred node at the next quiet moment",
			zap.String("bot", c.Bot), zap.Stringer("to", c.Returns.To))
	case *fsm.ReturnShard:
		l.m.log.Warn("discord refuses to resume the session on the shard's new node; the shard goes back",
			zap.String("code", "move_refused"), zap.String("bot", c.Bot), zap.Uint32("shard", c.Shard.Index),
			zap.Stringer("to", c.To))
	case *fsm.Rewind:
		l.m.log.Warn("a schedule's last run was recorded with a time in the future; resetting that time to now",
			zap.String("code", "schedule_ahead"),
			zap.String("bot", c.Bot), zap.String("schedule", c.Name), zap.Time("last", time.UnixMilli(c.From)))
	case *fsm.Down:
		if l.m.o.Stopped != nil && l.m.o.Stopped(c.Node) {
			l.m.log.Info("node has stopped as planned", zap.Stringer("peer", c.Node))
			return
		}
		l.m.log.Warn("node is dead", zap.String("code", "node_dead"), zap.Stringer("peer", c.Node))
	}
}

func (l *leaderLoop) handleResult(a protocol.LeaderPropose, r fsm.Result, err error) {
	if err != nil || r.Code != fsm.OK {
		l.m.log.Debug("the leader's change to the cluster state failed or had no effect", zap.String("key", a.Key),
			zap.Stringer("result", r.Code), zap.String("why", r.Msg), zap.Error(err))
	} else {
		l.log(a)
		if c, isTransfer := a.Cmd.(*fsm.AnnounceTransfer); isTransfer && l.m.o.FollowWorker != nil {
			l.m.wg.Go(func() { l.m.o.FollowWorker(l.m.ctx, c.Transfers.To.ID) })
		}
	}
	l.notify()
}
