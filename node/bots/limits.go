package bots

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/transport"
)

// peers reaches the limiters of one bot on the other nodes.
type peers struct {
	bots *Bots
	bot  string
}

var _ rest.Peers = peers{}

// Call implements rest.Peers.
func (p peers) Call(ctx context.Context, to string, msg []byte) ([]byte, error) {
	return p.bots.o.Node.Call(ctx, to, p.bots.o.Limits, forBot(p.bot, msg))
}

// forBot prefixes a message with a bot's name.
func forBot(bot string, msg []byte) []byte {
	b := binary.AppendUvarint(make([]byte, 0, len(bot)+len(msg)+binary.MaxVarintLen64), uint64(len(bot)))
	return append(append(b, bot...), msg...)
}

var errStarting = errors.New("the node is starting")

// limiterOf returns the limiter of the bot that a message names, and the rest of the message.
func (a *Bots) limiterOf(req []byte) (*rest.Cluster, []byte, error) {
	size, read := binary.Uvarint(req)
	if read <= 0 || size > uint64(len(req)-read) {
		return nil, nil, errors.New("malformed rate limiter message; the sender may run another version")
	}
	bot := string(req[read : read+int(size)])
	msg := req[read+int(size):]
	b := a.named[bot]
	if b == nil {
		return nil, nil, errors.New("this node does not run bot " + bot)
	}
	l := b.clusterLimiter()
	if l == nil {
		return nil, nil, errStarting
	}
	return l, msg, nil
}

// HandleLimits gives a message to the limiter of the bot that it names. It doesn't block.
func (a *Bots) HandleLimits(from transport.Peer, req []byte, reply func([]byte, error)) {
	l, msg, err := a.limiterOf(req)
	if err != nil {
		reply(nil, err)
		return
	}
	l.Handle(rest.Member{ID: from.ID, Inc: from.Incarnation}, msg, reply)
}

// clusterLimiter returns the bot's limiter, nil before there is one.
func (b *Bot) clusterLimiter() *rest.Cluster {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.limiter
}

// leader returns the leader and the nodes that share the REST limits, as far as this node knows.
func (a *Bots) leader() rest.Leader {
	var l rest.Leader
	known := a.o.Node.Leader()
	l.Term = known.Term
	l.ID = known.ID
	a.o.State.View(func(s *fsm.State) {
		for _, id := range s.Nodes() {
			if node, ok := s.Node(id); ok && node.Up {
				l.Nodes = append(l.Nodes, id)
			}
		}
	})
	return l
}

// FollowLeader tells the limiters who leads, and when a process has come or gone.
func (a *Bots) FollowLeader(ctx context.Context, changes <-chan consensus.LeadershipChange) {
	for _, b := range a.all {
		// The limiter serves other nodes even before a first request. A bad API address fails requests later.
		_, _, _ = b.client()
	}
	var last rest.Leader
	for {
		changed := a.o.State.TopologyChanged()
		leader := a.leader()
		newLeader := leader.Term != last.Term || leader.ID != last.ID
		if newLeader || !slices.Equal(leader.Nodes, last.Nodes) {
			last = leader
			for _, b := range a.all {
				if l := b.clusterLimiter(); l != nil {
					l.SetLeader(leader)
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(pause.Next(pause.Beat)): // poll too: the state doesn't show nodes with old limiters
		case _, ok := <-changes:
			if !ok {
				return
			}
		}
	}
}

// SetReachable tells the limiters whether a node answers.
func (a *Bots) SetReachable(id string, ok bool) {
	for _, b := range a.all {
		if l := b.clusterLimiter(); l != nil {
			l.SetReachable(id, ok)
		}
	}
}
