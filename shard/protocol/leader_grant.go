package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// The leader decides which node owns each shard. A shard without a living owner, an orphan, is granted to another node
// at once. A shard with a living owner changes hands by a planned move. After a move, the old owner "drains": it
// finishes the journal entries that it was running, until the new owner adopts those that are left.
//
// A node is a target if it may get shards, which a node that is shutting down may not. A shard is stranded if its owner
// is alive but can't reach Discord, and a node that has recently failed in that way is avoided. A pin is an operator's
// order that a shard be on a certain node.

// flapResetAfter is the uptime after which a node's count of deaths is reset.
const flapResetAfter = 5 * time.Minute

// maxFailbackDoublings bounds how often a node's repeated deaths double the wait before shards fail back to it.
const maxFailbackDoublings = 5

// recordDown records that a process is no longer up. A planned shutdown doesn't count as a death.
func (l *Leader) recordDown(now Time, ref fsm.NodeRef) {
	if now-l.firstUp[ref] > flapResetAfter {
		l.deaths[ref.ID] = 0
	}
	if !l.leaving[ref] {
		l.deaths[ref.ID] = min(l.deaths[ref.ID]+1, maxFailbackDoublings+1)
	}
	delete(l.firstUp, ref)
}

// failbackAfter is how long a node must have been up before shards go back to it. It is the bot's setting
// FailbackAfterMS, doubled with each of the node's deaths after the first, so that shards don't follow a node that
// comes and goes.
func (l *Leader) failbackAfter(b *fsm.Bot, id string) time.Duration {
	return returnWait(b, uint64(max(l.deaths[id]-1, 0)))
}

// countShards counts each node's shards, for the limits that all bots share.
func (l *Leader) countShards(s *fsm.State) {
	l.shardCounts = make(map[string]map[string]int)
	for _, name := range s.BotNames() {
		of := make(map[string]int)
		for sh := range s.Bot(name).EachShard() {
			of[sh.Owner.ID]++
		}
		l.shardCounts[name] = of
	}
}

// planShards grants the shards that have no live owner, and starts planned moves. Assign picks the nodes.
func (l *Leader) planShards(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	where, err := fsm.ParsePlacement(b.Config.Placement)
	if err != nil {
		where = fsm.Placement{} // perhaps a newer version's syntax: use the default
	}
	shards := b.Shards()
	for _, sh := range shards {
		if sh.Parked {
			l.planParked(now, s, b, sh, where, live)
		}
	}
	shards = slices.DeleteFunc(shards, func(sh fsm.Shard) bool { return sh.Parked })
	placed := make([]Assignment, len(shards))
	orphan := make([]bool, len(shards))
	for i, sh := range shards {
		placed[i] = Assignment{Bot: b.Name, Index: sh.Key.Index, Pin: sh.Pin}
		if isLive(live, sh.Owner) {
			placed[i].Node = sh.Owner.ID
		} else {
			orphan[i] = true
		}
		if l.isStranded(b, sh) {
			placed[i].Node = ""
			if sh.Pin == sh.Owner.ID || l.avoided[sh.Pin] {
				placed[i].Pin = "" // ignore a pin to the stranded owner or to an avoided node
			}
		}
		if m := l.moves[shardID{b.Name, sh.Key}]; m != nil && m.to.ID != "" {
			placed[i].Node = m.to.ID
		}
	}
	want := l.desiredNodes(b, where, placed, live)
	for i, sh := range shards {
		if orphan[i] {
			if want[i] != "" && !l.mayBeSilentByOwnLine(now, s, sh.Owner) {
				delete(l.moves, shardID{b.Name, sh.Key})
				l.grant(now, s, b, sh, live[want[i]].ref)
			}
			continue
		}
		if l.adoptLeftEntries(now, s, b, sh, live) {
			continue
		}
		isHeld := IsManual(b) || l.following.holdsShards
		if isHeld && live[sh.Owner.ID].target && sh.Pin != want[i] && !l.isStranded(b, sh) {
			continue // such a shard moves only for a pin, a drain, or an owner that can't reach Discord
		}
		if want[i] != "" && want[i] != sh.Owner.ID {
			l.rebalance(now, b, sh, where, live[sh.Owner.ID], live[want[i]])
		}
	}
	l.planMoves(now, s, b, live)
}

// desiredNodes returns the node that each of a bot's shards should be on.
func (l *Leader) desiredNodes(b *fsm.Bot, where fsm.Placement, placed []Assignment, live map[string]liveNode) []string {
	// Without failback, shards stay where they are when a preferred node comes back.
	keep := len(where.Prefer) > 0 && !b.Config.Failback && l.following.settledOn.None()
	where = l.following.preferWorker(where)
	want := Assign(placed, l.capAvoided(placed, l.targets(b, where, live)), keep)
	if len(l.avoided) > 0 && slices.Contains(want, "") {
		assignLeftovers(placed, want, l.targets(b, where, live), keep)
	}
	of := make(map[string]int)
	for _, id := range want {
		of[id]++
	}
	l.shardCounts[b.Name] = of
	return want
}

// targets lists the nodes that may get shards of a bot.
func (l *Leader) targets(b *fsm.Bot, where fsm.Placement, live map[string]liveNode) []Target {
	var out []Target
	for id, n := range live {
		if !n.target {
			continue
		}
		t := Target{ID: id, Weight: float64(n.weight), Room: n.maxShards, Group: where.Group(id)}
		if t.Room >= 0 { // the node has a limit on its shards, against which those of the other bots count too
			for bot, of := range l.shardCounts {
				if bot != b.Name {
					t.Room -= of[id]
				}
			}
			t.Room = max(t.Room, 0)
		}
		out = append(out, t)
	}
	slices.SortFunc(out, func(x, y Target) int { return cmp.Compare(x.ID, y.ID) })
	return out
}

