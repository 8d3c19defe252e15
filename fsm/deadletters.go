package fsm

import (
	"slices"
	"strings"
)

// ResolveDeadLetter drops a dead letter, which is an event that its handlers have given up. With Retry, the command
// instead puts the event back into the journal at its old position. A letter from the time of an earlier shard count
// goes to the bot's first connected shard.
//
// Guard: the dead letter exists. A repeat finds nothing left to do.
type ResolveDeadLetter struct {
	Bot   string
	Pos   uint64
	Retry bool
}

func (c *ResolveDeadLetter) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Pos)
	x.bool(&c.Retry)
}

// isPending reports whether the entry at a position is still pending at the shard. If so, the handlers of a retried
// dead letter are added to that entry.
func (sh *Shard) isPending(pos uint64) bool {
	if sh == nil {
		return false
	}
	_, pending := sh.pending.Get(pos)
	return pending
}

func (c *ResolveDeadLetter) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	j := &b.journal
	d, ok := j.dead.Get(c.Pos)
	if !ok {
		return Result{Code: Old}
	}
	if c.Retry && slices.ContainsFunc(d.Entry.Handlers, isConsumerHandler) {
		return refused("can't retry a worker's dead letter (failed event), " +
			"because the worker would receive it out of order; drop it instead")
	}
	if c.Retry {
		sh := b.shards[d.Entry.Shard]
		if s.hasRules(rulesOtherShards) && d.Entry.Shard.Layout != b.Layout && !sh.isPending(d.Entry.Pos) {
			sh = b.firstShard()
			if sh == nil {
				return noneConnected
			}
		}
		if sh == nil {
			return noShard
		}
		e := *d.Entry
		e.Shard = sh.Key
		e.Attempts = 0
		e.Deaths = 0
		e.Alone = false
		e.GivenUp = false
		e.Runner = sh.Owner
		e.Why = sh.Why
		e.Retries++ // so that a late Fail from before the retry has no effect
		if p, ok := sh.pending.Get(e.Pos); ok {
			// Other handlers still want the entry, and may be running.
			e = *p
			e.Handlers = union(p.Handlers, d.Entry.Handlers)
			e.Retries++
			j.replace(s, sh, p, &e)
		} else {
			j.addPending(sh, &e)
			s.changes.readd(&e)
		}
	}
	j.removeDeadLetter(d)
	b.releaseAnswers(c.Pos)
	return Result{}
}

func isConsumerHandler(name string) bool { return strings.HasPrefix(name, ConsumerHandler) }
