package protocol

import "github.com/botnode/botnode/fsm"

// BacklogBound returns one bot's share of a node's backlog bound, or 0 for no bound. Bots share it evenly, so that
// one bot's slow handlers don't stall another bot.
func BacklogBound(node int64, s *fsm.State) int64 { return node / int64(max(1, s.BotCount())) }

// noTicksAbove is the multiple of the backlog's bound above which schedules and timers add no entries. Events from
// Discord stop earlier, at the bound itself. So if a handler hangs and its events fill the backlog, the schedules still
// have room, and keep running for a long time.
const noTicksAbove = 1.1

// backlogAbove reports whether a bot's backlog exceeds the given fraction of its bound.
func (l *Leader) backlogAbove(s *fsm.State, b *fsm.Bot, part float64) bool {
	bound := BacklogBound(l.MaxBacklog, s)
	return bound > 0 && float64(b.BacklogBytes()) > part*float64(bound)
}
