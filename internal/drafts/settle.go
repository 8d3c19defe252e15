package drafts

import (
	"context"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// remakes bounds how often a turn's updates are recomputed before its handler runs again.
const remakes = 100

// settle waits until the turns that must commit before t have done so, and returns what t commits. It returns false
// if the handler has to run again.
func (t *Turn) settle(ctx context.Context) (shard.Outcome, bool) {
	stop := t.waiting(ctx)
	defer stop()
	for remade := 0; ; {
		changed := t.d.changed()
		out, first, ok := t.seal()
		switch {
		case ok:
			return out, true
		case first != nil:
			if err := t.d.await(ctx, first, changed); err != nil {
				t.leave()
				return shard.Outcome{Err: err}, true
			}
		case remade == remakes || !t.remake():
			stop() // rerun has a timer of its own
			return t.rerun(ctx)
		default:
			remade++
		}
	}
}

// rerun is the Settle function of a turn whose handler has to run again.
func (t *Turn) rerun(ctx context.Context) (shard.Outcome, bool) {
	defer t.waiting(ctx)()
	t.leave()
	if err := t.d.lost(ctx, t); err != nil {
		return shard.Outcome{Err: err}, true
	}
	return shard.Outcome{}, false
}

// seal returns the outcome to commit, or a turn that has to commit first. It returns neither if the turn's reads are
// stale.
func (t *Turn) seal() (out shard.Outcome, first *Turn, ok bool) {
	d := t.d
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tidy()
	for key := range t.lines {
		d.sync(key)
	}
	if !t.placed && !d.place(t) {
		return out, nil, false
	}
	if first = d.before(t); first != nil {
		return out, first, false
	}
	out = shard.Outcome{Again: t.again, End: t.end}
	from := len(t.ranges) > 0 && d.rules() >= fsm.RulesRanges
	d.state(func(b *fsm.Bot) {
		out.Ranges, ok = t.sums(b, from), d.unchanged(b, t, func(string) bool { return false })
		for _, key := range t.keys() {
			was, depends := t.saw(key)
			if !depends {
				continue
			}
			it, version := itemOf(b, key)
			ok = ok && d.same(was, it)
			out.Reads = append(out.Reads, fsm.KVRead{Key: key, Version: version})
		}
	})
	if !ok {
		d.drop(t)
		return shard.Outcome{}, nil, false
	}
	for _, prefix := range t.cleared {
		out.Writes = append(out.Writes, fsm.KVChange{Key: prefix, DeletePrefix: true})
	}
	for _, key := range t.order {
		out.Writes = append(out.Writes, t.writes[key])
	}
	t.sealed = true
	return out, nil, true
}

// again rebuilds the outcome after a conflict at the commit.
func (t *Turn) again() (shard.Outcome, bool) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if !t.holds() {
		return shard.Outcome{Settle: t.rerun, End: t.end}, true
	}
	return t.outcome(), true
}

// remake recomputes the writes from the current values, by rerunning the functions of the handler's updates. It
// returns false if the handler's own reads are stale, so that the handler has to run again.
func (t *Turn) remake() (ok bool) {
	defer func() {
		if recover() != nil {
			ok = false // the handler's rerun will panic again, where the dispatcher reports it
		}
	}()
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.d.drop(t)
	if !t.holds() || len(t.seen) > 0 && len(t.ranges) > 0 {
		return false
	}
	if len(t.seen) == 0 {
		return true // no updates to recompute, and the reads are valid again
	}
	t.view = view{}
	for _, op := range t.log {
		if err := t.play(op); err != nil {
			return false
		}
	}
	return true
}
