package protocol

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
)

// planSessions rolls out a change of intents. Discord accepts intents only in IDENTIFY, so every session that began
// with other intents gets a successor: a second session, which takes over from it. That happens one shard at a time, so
// if Discord rejects the new intents, only one shard has asked for them.
func (l *Leader) planSessions(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	// Nothing is rolled out while the bot is getting more shards (b.Next), or while its backlog of events is large.
	if b.Next != 0 || l.backlogAbove(s, b, resumeBelow) {
		return // the next session would have to wait
	}
	var next fsm.Shard // the first shard that needs a new session; its SID, the session's id, is "" if none does
	for sh := range b.EachShard() {
		if sh.Parked {
			continue // an operator has disconnected the shard, and its session may be in use elsewhere
		}
		awaitsSession := sh.SID == "" && !sh.Owner.None()
		// Planned means that the shard's session was ended on purpose.
		if sh.Planned || sh.IsRenewing() || awaitsSession {
			return // let this shard finish first
		}
		outdated := sh.SID != "" && sh.Intents != b.Config.Intents
		if !outdated || next.SID != "" {
			continue
		}
		// Choose only a shard that isn't moving to another node, and whose owner is alive.
		if !l.Moving(b.Name, sh.Key) && live[sh.Owner.ID].ref == sh.Owner {
			next = sh
		}
	}
	if next.SID != "" {
		l.propose(now, s, fmt.Sprintf("succession %s %d", b.Name, b.SuccessionRev), &fsm.Succession{
			Bot: b.Name, Rev: b.SuccessionRev, Total: b.Layout, Shards: []uint32{next.Key.Index}, On: true,
		})
	}
}
