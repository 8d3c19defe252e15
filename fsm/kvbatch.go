package fsm

// KVBatch writes many keys from outside of a handler, all or none. It takes one slot among the remembered requests:
// as many KVWrites would push out those of other writers, whose repeats would then be applied twice.
//
// Guard: ID is the request's random number, not 0: a repeat gets the same answer as the first.
type KVBatch struct {
	Bot     string
	ID      uint64
	Changes []KVChange
}

// Kind implements Command.
func (*KVBatch) Kind() Kind { return KindKVBatch }

func (c *KVBatch) encode(w *writer) {
	w.string(c.Bot)
	w.uint(c.ID)
	encodeChanges(w, c.Changes)
}

func (c *KVBatch) decode(r *reader) { c.Bot, c.ID, c.Changes = r.string(), r.uint(), decodeChanges(r) }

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
