package fsm

import "slices"

// HandlerError is one handler's failure at an entry.
type HandlerError struct {
	Handler string
	Err     string
	// Limit is the number of attempts after which the handler gives the entry up; 0 for the bot's
	// MaxAttempts.
	Limit uint32
}

// Fail records that an attempt to handle an entry has failed. With Alone, the command records instead that the entry is
// about to run alone, with no other entry beside it, because several processes have died while they ran it.
//
// Guard: the entry is pending, and its runner, attempts and retries match. Effect: the attempts rise by one. Each
// failed handler that has reached its limit leaves a dead letter. The other handlers keep the entry.
type Fail struct {
	Bot      string
	Shard    ShardKey
	Pos      uint64
	Runner   NodeRef
	Attempts uint32 // as the runner knows them, so that a repeat counts once
	Alone    bool
	Failed   []HandlerError
	// Retries is the entry's Retries. A retried dead letter starts again at 0 attempts, so a late
	// repeat would otherwise dead-letter it again.
	Retries uint32
}

func (c *Fail) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Pos)
	x.ref(&c.Runner)
	x.uint(&c.Attempts)
	x.bool(&c.Alone)
	for f := range x.list(&c.Failed, 3) {
		x.string(&f.Handler)
		x.string(&f.Err)
		x.uint(&f.Limit)
	}
	x.uint(&c.Retries)
}

func (c *Fail) apply(s *State) Result {
	b, sh, e, res := s.pendingEntry(c.Bot, c.Shard, c.Pos)
	if e == nil {
		return res
	}
	if e.Runner != c.Runner {
		return Result{Code: Fenced, Epoch: sh.Epoch, Msg: "another node has taken over this event"}
	}
	markedAlready := c.Alone && e.Alone
	if e.Attempts != c.Attempts || e.Retries != c.Retries || markedAlready {
		return Result{Code: Old, Epoch: sh.Epoch}
	}
	next := *e
	if c.Alone {
		next.Alone = true
		b.journal.replace(s, sh, e, &next)
		return sh.ok()
	}
	next.Attempts++
	next.Alone = false
	b.deadLetterExhausted(c.Failed, &next)
	if len(next.Handlers) == 0 {
		b.journal.remove(s, sh, e)
	} else {
		b.journal.replace(s, sh, e, &next)
	}
	return sh.ok()
}

// deadLetterExhausted removes the handlers that are at their limit from next, and makes dead letters for them.
func (b *Bot) deadLetterExhausted(failed []HandlerError, next *Entry) {
	for _, f := range failed {
		limit := f.Limit
		if limit == 0 {
			limit = uint32(max(0, b.Config.MaxAttempts))
		}
		i := slices.Index(next.Handlers, f.Handler)
		if i < 0 || limit == 0 || next.Attempts < limit {
			continue
		}
		left := *next
		left.Handlers = next.Handlers[i : i+1 : i+1]
		b.journal.mergeDeadLetter(&left, f.Err)
		next.Handlers = slices.Concat(next.Handlers[:i], next.Handlers[i+1:])
	}
}
