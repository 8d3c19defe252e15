package fsm

import "slices"

// Discord doesn't promise that a session can be resumed from another address. So a session that has changed nodes
// remembers where it has last worked, until its new owner commits an event. RESUMED is such an event.

// RefusedMoves describes the planned moves of a bot's shards that ReturnShard has undone.
type RefusedMoves struct {
	Count uint64
	// At is the node to which Discord has last refused a session. It is "" again once a session has survived a change
	// of nodes. Until then shards move only if they must, or if an operator says so.
	At string
}

// AwaitsResume reports whether the shard's session has come from another node, and hasn't been resumed since.
func (sh *Shard) AwaitsResume() bool { return sh.SID != "" && sh.WorkedAt != "" }

// noteNewOwner is called after a Grant. from is the previous owner.
func (sh *Shard) noteNewOwner(s *State, from NodeRef) {
	if !s.hasRules(rulesRefusedResume) || sh.SID == "" {
		return
	}
	if sh.WorkedAt == "" {
		sh.WorkedAt = from.ID
	}
	if sh.WorkedAt == sh.Owner.ID {
		sh.WorkedAt = ""
	}
}

// noteResumed is called when a shard's owner commits events.
func (b *Bot) noteResumed(sh *Shard) {
	if sh.AwaitsResume() {
		sh.WorkedAt = ""
		b.RefusedMoves.At = ""
	}
}

// ReturnShard undoes a planned move, because Discord refuses the new owner's RESUME.
//
// Guard: the epoch is in force, the session has last worked on the node To, and To is up. Effect: that of a Grant. The
// bot's shards that were yet to move to the refused node lose their pins.
type ReturnShard struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	To    NodeRef
}

func (c *ReturnShard) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.ref(&c.To)
}

func (c *ReturnShard) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) || !sh.AwaitsResume() || sh.WorkedAt != c.To.ID {
		return sh.fenced()
	}
	back := Grant{Bot: c.Bot, Shard: c.Shard, Epoch: c.Epoch, To: c.To, Why: WhyHandoff, From: sh.Owner}
	if res := back.apply(s); res.Code != OK {
		return res
	}
	s.changes.touch(c.Bot, c.Shard)
	b.RefusedMoves.Count++
	b.RefusedMoves.At = back.From.ID
	for _, other := range b.shards {
		if other.Pin == back.From.ID && other.Owner != back.From {
			other.Pin = ""
			other.PinWhy = WhyNormal
		}
	}
	return sh.ok()
}

func (s *State) anyResumeFacts() bool {
	hasMoved := func(sh *Shard) bool { return sh.WorkedAt != "" }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return b.RefusedMoves.Count > 0 || slices.ContainsFunc(b.sortedShards(), hasMoved)
	})
}

func (s *State) wireResumeFacts(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.uint(&b.RefusedMoves.Count)
		x.string(&b.RefusedMoves.At)
		for _, sh := range b.sortedShards() {
			x.string(&sh.WorkedAt)
		}
	}
}
