package bots

// Limited returns how many of the bot's requests wait for a rate limit on this node, and how often
// Discord has answered 429, by the limit's scope.
func (b *Bot) Limited() (waiting int64, by map[string]int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trip == nil {
		return 0, nil
	}
	s := b.trip.Stats()
	by = make(map[string]int64)
	for scope, times := range s.Limited {
		if times > 0 {
			by[string(scope)] = times
		}
	}
	return s.Waiting, by
}
