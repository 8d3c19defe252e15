package fsm

// Budget records Discord's session start limit as the leader read it.
type Budget struct {
	Bot    string
	Budget IdentifyBudget
}

func (c *Budget) wire(x codec) {
	x.string(&c.Bot)
	c.Budget.wire(x)
}

func (b *IdentifyBudget) wire(x codec) {
	x.int(&b.Remaining)
	x.int(&b.Limit)
	x.int(&b.MaxConcurrency)
}

func (c *Budget) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	b.Budget = c.Budget
	b.Budget.MaxConcurrency = max(1, b.Budget.MaxConcurrency)
	return Result{}
}

// Permit allows the owner of a shard to send one IDENTIFY under a concurrency key. Discord limits the rate of IDENTIFY
// for each such key, so only one shard at a time may hold it.
//
// Guard: the epoch is in force, the shard has no session or is to get a second one, the key is free, and more
// identifies remain than the reserve.
type Permit struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	Key   uint32
	Ask   uint64
}

func (c *Permit) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.uint(&c.Key)
	x.uint(&c.Ask)
}

func (c *Permit) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) {
		return sh.fenced()
	}
	holder := PermitHolder{Shard: c.Shard, Epoch: c.Epoch, Ask: c.Ask}
	last := b.permits[c.Key]
	switch {
	case last.Held && last.PermitHolder == holder:
		return sh.ok() // a repeat
	case last.PermitHolder == holder:
		return Result{Code: Old, Epoch: sh.Epoch} // a repeat of a permit that was used and released
	case last.Held:
		return refused("the shard can't log in (IDENTIFY) yet: it must wait its turn under Discord's login rate limit")
	case sh.SID != "" && b.Successor(sh.Key) == ShardKey{}:
		return refused("the shard already has a session")
	case b.Budget.Remaining <= b.Config.IdentifyReserve:
		return refused("no session starts (logins) left today: " +
			"Discord's daily limit is used up, except for any reserved by the identify_reserve setting")
	}
	b.permits[c.Key] = permit{PermitHolder: holder, Held: true}
	b.Budget.Remaining--
	return sh.ok()
}

// ReleasePermit gives an identify key back.
//
// Guard: the key is held by (Shard, Epoch, Ask).
type ReleasePermit struct {
	Bot   string
	Shard ShardKey
	Epoch uint64
	Key   uint32
	Ask   uint64
}

func (c *ReleasePermit) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Epoch)
	x.uint(&c.Key)
	x.uint(&c.Ask)
}

func (c *ReleasePermit) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	p := permit{PermitHolder: PermitHolder{Shard: c.Shard, Epoch: c.Epoch, Ask: c.Ask}, Held: true}
	if b.permits[c.Key] != p {
		return Result{Code: Old}
	}
	p.Held = false
	b.permits[c.Key] = p
	return Result{}
}

// ForgetPermit drops the record of a permit whose IDENTIFY is too old to delay the next one. A leader whose process has
// only just started can't tell how old a permit is, but needn't wait for a key that has none.
//
// Guard: the key's newest permit is that of (Shard, Epoch, Ask), and has been given back.
type ForgetPermit struct{ ReleasePermit }

func (c *ForgetPermit) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	released := permit{PermitHolder: PermitHolder{Shard: c.Shard, Epoch: c.Epoch, Ask: c.Ask}}
	if last, isKnown := b.permits[c.Key]; !isKnown || last != released {
		return Result{Code: Old}
	}
	delete(b.permits, c.Key)
	b.HasForgottenPermit = true
	return Result{}
}
