package node

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/replica"
)

// followLeadership tells the shard manager when this node leads, and runs the leader's duties for as long as it does.
func (n *Node) followLeadership(life context.Context, changes <-chan consensus.LeadershipChange) {
	end := func() {} // cancels the work of the current leadership
	defer func() { end() }()
	for {
		select {
		case <-life.Done():
			return
		case c, ok := <-changes:
			if !ok {
				return
			}
			if c.Leader.Known {
				n.log.Info("leadership changed",
					zap.String("leader", c.Leader.ID), zap.Uint64("term", c.Leader.Term),
					zap.Bool("established", c.Established))
			}
			n.manager.SetLeadership(c.Leader.Term, c.Established)
			end()
			if c.Established {
				ctx, cancel := context.WithCancel(life)
				end = cancel
				n.wg.Go(func() { n.askEarlierTerms(ctx, c.Leader.Term) })
				n.wg.Go(func() { n.lead(ctx, c.Leader.Term) })
			}
		}
	}
}

// followWorker gives the leadership to the node that runs the worker. A failure only costs some speed.
func (n *Node) followWorker(ctx context.Context, id string) {
	r := n.raft.Load()
	if r.IsSlow(id) {
		return
	}
	if err := r.TransferLeadership(ctx, id); err != nil {
		n.log.Info("the leadership doesn't follow the worker for now", zap.String("to", id), zap.Error(err))
		return
	}
	n.log.Info("the leadership has followed the worker", zap.String("to", id))
}

// askEarlierTerms finds out when the earlier leaders can last have answered a node's request for freshness. That lets
// the shard manager give an unreachable node's shards away sooner. Without an answer, the shard manager counts a
// node's silence from the beginning of this term.
func (n *Node) askEarlierTerms(ctx context.Context, term uint64) {
	at, err := n.raft.Load().EarlierTermsEnded(ctx, term)
	if err != nil {
		n.log.Debug("failed to determine when the previous leader's term ended", zap.Error(err))
		return
	}
	n.manager.EarlierTermsEnded(term, at)
}

// lead runs the leader's duties and the programs' Lead functions until ctx ends.
func (n *Node) lead(ctx context.Context, term uint64) {
	if !n.member.Leader().Begin(ctx, term) {
		return
	}
	n.wg.Go(func() { n.member.Leader().Run(ctx, term) })
	n.wg.Go(func() { n.hashes.Run(ctx) })
	n.wg.Go(func() { n.resignIfUnfit(ctx) })
	n.wg.Go(func() { n.peers.FollowAddresses(ctx) })
	// An outdated program would register its own slash commands.
	mayLead := func(s *fsm.State) bool { return s.BotsHeld == "" && !s.IsOutdated(n.o.ID) }
	for _, b := range n.o.Bots {
		if b.Lead != nil {
			lead := func(ctx context.Context) { b.Lead(ctx, n, n.log.With(zap.String("bot", b.Name))) }
			unlessRemoved := func(ctx context.Context) { n.bots.Bot(b.Name).UnlessRemoved(ctx, lead) }
			n.wg.Go(func() { n.While(ctx, mayLead, unlessRemoved) })
		}
	}
}

// resignEvery is how often a leader that is unfit looks for a successor.
const resignEvery = 2 * time.Second

// resignIfUnfit gives the leadership to another node, once this one lacks Discord or is outdated. Only the leader
// registers a bot's commands and starts its schedules, for example. ctx ends with the leadership.
func (n *Node) resignIfUnfit(ctx context.Context) {
	r := n.raft.Load()
	pause.Every(ctx, resignEvery, func(time.Time) {
		var successors []string
		var gain string
		n.View(func(s *fsm.State) {
			switch {
			case s.LacksDiscord(n.self):
				successors = s.NodesWithDiscord()
				gain = "reaches Discord"
			case s.IsOutdated(n.o.ID):
				successors = slices.DeleteFunc(s.NodesWithDiscord(), s.IsOutdated)
				gain = "isn't outdated"
			}
		})
		for _, id := range successors {
			if !r.IsSlow(id) && r.TransferLeadership(ctx, id) == nil {
				n.log.Info("gave the leadership to a node that "+gain, zap.String("to", id))
				return
			}
		}
	})
}

// interestsTimeout bounds awaitInterests: running the bot matters more than serving its journal's readers.
const interestsTimeout = 5 * time.Second

// awaitInterests waits until the log says which events a new bot's journal keeps. No session may begin earlier, or the
// journal's readers would miss the session's first events, such as the answer that RequestMembers waits for.
func awaitInterests(ctx context.Context, r *replica.Replica, bot string) {
	ctx, cancel := context.WithTimeout(ctx, interestsTimeout)
	defer cancel()
	_ = r.Await(ctx, func(s *fsm.State) bool { // on timeout, go on without them
		b := s.Bot(bot)
		return b != nil && len(b.InterestList()) > 0
	})
}
