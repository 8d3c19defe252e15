package fsm

import "slices"

// SetHeartbeat changes the URL that is called while a bot is up. An empty URL ends the calls.
//
// Guard: Rev is Heartbeat.Rev. So a late repeat doesn't undo a later change.
type SetHeartbeat struct{ SetAlertWebhook }

func (c *SetHeartbeat) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	return b.Heartbeat.change("heartbeat_url", c.Rev, c.URL)
}

func (s *State) anyHeartbeat() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return b.Heartbeat.Rev > 0 })
}

func (s *State) wireHeartbeats(x codec) {
	for _, b := range sortedValues(s.bots) {
		b.Heartbeat.wire(x)
	}
}
