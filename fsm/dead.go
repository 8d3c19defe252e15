package fsm

import (
	"slices"
	"strings"
)

// Dead drops a dead letter or, with Retry, puts it back into the journal at its old position. A
// letter from an earlier layout goes to the bot's first connected shard.
//
// Guard: the letter is there. A repeat finds nothing left to do.
type Dead struct {
	Bot   string
	Pos   uint64
	Retry bool
}

// Kind implements Command.
func (*Dead) Kind() Kind { return KindDead }

func (c *Dead) encode(w *writer) { w.string(c.Bot); w.uint(c.Pos); w.bool(c.Retry) }
func (c *Dead) decode(r *reader) { c.Bot = r.string(); c.Pos = r.uint(); c.Retry = r.bool() }

// wants reports whether an entry is still pending at the shard. A retried letter's handlers then join it.
func (sh *Shard) wants(pos uint64) bool {
	if sh == nil {
		return false
	}
	_, pending := sh.pending.Get(pos)
	return pending
}

func (c *Dead) apply(s *State) Result {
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
		return refused("a worker's dead letter can't be retried, since its library's cache has moved on; drop it")
	}
	if c.Retry {
		sh := b.shards[d.Entry.Shard]
		if s.since(rulesOtherShards) && d.Entry.Shard.Layout != b.Layout && !sh.wants(d.Entry.Pos) {
			if sh = b.firstShard(); sh == nil {
				return noneConnected
			}
		}
		if sh == nil {
			return noShard
		}
		e := *d.Entry
		e.Shard = sh.Key
		e.Attempts, e.Deaths, e.Alone, e.Runner, e.Why = 0, 0, false, sh.Owner, sh.Why
		e.Retries++ // so that a late Fail from before the retry has no effect
		if p, ok := sh.pending.Get(e.Pos); ok {
			// Other handlers want the entry still, and may be running.
			e = *p
			e.Handlers = union(p.Handlers, d.Entry.Handlers)
			e.Retries++
			j.replace(s, sh, p, &e)
		} else {
			j.enlist(sh, &e)
			s.changes.readd(&e)
		}
	}
	j.exhume(d)
	b.releaseAnswers(c.Pos)
	return Result{}
}

func isConsumerHandler(name string) bool { return strings.HasPrefix(name, ConsumerHandler) }
