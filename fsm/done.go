package fsm

import "slices"

// pendingEntry finds an entry that handlers still want.
func (s *State) pendingEntry(bot string, k ShardKey, pos uint64) (*Bot, *Shard, *Entry, Result) {
	b, sh, res := s.shard(bot, k)
	if sh == nil {
		return nil, nil, nil, res
	}
	e, ok := sh.pending.Get(pos)
	if !ok {
		return b, sh, nil, Result{Code: Old, Epoch: sh.Epoch}
	}
	return b, sh, e, Result{}
}

// KVRead is a key that a handler read, and the version that it saw; 0 means
// that the key was absent.
type KVRead struct {
	Key     string
	Version uint64
}

// KVChange is a key's new value, or its deletion.
type KVChange struct {
	Key    string
	Value  []byte
	Delete bool
	// Expires is when the key expires or the timer fires, in Unix milliseconds by the writer's clock; 0 for never. A
	// timer with a negative Expires fires at once. The absolute value is then the time when the timer was set.
	Expires int64
	// Add is a number to add to the decimal number that the key holds, instead of replacing the value. An absent key
	// counts as 0. Add is 0 for a plain write. An addition needs no read, so two additions never conflict.
	Add int64
	// DeletePrefix deletes all keys that begin with Key. It needs RulesRanges.
	DeletePrefix bool
}

// expires returns the Expires to store in the item.
func (ch *KVChange) expires() int64 {
	if _, _, timer := splitTimer(ch.Key); timer && ch.Expires < 0 {
		return -ch.Expires
	}
	return max(0, ch.Expires)
}

// Done acknowledges one handler of one entry, with the handler's writes.
//
// Guard: the entry is pending, still has the handler and the same runner, every version and range
// that was read is current, the conditions of Link hold, and the writes are within limits. Effect: the
// writes are applied and the handler leaves the entry; the entry is removed with its last handler.
type Done struct {
	Bot     string
	Shard   ShardKey
	Pos     uint64
	Handler string
	Runner  NodeRef
	Reads   []KVRead
	Ranges  []KVRange
	Writes  []KVChange
	// Also names further handlers that have finished the entry. That has the effect of a separate Done for each of
	// them. Only a Done without reads and writes may have Also.
	Also []string
	// Link needs RulesChains, unless it is zero.
	Link Link
}

func (c *Done) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Pos)
	x.string(&c.Handler)
	x.ref(&c.Runner)
	for read := range x.list(&c.Reads, 2) {
		x.string(&read.Key)
		x.uint(&read.Version)
	}
	wireChanges(x, &c.Writes)
	for rg := range x.list(&c.Ranges, 3) {
		x.string(&rg.Prefix)
		x.string(&rg.To)
		x.uint(&rg.Sum)
	}
	if !x.hasMore(c.hasOptionalEnd()) {
		return
	}
	x.strings(&c.Also)
	for i := range c.Ranges {
		x.string(&c.Ranges[i].From)
	}
	if x.hasMore(!c.Link.IsZero()) {
		c.Link.wire(x)
	}
	usesStore := len(c.Reads)+len(c.Ranges)+len(c.Writes) > 0 || !c.Link.IsZero()
	alsoWithStore := len(c.Also) > 0 && usesStore
	x.require(c.hasOptionalEnd() && !alsoWithStore,
		"a record that marks several handlers as finished must name at least one handler, "+
			"and must have no key-value reads or writes")
}

// hasOptionalEnd reports whether the command has one of the fields that later rules have added to its encoding.
func (c *Done) hasOptionalEnd() bool { return len(c.Also) > 0 || anyFrom(c.Ranges) || !c.Link.IsZero() }

func (c *Done) apply(s *State) Result {
	if !c.Link.IsZero() && !s.hasRules(RulesChains) {
		return needsRules(RulesChains)
	}
	b, sh, e, res := s.pendingEntry(c.Bot, c.Shard, c.Pos)
	if e == nil {
		return res
	}
	if !slices.ContainsFunc(e.Handlers, c.acknowledges) {
		return Result{Code: Old, Epoch: sh.Epoch}
	}
	if e.Runner != c.Runner {
		return Result{Code: Fenced, Epoch: sh.Epoch, Msg: "another node has taken over this event"}
	}
	if c.Link.Claim != "" {
		b.claimKey(c, c.Link.Claim)
		return Result{Code: Gap, Msg: "the handler waits for its turn to write the key " + c.Link.Claim}
	}
	if !b.predecessorsFinished(&c.Link) {
		b.joinClaims(c)
		return Result{Code: Gap, Version: b.kv.rev, Msg: "an earlier commit on the same key hasn't taken effect"}
	}
	if res := b.kv.allowed(c.Writes); res.Code != OK {
		return res
	}
	if key, ok := b.readsCurrent(c.Reads); !ok {
		return c.lose(b, key)
	}
	if key, ok := b.contentsCurrent(&c.Link); !ok {
		return c.lose(b, key)
	}
	if prefix, ok := b.kv.unchanged(c.Ranges); !ok {
		return Result{Code: Conflict, Msg: "keys with the prefix " + prefix + " have changed since they were listed"}
	}
	b.kv.write(c.Writes)
	b.keepHandlers(s, sh, e, c.remaining(e.Handlers))
	b.applyTimerWrites(s, c.Writes) // after keepHandlers: a timer's own function may set it again
	b.forgetClaims()
	return sh.ok()
}

func (c *Done) run() RunID { return RunID{Shard: c.Shard, Pos: c.Pos, Handler: c.Handler} }

// lose refuses the command because a key has changed.
func (c *Done) lose(b *Bot, key string) Result {
	b.claimKey(c, key)
	return Result{Code: Conflict, Version: b.kv.rev, Msg: "key " + key + " has changed since it was read"}
}

// acknowledges reports whether the command acknowledges a handler.
func (c *Done) acknowledges(handler string) bool {
	return handler == c.Handler || slices.Contains(c.Also, handler)
}

// remaining returns the handlers that the command doesn't acknowledge. Handlers usually finish in the order of the
// list, and then the result is a part of the list, which needs no allocation.
func (c *Done) remaining(handlers []string) []string {
	for len(handlers) > 0 && c.acknowledges(handlers[0]) {
		handlers = handlers[1:]
	}
	if slices.ContainsFunc(handlers, c.acknowledges) {
		return slices.DeleteFunc(slices.Clone(handlers), c.acknowledges)
	}
	return handlers
}

// keepHandlers reduces an entry's handlers to those in left, and removes the entry if none is left.
func (b *Bot) keepHandlers(s *State, sh *Shard, e *Entry, left []string) {
	if len(left) == 0 {
		b.journal.remove(s, sh, e)
		b.releaseAnswers(e.Pos)
		return
	}
	next := *e
	next.Handlers = left
	b.journal.replace(s, sh, e, &next)
}
