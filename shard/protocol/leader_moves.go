package protocol

import (
	"errors"

	"github.com/botnode/botnode/fsm"
)

// ErrUnknownShard means that the bot has no such shard.
var ErrUnknownShard = errors.New("no such shard")

// movePhase is how far a planned move has come.
type movePhase uint8

const (
	announced movePhase = iota // the target connects up to HELLO
	granting                   // the Grant is proposed
	draining                   // the old owner finishes its entries
)

// move is a planned move of one shard.
type move struct {
	to          fsm.NodeRef
	from        fsm.NodeRef
	epoch       uint64 // the epoch after the Grant
	pinRev      uint64 // the bot's PinRev when the move was decided
	why         fsm.Why
	phase       movePhase
	since       Time // when the move began; in the phase draining, when it was granted
	announcedAt Time // when the target was last told of the move

	rescue       bool // the owner doesn't reach Discord
	triedAgainAt Time // when the owner was told to dial once more, or 0
}

// startMove begins a planned move. The move is done when the applied state shows the new owner.
func (l *Leader) startMove(now Time, b *fsm.Bot, sh fsm.Shard, to fsm.NodeRef, why fsm.Why, rescue bool) {
	l.moves[shardID{b.Name, sh.Key}] = &move{
		to: to, from: sh.Owner, epoch: sh.Epoch + 1, why: why, since: now, announcedAt: now, rescue: rescue,
		pinRev: b.PinRev,
	}
	l.out = append(l.out, Announce{Bot: b.Name, Shard: sh.Key, Epoch: sh.Epoch + 1, To: to})
}

// Moving reports whether a planned move of a shard has not been granted yet.
func (l *Leader) Moving(bot string, k fsm.ShardKey) bool {
	m := l.moves[shardID{bot, k}]
	return m != nil && m.phase != draining
}

// Prepared records a target's report that its connection has read HELLO.
func (l *Leader) Prepared(bot string, k fsm.ShardKey, epoch uint64) {
	if m := l.moves[shardID{bot, k}]; m != nil && m.epoch == epoch && m.phase == announced {
		m.phase = granting
	}
}

// planMoves advances a bot's planned moves.
func (l *Leader) planMoves(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	for sh := range b.EachShard() {
		l.undoRefusedMove(now, s, b, sh, live)
		id := shardID{b.Name, sh.Key}
		m := l.moves[id]
		if m == nil {
			continue
		}
		l.planMove(now, s, b, sh, m, live)
	}
}

// forgetRemoved ends the moves of removed bots, which would otherwise count against MaxMoves forever.
func (l *Leader) forgetRemoved(s *fsm.State) {
	for id := range l.moves {
		if s.Removed(id.bot) {
			delete(l.moves, id)
		}
	}
}

// planMove takes one planned move a step further, or ends it.
func (l *Leader) planMove(now Time, s *fsm.State, b *fsm.Bot, sh fsm.Shard, m *move, live map[string]liveNode) {
	id := shardID{b.Name, sh.Key}
	target, alive := live[m.to.ID]
	switch {
	case sh.Epoch >= m.epoch && sh.Owner != m.to:
		delete(l.moves, id) // something else happened to the shard
	case sh.Epoch >= m.epoch && m.phase != draining:
		m.phase = draining
		m.since = now
		l.moveGranted(now, b.Name, m)
	case m.phase == draining:
		if len(sh.OtherRunners()) == 0 {
			delete(l.moves, id)
		}
	case !alive || target.ref != m.to:
		delete(l.moves, id)
	case b.PinnedSince(m.pinRev, &sh, m.to.ID):
		delete(l.moves, id)
	case m.rescue && !l.reportedStranded(b, sh):
		delete(l.moves, id) // the owner has connected after all
	case now >= m.since+l.Timing.Prepare:
		delete(l.moves, id) // the target can't connect: the shard stays where it is
		l.moveTimedOut(now, b.Name, m)
	case m.phase == granting:
		l.grantMove(now, s, b, sh, m)
	case now >= m.announcedAt+l.Timing.Ask:
		m.announcedAt = now
		l.out = append(l.out, Announce{Bot: b.Name, Shard: sh.Key, Epoch: m.epoch, To: m.to})
	}
}

// grantMove proposes the Grant of a planned move whose target has read HELLO, unless the move has to wait for the
// owner.
func (l *Leader) grantMove(now Time, s *fsm.State, b *fsm.Bot, sh fsm.Shard, m *move) {
	if holdsPermit(b, sh) {
		return // the owner is starting a session, whose events a move would lose
	}
	if m.rescue && !l.triedAgain(now, b, sh, m) {
		// The target has reached Discord. If an outage has just ended, the owner's next dial succeeds too, and the
		// owner keeps its shard.
		return
	}
	l.propose(now, s, proposalKey("move", b, sh), &fsm.Grant{
		Bot: b.Name, Shard: sh.Key, Epoch: m.epoch - 1, To: m.to, Why: m.why, From: m.from,
		PinsSeen: s.PinsSeen(m.pinRev),
	})
}

// holdsPermit reports whether a shard's owner holds a permit. If so, it may have begun a session that isn't committed
// yet.
func holdsPermit(b *fsm.Bot, sh fsm.Shard) bool {
	for _, key := range b.PermitKeys() {
		if p, held := b.Permit(key); held && p.Shard == sh.Key && p.Epoch == sh.Epoch {
			return true
		}
	}
	return false
}
