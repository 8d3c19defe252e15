package fsm

// Pin binds shards to a node, or removes their pins. The leader moves a pinned shard to its node and leaves it there:
// neither load balancing nor fail-back moves it. A pin ends when the node's process ends, when the node is drained or
// removed, and when the shard has to be granted elsewhere. A pin with WhyTakeover holds for the worker too.
//
// Guard: Rev equals Bot.PinRev, or else a late repeat would bring an older pin back. The shards are of the layout in
// force, and To is up and not draining. A repeat that carries what is already in force is answered OK.
type Pin struct {
	Bot    string
	Rev    uint64
	To     string   // node id; "" takes the pins away
	Why    Why      // reason to record for the resulting move
	Layout uint32   // the shards' layout
	Shards []uint32 // their indexes
}

func (c *Pin) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.string(&c.To)
	x.byte(&c.Why)
	x.uint(&c.Layout)
	x.uints(&c.Shards)
}

func (c *Pin) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if c.Layout != b.Layout {
		return refused("the given shard count doesn't match the bot's current shard count")
	}
	shards := make([]*Shard, 0, len(c.Shards))
	same := true
	for _, index := range c.Shards {
		sh := b.shards[ShardKey{Layout: c.Layout, Index: index}]
		if sh == nil {
			return noShard
		}
		shards = append(shards, sh)
		sameWhy := c.To == "" || sh.PinWhy == c.Why
		same = same && sh.Pin == c.To && sameWhy
	}
	if c.Rev != b.PinRev {
		if c.Rev+1 == b.PinRev && same {
			return Result{Version: b.PinRev} // a repeat
		}
		return Result{Code: Conflict, Version: b.PinRev, Msg: "another request pinned " +
			"or unpinned the shards at the same time"}
	}
	why := c.Why
	if c.To == "" {
		why = WhyNormal
	} else if n := s.nodes[c.To]; n == nil || !n.Up || n.Draining {
		return refused("can't pin a shard to a node that is down or draining")
	}
	for _, sh := range shards {
		sh.Pin = c.To
		sh.PinWhy = why
	}
	b.PinRev++
	if c.Why == WhyTakeover {
		b.pinWorker(s, c.To)
	}
	return Result{Version: b.PinRev}
}

// PinsSeen returns the value of Grant.PinsSeen for a move that was decided when Bot.PinRev was rev. It returns 0 while
// some node may not know that field.
func (s *State) PinsSeen(rev uint64) uint64 {
	if !s.hasRules(rulesNewerPin) {
		return 0
	}
	return rev + 1
}

// PinnedSince reports whether the pins have changed since rev, and the shard is now pinned to another node than the
// given one.
func (b *Bot) PinnedSince(rev uint64, sh *Shard, node string) bool {
	return b.PinRev != rev && sh.Pin != "" && sh.Pin != node
}

// unpin removes the pins to a node.
func (s *State) unpin(id string) {
	for _, b := range s.bots {
		for _, sh := range b.shards {
			if sh.Pin == id {
				sh.Pin = ""
				sh.PinWhy = WhyNormal
			}
		}
	}
}
