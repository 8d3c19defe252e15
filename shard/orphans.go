package shard

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// maxEarlyDials bounds the connections that a node opens for shards which it may never get.
const maxEarlyDials = 16

// dialOrphans opens gateway connections for the shards of a dead leader or of an unreachable node, in case this node
// gets those shards. Each connection goes no further than reading HELLO. Getting that far takes two or three round
// trips to Discord, which now happen during the election of a leader, or during the wait until the unreachable node has
// stopped acting. A node that doesn't get a shard drops that connection.
func (m *Manager) dialOrphans(owner fsm.NodeRef) {
	if !m.started.Load() || m.leaving.Load() {
		return
	}
	epochs := make(map[fsm.ShardRef]uint64)
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			for sh := range s.Bot(name).EachShard() {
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
