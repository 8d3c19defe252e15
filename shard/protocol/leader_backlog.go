package protocol

import "github.com/botnode/botnode/fsm"

// BacklogBound returns one bot's share of a node's backlog bound, or 0 for no bound. Bots share it evenly, so that
// one bot's slow handlers don't stall another bot.
func BacklogBound(node int64, s *fsm.State) int64 { return node / int64(max(1, s.BotCount())) }

// noTicksAbove is the multiple of the backlog's bound above which schedules and timers add no entries. Events stop
// earlier, at the bound itself, so working schedules keep running for a long time while another handler hangs.
const noTicksAbove = 1.1

// backlogAbove reports whether a bot's backlog exceeds the given fraction of its bound.
func (l *Leader) backlogAbove(s *fsm.State, b *fsm.Bot, part float64) bool {
	bound := BacklogBound(l.MaxBacklog, s)
	return bound > 0 && float64(b.BacklogBytes()) > part*float64(bound)
}
