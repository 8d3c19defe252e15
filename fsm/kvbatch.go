package fsm

// KVBatch writes many keys from outside of a handler, all or none. The store remembers a limited number of requests in
// order to recognize repeats, and a batch counts as one request. A KVWrite for each key would push out the requests of
// other writers, whose repeats would then be applied twice.
//
// Guard: ID is the request's random number, and not 0. A repeat with the same ID gets the same answer as the first
// request.
type KVBatch struct {
	Bot     string
	ID      uint64
	Changes []KVChange
}

func (c *KVBatch) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.ID)
	wireChanges(x, &c.Changes)
}

func (c *KVBatch) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if res, settled := b.kv.admit(c.ID, c.Changes); settled {
		return res
	}
	b.kv.write(c.Changes)
	b.applyTimerWrites(s, c.Changes)
	req := kvRequest{id: c.ID, version: b.kv.rev}
	b.kv.remember(req)
	return req.result()
}
