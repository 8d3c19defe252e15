package fsm

// RemoveBot removes a bot with all that it has: sessions, caches, store, timers, journal, dead letters, locks, its
// sealed token, and the keys and sessions of its clients. Only the bot's counters stay. They keep a leader that has the
// bot in its settings from creating it again. They also make late commands for the removed bot harmless if an operator
// adds a bot with the same name: see Configure.
//
// Guard: Rev is the revision of the bot's configuration, so a late repeat doesn't remove a newer bot.
type RemoveBot struct {
	Bot string
	Rev uint64
}

func (c *RemoveBot) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
}

func (c *RemoveBot) apply(s *State) Result {
	b := s.bots[c.Bot]
	switch {
	case s.Removed(c.Bot):
		return Result{Code: Old}
	case b == nil:
		return noBot
	case b.ConfigRev != c.Rev:
		return Result{
			Code: Conflict, Version: b.ConfigRev, Msg: "the bot's configuration was modified concurrently; try again",
		}
	}
	for e := range b.PendingEntries() {
		s.changes.Removed = append(s.changes.Removed, e)
	}
	if t, ok := s.botTokens.byBot[c.Bot]; ok {
		s.botTokens.byBot[c.Bot] = BotToken{Rev: t.Rev + 1}
	}
	s.removed[c.Bot] = b.tombstone()
	delete(s.bots, c.Bot)
	return Result{}
}

// tombstone returns a bot without data whose counters go on from b's.
func (b *Bot) tombstone() *Bot {
	e := newBot(b.Name)
	e.ConfigRev = b.ConfigRev + 1 // no Configure of the removed bot has this revision
	e.firstEpoch = b.firstEpoch + 1
	for _, sh := range b.shards {
		e.firstEpoch = max(e.firstEpoch, sh.Epoch+1)
	}
	e.InterestsRev = b.InterestsRev
	e.PinRev = b.PinRev
	e.SuccessionRev = b.SuccessionRev
	e.Sweeps = b.Sweeps
	e.presenceRev = b.presenceRev
	e.fence = b.fence
	e.LastPos = b.LastPos
	e.kv.rev = b.kv.rev
	e.kv.recent = b.kv.recent
	e.Budget = b.Budget // Discord goes on counting the day's session starts
	// OpenMark counts on from the removed bot's, so that a late OpenClient for that bot has no effect.
	e.clients.ended = b.OpenMark() + 1
	e.clients.dropped = b.clients.dropped
	for name, k := range b.clients.keys {
		e.clients.dropped[name] = max(k.At, e.clients.dropped[name])
	}
	e.clients.trimDropped()
	return e
}

// Removed reports whether a bot was removed, and hasn't been added since.
func (s *State) Removed(bot string) bool { return s.removed[bot] != nil }

// RemovedBots returns the names of the bots for which Removed is true, sorted.
func (s *State) RemovedBots() []string { return sortedNames(s.removed) }

// botsAndRemoved returns the bots, and the tombstones of the removed bots. Both have counters.
func (s *State) botsAndRemoved() []*Bot {
	return append(sortedValues(s.bots), sortedValues(s.removed)...)
}

// AddRev returns the Rev of a Configure that creates a bot: 0, unless a bot of that name was removed.
func (s *State) AddRev(bot string) uint64 {
	if b := s.removed[bot]; b != nil {
		return b.ConfigRev
	}
	return 0
}

// FirstEpoch returns the epoch of a shard that the bot doesn't have yet. It is above all epochs of a
// removed bot of the same name, and 0 if there was none.
func (b *Bot) FirstEpoch() uint64 { return b.firstEpoch }

func (b *Bot) newShard(k ShardKey) *Shard {
	return &Shard{Key: k, Epoch: b.firstEpoch, pending: newTree[uint64, *Entry]()}
}

// readded returns the bots that were added under the name of a removed bot, sorted by name.
func (s *State) readded() (out []*Bot) {
	for _, b := range sortedValues(s.bots) {
		if b.firstEpoch > 0 {
			out = append(out, b)
		}
	}
	return out
}

func (s *State) anyRemoval() bool { return len(s.removed) > 0 || len(s.readded()) > 0 }

func (s *State) wireRemovals(x codec) {
	for b := range x.counted(sortedValues(s.removed), 24) {
		if x.isReading() {
			b = newBot("")
		}
		b.wireMetadata(x)
		x.uint(&b.firstEpoch)
		x.uint(&b.SuccessionRev)
		x.uint(&b.clients.ended)
		x.require(s.bots[b.Name] == nil, "bot is listed as both active and removed")
		x.put(s.removed, b.Name, b)
	}
	for b := range x.bots(s, x.counted(s.readded(), 2), "saved shard ownership data refers to an unknown bot") {
		x.uint(&b.firstEpoch)
	}
}
