package fsm

// Reidentify ends a session on purpose, so that the shard begins one with the
// intents that are configured now.
//
// Guard: the epoch is in force, the session is the shard's and began with other intents, no other
// shard of the bot is waiting for a planned session, and more identifies remain than the reserve.
// Effect: the shard has no session, so its owner identifies. The next READY records a gap of kind
// "planned".
type Reidentify struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	SID   string
}

func (c *Reidentify) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.string(&c.SID)
}

func (c *Reidentify) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if sh.Epoch != c.Epoch {
		return sh.fenced()
	}
	if sh.Parked {
		return refused("the shard is disconnected")
	}
	if c.SID == "" || sh.SID != c.SID || sh.Intents == b.Config.Intents {
		return Result{Code: Old, Epoch: sh.Epoch}
	}
	for _, other := range b.shards {
		if other.Planned && other.Key.Layout == b.Layout {
			return refused("another shard is still restarting its session")
		}
	}
	if b.Budget.Remaining <= b.Config.IdentifyReserve {
		return refused("no session starts (logins) left today: " +
			"Discord's daily limit is used up, except for any reserved by the identify_reserve setting")
	}
	sh.SID = ""
	sh.URL = ""
	sh.Planned = true
	return sh.ok()
}
