package fsm

// Sweep does the next step of stepwise work: caching or removing a very large guild, removing the
// keys of a deleted prefix, erasing, or applying changed cache policies.
//
// Guard: Step is the number of sweeps that the bot has had, and work is left. Effect: up to Most
// objects are processed, of the first queued guild if there is one, else of the first deleted
// prefix, else of the first scan. Otherwise those that the policies reject are dropped.
type Sweep struct {
	Bot  string
	Step uint64
	Most uint32
}

// maxSweep bounds the objects that one Sweep looks at, and so the time that
// applying it takes.
const maxSweep = 10_000

// Kind implements Command.
func (*Sweep) Kind() Kind { return KindSweep }

func (c *Sweep) encode(w *writer) { w.string(c.Bot); w.uint(c.Step); w.uint(uint64(c.Most)) }
func (c *Sweep) decode(r *reader) { c.Bot, c.Step, c.Most = r.string(), r.uint(), r.uint32() }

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
