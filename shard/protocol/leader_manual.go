package protocol

import "github.com/botnode/botnode/fsm"

// IsManual reports whether a bot's shards are connected by an operator.
func IsManual(b *fsm.Bot) bool { return b.Config.Shards == "manual" }

// planParked handles the entries of a parked shard, which is one that an operator has disconnected. The entries finish
// on their runner. If the runner is gone they go to another node, since the shard may stay parked indefinitely.
func (l *Leader) planParked(
	now Time, s *fsm.State, b *fsm.Bot, sh fsm.Shard, where fsm.Placement, live map[string]liveNode,
) {
	delete(l.moves, shardID{b.Name, sh.Key})
	from, gone := goneRunner(&sh, live)
	if !gone {
		return
	}
	to := Assign([]Assignment{{Bot: b.Name, Index: sh.Key.Index}}, l.targets(b, where, live), false)[0]
	if to == "" {
		return
	}
	l.propose(now, s, proposalKey("entries", b, sh), &fsm.Grant{
		Bot: b.Name, Shard: sh.Key, Epoch: sh.Epoch, To: live[to].ref,
		Adopt: true, Why: fsm.WhyFailover, From: from,
	})
}