// rebalance starts a planned move of a shard from its live owner to another node, unless the move has to wait or too
// many moves are in progress.
func (l *Leader) rebalance(now Time, b *fsm.Bot, sh fsm.Shard, where fsm.Placement, from, to liveNode) {
	id := shardID{b.Name, sh.Key}
	if l.moves[id] != nil && l.moves[id].phase != draining {
		return
	}
	why := fsm.WhyHandoff
	minUptime := l.Stable // a node that has just come up may go down again
	maxMoves := l.MaxMoves
	rescue := false
	switch {
	case sh.Pin == to.ref.ID:
		why = sh.PinWhy
		minUptime = 0 // an operator's pin takes effect at once
	case l.avoided[to.ref.ID] && from.target: // an avoided node gets the shard only if its owner has to give it up
		return
	case l.isStranded(b, sh):
		why = fsm.WhyFailover
		minUptime = 0
		maxMoves = maxRescues
		rescue = true
	case b.RefusedMoves.At != "" && from.mayKeepSession(b):
		return // Discord would probably refuse this move too
	case !from.target:
		minUptime = 0 // the owner is draining or shutting down
	case l.notFresh[to.ref]: // it couldn't serve the shard, and would lose it again
		return
	case to.hasSlowDisk:
		return
	case sh.SID == "", b.Next != 0:
		return // no move without a session, or while the bot is getting more shards
	case to.ref == l.following.settledOn:
		minUptime = 0 // the shard has waited for the worker to settle
	case where.Group(to.ref.ID) < where.Group(from.ref.ID): // the placement prefers the new node
		why = fsm.WhyTakeover
		minUptime = l.failbackAfter(b, to.ref.ID)
	}
	if to.up < minUptime {
		return
	}
	if l.movesInProgress(b.Name, rescue) < maxMoves {
		l.startMove(now, b, sh, to.ref, why, rescue)
	}
}

// movesInProgress counts the planned moves that haven't been granted yet: with rescue, the moves of one bot's stranded
// shards; without, the other moves of all bots. Rescues are counted separately and per bot, since failing rescues must
// not hold up a drain or another bot's rescues.
func (l *Leader) movesInProgress(bot string, rescue bool) (n int) {
	for shard, m := range l.moves {
		if m.phase == draining || m.rescue != rescue {
			continue
		}
		if !rescue || shard.bot == bot {
			n++
		}
	}
	return n
}

// grant gives a shard without a living owner to a node, with the journal entries that its handlers haven't finished.
func (l *Leader) grant(now Time, s *fsm.State, b *fsm.Bot, sh fsm.Shard, to fsm.NodeRef) {
	from := sh.Owner
	why := fsm.WhyFailover
	if from.None() {
		from = sh.From
	}
	if from.None() || sh.Epoch == 0 {
		why = fsm.WhyNormal
	}
	l.propose(now, s, proposalKey("grant", b, sh), &fsm.Grant{
		Bot: b.Name, Shard: sh.Key, Epoch: sh.Epoch, To: to, Adopt: true, Why: why, From: from,
	})
}

// adoptLeftEntries hands unfinished journal entries from an earlier owner to the current one. It does so when the
// earlier owner is gone, or when its drain time after a planned move is over. It reports whether it has proposed such a
// Grant.
func (l *Leader) adoptLeftEntries(now Time, s *fsm.State, b *fsm.Bot, sh fsm.Shard, live map[string]liveNode) bool {
	others := sh.OtherRunners()
	if len(others) == 0 {
		return false
	}
	id := shardID{b.Name, sh.Key}
	from, gone := goneRunner(&sh, live)
	if !gone {
		m := l.moves[id]
		if m == nil {
			// An earlier leader made the move. Count the drain time from now.
			l.moves[id] = &move{to: sh.Owner, epoch: sh.Epoch, phase: draining, since: now}
			return false
		}
		if m.phase != draining || now < m.since+l.drainTime(&sh) {
			return false
		}
		from = others[0]
	}
	// While other earlier owners are still draining, the shard keeps its reason: WhyFailover would shorten their
	// drainTime.
	why := sh.Why
	if gone || len(others) == 1 {
		why = fsm.WhyFailover
		delete(l.moves, id)
	}
	l.propose(now, s, proposalKey("adopt", b, sh), &fsm.Grant{
		Bot: b.Name, Shard: sh.Key, Epoch: sh.Epoch, To: sh.Owner, Adopt: true, Why: why, From: from,
	})
	return true
}

// goneRunner finds an earlier owner that has entries of a shard, and is down or silent.
func goneRunner(sh *fsm.Shard, live map[string]liveNode) (fsm.NodeRef, bool) {
	for _, ref := range sh.OtherRunners() {
		if !isLive(live, ref) {
			return ref, true
		}
	}
	return fsm.NodeRef{}, false
}

// drainTime returns how long an earlier owner may go on running a shard's entries. After a failover that is
// Timing.Drain. After any other move it is the lifetime of a deferred interaction. That does no harm: the earlier owner
// still reaches Discord, and passes the entries that only wait to the new owner (fsm.Yield).
func (l *Leader) drainTime(sh *fsm.Shard) time.Duration {
	if sh.Why == fsm.WhyFailover {
		return l.Timing.Drain
	}
	return max(l.Timing.Drain, fsm.InteractionLife*time.Millisecond)
}
