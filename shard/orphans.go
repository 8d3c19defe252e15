package shard

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// maxEarlyDials bounds the connections that a node opens for shards which it may never get.
const maxEarlyDials = 16

// dialOrphans connects up to HELLO for the shards of a dead leader or of an unreachable node. That takes two or three
// round trips to Discord, during which a leader is elected or the node's freshness lapses. Nodes that don't get a shard
// hang up.
func (m *Manager) dialOrphans(owner fsm.NodeRef) {
	if !m.started.Load() || m.leaving.Load() {
		return
	}
	epochs := make(map[fsm.ShardRef]uint64)
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			for _, sh := range s.Bot(name).Shards() {
				if sh.Owner == owner && sh.SID != "" && len(epochs) < maxEarlyDials {
					epochs[fsm.ShardRef{Bot: name, Shard: sh.Key}] = sh.Epoch + 1
				}
			}
		}
	})
	for ref, epoch := range epochs {
		if ol := m.ensureOwnerLoop(ref); ol != nil {
			ol.mail.push(protocol.Orphaned{Epoch: epoch})
		}
	}
}
