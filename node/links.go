package node

import (
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/transport"
)

// onLink handles changes of the links to the other nodes' processes.
func (n *Node) onLink(e transport.LinkEvent) {
	n.recordLink(e)
	peer := fsm.NodeRef{ID: e.Peer.ID, Inc: e.Peer.Incarnation}
	r := n.raft.Load()
	switch e.State {
	case transport.Dead:
		if !n.peers.Stopped(peer) {
			n.manager.NoteUnplannedEnd(peer)
		}
		n.bots.SetReachable(e.Peer.ID, false)
		n.peers.DropLink(e.Peer.ID)
		n.log.Info("another node's process has exited",
			zap.String("peer", e.Peer.ID), zap.Uint64("incarnation", e.Peer.Incarnation))
		if r != nil {
			r.LeaderLinkDead(e.Peer.ID)
		}
		n.manager.Killed(peer)
	case transport.Up:
		n.bots.SetReachable(e.Peer.ID, true)
		n.peers.SetLink(peer)
		if r != nil {
			r.NodeAlive(e.Peer.ID)
		}
		n.manager.Alive(peer)
	case transport.Lost:
		n.bots.SetReachable(e.Peer.ID, false)
		n.peers.DropLink(e.Peer.ID)
		if peer.Inc != 0 {
			n.manager.Unreachable(peer)
		}
		if errors.Is(e.Err, transport.ErrWrongCluster) {
			n.logOtherCluster(e)
			return
		}
		n.log.Info("peer is not responding", zap.String("peer", e.Peer.ID), zap.Error(e.Err))
	}
}

// logOtherCluster logs that a member belongs to another cluster. Only a recovery makes this node's data obsolete.
func (n *Node) logOtherCluster(e transport.LinkEvent) {
	if backup.SaysObsolete(e.Err) {
		n.log.Error("a member of this cluster now belongs to another cluster",
			zap.String("code", "other_cluster"), zap.String("peer", e.Peer.ID), zap.Error(e.Err))
		return
	}
	n.log.Warn("a node of another cluster answers at a member's address; keep this node's data, and check that node",
		zap.String("code", "member_elsewhere"), zap.String("peer", e.Peer.ID), zap.Error(e.Err))
}

// recordLink records a link event, for the timeline and for measuring silences.
func (n *Node) recordLink(e transport.LinkEvent) {
	peer := fsm.NodeRef{ID: e.Peer.ID, Inc: e.Peer.Incarnation}
	if e.State == transport.Up {
		n.recorder.LinkUp(peer)
		return
	}
	n.recorder.LinkDown(peer, e.Since)
	if e.State == transport.Dead {
		m, _ := n.gossip.Lookup(e.Peer.ID)
		planned := n.peers.Stopped(peer) || m.Flags.Has(membership.Leaving)
		n.recorder.Ended(peer, planned, e.At)
	}
}
