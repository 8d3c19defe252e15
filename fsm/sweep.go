package fsm

// Sweep does the next step of work that is too large for one command: caching or removing a very large guild, removing
// the keys of a deleted prefix, erasing, or applying changed cache policies.
//
// Guard: Step is the number of sweeps that the bot has had, and work is left. Effect: the command processes as many
// objects as Most allows. It takes the first kind of work, in the order above, of which any is left.
type Sweep struct {
	Bot  string
	Step uint64
	Most uint32
}

// maxSweep bounds the objects that one Sweep looks at, and so the time that
// applying it takes.
const maxSweep = 10_000

func (c *Sweep) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Step)
	x.uint(&c.Most)
}

func (c *Sweep) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if c.Step != b.Sweeps || !b.Sweeping() {
		return Result{Code: Old, Version: b.Sweeps}
	}
	b.Sweeps++
	switch most := int(min(c.Most, maxSweep)); {
	case len(b.arrivals.queue) > 0:
		b.stepArrival(s, most)
	case len(b.kv.deletions) > 0:
		b.kv.sweep(0, most)
	case len(b.scans) > 0:
		b.stepScan(s, most)
	default:
		b.cache.Sweep(most)
	}
	return Result{Version: b.Sweeps}
}
