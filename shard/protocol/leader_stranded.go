package protocol

import (
	"maps"

	"github.com/botnode/botnode/fsm"
)

// A shard is stranded if its owner doesn't reach Discord. A rescue is the planned move of a stranded shard. A node that
// has failed to connect a shard is avoided for a while: it gets no further shards if there is a choice.

// maxRescues bounds the concurrent planned moves of a bot's stranded shards. Each costs the target one connection,
// and Discord doesn't limit connections as it does IDENTIFYs.
const maxRescues = 16

// maxAvoidDoublings bounds how often the time for which a node is avoided is doubled.
const maxAvoidDoublings = 2

// strandedReport is an owner's report that it gets no HELLO.
type strandedReport struct {
	by    fsm.NodeRef
	epoch uint64
	at    Time
}

// avoidKey identifies a node for one bot. Avoidance is per bot, since bots may differ in gateway address, and a node
// may lack one bot's token.
type avoidKey struct {
	bot string
	ref fsm.NodeRef
}

// avoidance says until when a node gets no shards, if there is a choice.
type avoidance struct {
	failedUntil Time // avoided until then because it got no HELLO as a target
	lostUntil   Time // avoided until then because it lost stranded shards
	times       int  // outages in which it lost stranded shards
}

// Stranded records an owner's report that it doesn't reach Discord for a shard. The shard gets a planned move, which
// completes only after another node has read HELLO. So nothing moves in an outage of Discord.
func (l *Leader) Stranded(now Time, by fsm.NodeRef, bot string, k fsm.ShardKey, epoch uint64) {
	l.stranded[shardID{bot, k}] = strandedReport{by: by, epoch: epoch, at: now}
}

// isStranded reports whether a shard's owner recently sent Stranded, and another node may do better. An owner that has
// stopped sending Stranded is connected, so no move starts, though that owner is still avoided for a while.
func (l *Leader) isStranded(b *fsm.Bot, sh fsm.Shard) bool {
	return l.canRescue && l.reportedStranded(b, sh) &&
		l.plannedAt < l.stranded[shardID{b.Name, sh.Key}].at+l.Timing.Ask*3/2
}

// reportedStranded reports whether there is a Stranded report from the shard's current owner and epoch.
func (l *Leader) reportedStranded(b *fsm.Bot, sh fsm.Shard) bool {
	w, ok := l.stranded[shardID{b.Name, sh.Key}]
	return ok && w.by == sh.Owner && w.epoch == sh.Epoch
}

// triedAgain tells an owner to dial once more, regardless of its backoff. It reports whether the owner has since said
// that it is still stranded.
func (l *Leader) triedAgain(now Time, b *fsm.Bot, sh fsm.Shard, m *move) bool {
	if m.triedAgainAt == 0 {
		m.triedAgainAt = max(now, 1)
		l.out = append(l.out, TryAgain{Bot: b.Name, Shard: sh.Key, Epoch: sh.Epoch, To: sh.Owner})
	}
	return l.stranded[shardID{b.Name, sh.Key}].at >= m.triedAgainAt+2*l.Timing.Ask
}

// expireStranded drops stale Stranded reports and avoidances that expired long ago.
func (l *Leader) expireStranded(now Time) {
	for id, w := range l.stranded {
		if now >= w.at+4*l.Timing.Ask {
			delete(l.stranded, id)
		}
	}
	for k, a := range l.avoidances {
		if now >= max(a.failedUntil, a.lostUntil)+flapResetAfter {
			delete(l.avoidances, k)
		}
	}
}

// planAvoided works out which targets a bot's shards avoid: those that just failed to connect a shard and, if that
// leaves a target, those that lost stranded shards. If all targets fail, the fault is Discord's and none is avoided.
func (l *Leader) planAvoided(now Time, bot string, live map[string]liveNode) {
	failing := make(map[string]bool)
	lost := make(map[string]bool)
	note := func(in map[string]bool, ref fsm.NodeRef) {
		if live[ref.ID].ref == ref {
			in[ref.ID] = true
		}
	}
	for id, w := range l.stranded {
		if id.bot == bot {
			note(failing, w.by)
		}
	}
	for k, a := range l.avoidances {
		if k.bot == bot && now < a.failedUntil {
			note(failing, k.ref)
		}
		if k.bot == bot && now < a.lostUntil {
			note(lost, k.ref)
		}
	}
	maps.Copy(lost, failing)
	l.avoided = make(map[string]bool)
	l.canRescue = false
	// Avoid the nodes in lost, which includes those in failing, if that leaves a target. Otherwise avoid only those in
	// failing, if that leaves one.
	for _, avoided := range []map[string]bool{failing, lost} {
		for id, n := range live {
			if n.target && !avoided[id] {
				l.avoided = avoided
				l.canRescue = true
			}
		}
	}
}

// capAvoided limits each avoided target to the shards that it already has or that are pinned to it.
func (l *Leader) capAvoided(placed []Assignment, targets []Target) []Target {
	for i, t := range targets {
		if !l.avoided[t.ID] {
			continue
		}
		has := 0
		for _, p := range placed {
			if p.Node == t.ID || p.Pin == t.ID {
				has++
			}
		}
		if t.Room < 0 || t.Room > has {
			targets[i].Room = has
		}
	}
	return targets
}

// assignLeftovers places the shards that have no node in want on avoided targets, as a last resort.
func assignLeftovers(placed []Assignment, want []string, targets []Target, keep bool) {
	var left []Assignment
	var at []int
	for i, id := range want {
		if id == "" {
			left = append(left, placed[i])
			at = append(at, i)
		}
	}
	for i, t := range targets {
		for _, id := range want {
			if id == t.ID && t.Room >= 0 {
				targets[i].Room = max(targets[i].Room-1, 0)
			}
		}
	}
	for i, id := range Assign(left, targets, keep) {
		want[at[i]] = id
	}
}

// moveGranted records that a planned move was granted. A rescue proves that another node reaches Discord, so the old
// owner is avoided.
func (l *Leader) moveGranted(now Time, bot string, m *move) {
	if !m.rescue {
		return
	}
	a := l.avoidances[avoidKey{bot, m.from}]
	if now >= a.lostUntil {
		a.times++ // the shards that are lost in one outage count as one time
	}
	a.lostUntil = now + l.Timing.Avoid<<min(a.times-1, maxAvoidDoublings)
	l.avoidances[avoidKey{bot, m.from}] = a
}

// moveTimedOut records that a planned move timed out, and avoids the target if it never read HELLO.
func (l *Leader) moveTimedOut(now Time, bot string, m *move) {
	if m.phase != announced {
		return // the target did connect; the move waited for the owner
	}
	a := l.avoidances[avoidKey{bot, m.to}]
	a.failedUntil = now + l.Timing.Avoid
	l.avoidances[avoidKey{bot, m.to}] = a
}

// excludeWithoutDiscord has the nodes that lack Discord's API give up their shards like nodes that drain, if that
// leaves a target. Their gateway connections may work, but a shard's handlers run on its owner.
func excludeWithoutDiscord(s *fsm.State, live map[string]liveNode) {
	hasChoice := false
	for _, n := range live {
		hasChoice = hasChoice || (n.target && !s.LacksDiscord(n.ref))
	}
	for id, n := range live {
		if hasChoice && s.LacksDiscord(n.ref) {
			n.lacksOnlyAPI = n.target
			n.target = false
			live[id] = n
		}
	}
}
