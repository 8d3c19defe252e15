package protocol

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// TestLanesProperties runs lanes against a journal that changes as the log
// would change it: no run begins that may not, none is forgotten.
func TestLanesProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &laneWorld{l: NewLanes(laneSelf), journal: map[uint64]*fsm.Entry{}, dead: map[uint64]*fsm.Entry{}, runs: map[string]*laneTurn{}, slow: map[string]bool{}, now: 1}
		w.l.SlowAfter = 10
		w.l.Slots = rapid.SampledFrom([]int{1, 3, 100}).Draw(t, "slots")
		w.hasSuspects = rapid.Bool().Draw(t, "has suspects")
		t.Repeat(map[string]func(*rapid.T){
			"add": w.add, "move": w.move, "next": w.next, "pass": w.pass, "write": w.write, "fail": w.fail,
			"cut": w.cut, "postpone": w.postpone, "apply": w.apply, "wait": w.wait, "reset": w.reset, "": w.look,
			"hang": w.hang, "return": w.comeBack, "retry": w.retry,
		})
		w.drain(t)
	})
}

// laneTurn is what the world knows of a handler that an entry names.
type laneTurn struct {
	run   *Run // while it runs
	came  Time
	began Time // first
	at    Time // the newest
	slow  bool // it has failed, was postponed, or has taken long
	acked bool // its acknowledgement is on its way and will be taken
}

type laneWorld struct {
	l       *Lanes
	pos     uint64
	now     Time
	journal map[uint64]*fsm.Entry // what is left, as this node has applied it
	dead    map[uint64]*fsm.Entry // what was given up
	hung    []*Run                // that haven't returned
	runs    map[string]*laneTurn
	slow    map[string]bool // see hangs
	log     []func()        // commands that are proposed and not applied, in order

	hasSuspects bool // entries come with deaths, since moves alone hardly ever add up to enough of them
}

func (w *laneWorld) run(e *fsm.Entry, handler string) *laneTurn {
	key := fmt.Sprint(e.Pos, handler)
	if w.runs[key] == nil {
		w.runs[key] = new(laneTurn)
	}
	return w.runs[key]
}

func (w *laneWorld) add(t *rapid.T) {
	w.pos++
	runner := rapid.SampledFrom([]fsm.NodeRef{laneSelf, laneSelf, laneSelf, laneOther}).Draw(t, "runner")
	handlers := rapid.SampledFrom([][]string{{"a"}, {"b"}, {"a", "b"}}).Draw(t, "handlers")
	e := entryAt(w.pos, discord.Snowflake(rapid.IntRange(1, 3).Draw(t, "lane")), runner, handlers...)
	if w.hasSuspects {
		e.Deaths = rapid.SampledFrom([]uint32{0, 3, 4}).Draw(t, "deaths")
		e.Attempts = e.Deaths
	}
	w.journal[w.pos] = e
	for _, h := range handlers {
		w.run(e, h).came = w.now
	}
	w.l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
}

// entries returns what is left, by position.
func (w *laneWorld) entries() (out []*fsm.Entry) {
	for pos := range w.pos {
		if e := w.journal[pos+1]; e != nil {
			out = append(out, e)
		}
	}
	return out
}

// look notes after each step who hangs.
func (w *laneWorld) look(*rapid.T) {
	for lane := range discord.Snowflake(3) {
		w.hangs(lane+1, "a")
		w.hangs(lane+1, "b")
	}
}

// running returns a run that is under way.
func (w *laneWorld) running(t *rapid.T) *laneTurn {
	var on []*laneTurn
	for pos := range w.pos {
		for _, h := range []string{"a", "b"} {
			if x := w.runs[fmt.Sprint(pos+1, h)]; x != nil && x.run != nil {
				on = append(on, x)
			}
		}
	}
	if len(on) == 0 {
		t.Skip("nothing runs")
	}
	return rapid.SampledFrom(on).Draw(t, "run")
}

// move gives an entry to another node, as after a silence.
func (w *laneWorld) move(t *rapid.T) {
	all := w.entries()
	if len(all) == 0 {
		t.Skip("nothing")
	}
	e, died := rapid.SampledFrom(all).Draw(t, "entry"), rapid.Bool().Draw(t, "died")
	w.change(e, func(next *fsm.Entry) {
		if next.Attempts++; died {
			next.Deaths++
		}
		if e.Alone {
			next.Handlers = nil // it is blamed
		}
		if next.Runner = laneSelf; e.Runner == laneSelf {
			next.Runner = laneOther
		}
	})
	for _, h := range e.Handlers {
		w.run(e, h).acked = false // what is on its way is refused, or is another's
	}
}

func (w *laneWorld) change(e *fsm.Entry, f func(*fsm.Entry)) {
	next := altered(e, f)
	if len(next.Handlers) == 0 {
		delete(w.journal, e.Pos)
		w.l.Apply(fsm.Changes{Removed: []*fsm.Entry{e}})
		return
	}
	w.journal[e.Pos] = next
	w.l.Apply(fsm.Changes{Altered: []*fsm.Entry{next}})
}

func (w *laneWorld) next(t *rapid.T) {
	for _, x := range w.runs {
		x.slow = x.slow || x.run != nil && x.at+w.l.SlowAfter <= w.now
	}
	start, record := w.l.Next(w.now)
	for _, f := range record {
		w.propose(func() {
			if e := w.journal[f.Pos]; e != nil && e.Runner == laneSelf && e.Attempts == f.Attempts && e.Retries == f.Retries && (!f.Alone || !e.Alone) {
				w.change(e, func(next *fsm.Entry) { w.record(next, f) })
			}
		})
	}
	for _, r := range start {
		w.begin(t, r)
	}
	if at, ok := w.l.Deadline(); ok && at <= w.now {
		t.Fatalf("at %d Next is to be called again at %d", w.now, at)
	}
}

// record does what a Fail does to an entry.
func (w *laneWorld) record(next *fsm.Entry, f *fsm.Fail) {
	if next.Alone = f.Alone; f.Alone {
		return
	}
	next.Attempts++
	for _, h := range f.Failed {
		if h.Limit == 1 {
			next.Handlers = slices.DeleteFunc(slices.Clone(next.Handlers), func(name string) bool { return name == h.Handler })
			w.dead[next.Pos] = altered(next, func(e *fsm.Entry) { e.Handlers = []string{h.Handler} })
		}
	}
}

// retry puts back what was given up.
func (w *laneWorld) retry(t *rapid.T) {
	for pos := range w.pos {
		d, e := w.dead[pos+1], w.journal[pos+1]
		if d == nil {
			continue
		}
		delete(w.dead, d.Pos)
		w.run(d, d.Handlers[0]).acked = false
		if e != nil {
			w.change(e, func(next *fsm.Entry) {
				next.Retries++
				next.Handlers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.Handlers, d.Handlers))))
			})
			return
		}
		back := altered(d, func(e *fsm.Entry) {
			e.Attempts, e.Deaths, e.Alone, e.Runner, e.Retries = 0, 0, false, laneSelf, e.Retries+1
		})
		w.journal[d.Pos] = back
		w.l.Apply(fsm.Changes{Added: []*fsm.Entry{back}})
		return
	}
	t.Skip("nothing")
}

func (w *laneWorld) propose(f func()) { w.log = append(w.log, f) }

func (w *laneWorld) begin(t *rapid.T, r *Run) {
	e, x := w.journal[r.Entry.Pos], w.run(r.Entry, r.Handler)
	if e != r.Entry || e.Runner != laneSelf || !slices.Contains(e.Handlers, r.Handler) || x.run != nil || x.acked {
		t.Fatalf("%s of entry %d begins: %+v, %+v", r.Handler, r.Entry.Pos, e, x)
	}
	for _, other := range w.entries() {
		if other.Pos >= e.Pos || other.Lane != e.Lane || other.Runner != laneSelf || w.l.Slots < 100 || w.hangs(e.Lane, r.Handler) {
			continue
		}
		for _, h := range other.Handlers {
			if before := w.run(other, h); !before.acked && !before.slow && before.began+w.l.SlowAfter > w.now && !w.hangs(e.Lane, h) {
				t.Fatalf("%s of entry %d begins at %d while %s of %d of its lane is under way since %d", r.Handler, e.Pos, w.now, h, other.Pos, before.began)
			}
		}
	}
	w.alone(t, e)
	w.inTurn(t, e, r.Handler)
	if x.run, x.at = r, w.now; x.began == 0 {
		x.began = w.now
	}
}

// alone checks that nothing begins beside a suspect, until that has run for long and a mark that is to end has ended.
func (w *laneWorld) alone(t *rapid.T, e *fsm.Entry) {
	for _, x := range w.runs {
		if x.run == nil || w.journal[x.run.Entry.Pos] == nil {
			continue
		}
		other := w.journal[x.run.Entry.Pos]
		if other != e && other.Alone && x.run.MarkedUntil != 0 && !x.run.pending.gone {
			t.Fatalf("entry %d begins while %d is marked", e.Pos, other.Pos)
		}
		if x.at+w.l.SlowAfter > w.now && (e.Alone || x.run.Entry.Alone) {
			t.Fatalf("entry %d begins beside %d: %+v", e.Pos, x.run.Entry.Pos, e)
		}
	}
}

// inTurn checks that a handler's events of a lane begin one after the other, whoever
// else is slow.
func (w *laneWorld) inTurn(t *rapid.T, e *fsm.Entry, handler string) {
	if w.run(e, handler).began > 0 || e.Retries > 0 {
		return // it has stepped aside before
	}
	for _, other := range w.entries() {
		if other.Pos >= e.Pos || other.Lane != e.Lane || other.Runner != laneSelf || other.Attempts+other.Retries > 0 || !slices.Contains(other.Handlers, handler) {
			continue
		}
		if x := w.run(other, handler); !x.acked && !x.slow && (x.began == 0 || x.at+w.l.SlowAfter > w.now) {
			t.Fatalf("%s of entry %d begins at %d before that of %d is over: %+v", handler, e.Pos, w.now, other.Pos, x)
		}
	}
}

// hangs reports whether a run of a handler may ever have stepped aside in a lane:
// those behind it need not wait for others then.
func (w *laneWorld) hangs(lane discord.Snowflake, h string) bool {
	key := fmt.Sprint(lane, h)
	w.slow[key] = w.slow[key] || slices.ContainsFunc(w.entries(), func(e *fsm.Entry) bool {
		x := w.run(e, h)
		return e.Lane == lane && slices.Contains(e.Handlers, h) && (x.slow || e.Runner == laneOther || x.came+w.l.SlowAfter <= w.now)
	})
	return w.slow[key]
}

// valid reports whether the log would take an acknowledgement of a run.
func (w *laneWorld) valid(r *Run) bool {
	e := w.journal[r.Entry.Pos]
	return e != nil && e.Runner == laneSelf && slices.Contains(e.Handlers, r.Handler)
}

// done proposes the acknowledgement of a run.
func (w *laneWorld) done(x *laneTurn, r *Run) {
	if x.acked = w.valid(r); !x.acked {
		return
	}
	w.propose(func() {
		if e := w.journal[r.Entry.Pos]; e != nil && x.acked {
			w.change(e, func(next *fsm.Entry) {
				next.Handlers = slices.DeleteFunc(slices.Clone(e.Handlers), func(h string) bool { return h == r.Handler })
			})
		}
	})
}

func (w *laneWorld) pass(t *rapid.T) {
	x := w.running(t)
	r := x.run
	x.run = nil
	w.done(x, r)
	if left := r.pending.runnerChanged; left {
		x.acked = false // the lanes don't trust it, so it may run again
	}
	w.l.Passed(r)
}

func (w *laneWorld) write(t *rapid.T) {
	x := w.running(t)
	r := x.run
	x.run = nil
	w.done(x, r)
	w.l.Settled(r, !x.acked)
}

func (w *laneWorld) fail(t *rapid.T) {
	x := w.running(t)
	r := x.run
	x.run, x.slow = nil, true
	spent := rapid.Bool().Draw(t, "spent")
	w.failed(r, spent)
}

func (w *laneWorld) failed(r *Run, spent bool) {
	f := fsm.HandlerError{Handler: r.Handler}
	if spent {
		f.Limit = 1
	}
	w.l.Failed(r, f, spent, w.now+5)
}

// hang gives up a run that doesn't return.
func (w *laneWorld) hang(t *rapid.T) {
	x := w.running(t)
	r := x.run
	x.run, x.slow, r.Hangs = nil, true, true
	w.hung = append(w.hung, r)
	w.failed(r, false)
}

func (w *laneWorld) comeBack(t *rapid.T) {
	if len(w.hung) == 0 {
		t.Skip("nothing")
	}
	w.l.Returned(shift(&w.hung))
}

func (w *laneWorld) cut(t *rapid.T) {
	x := w.running(t)
	r := x.run
	x.run = nil
	w.l.Interrupted(r)
}

func (w *laneWorld) postpone(t *rapid.T) {
	x := w.running(t)
	r := x.run
	x.run, x.slow = nil, true
	w.l.Postponed(r, w.now+20)
}

func (w *laneWorld) apply(t *rapid.T) {
	if len(w.log) == 0 {
		t.Skip("nothing")
	}
	f := w.log[0]
	w.log = w.log[1:]
	f()
}

func (w *laneWorld) wait(t *rapid.T) { w.now += Time(rapid.IntRange(1, 12).Draw(t, "time")) }

// reset has the lanes built anew from the same journal, as after a snapshot.
func (w *laneWorld) reset(*rapid.T) { w.l.Reset(0, w.entries()) }

// drain lets everything end: nothing may be left that this node could run.
func (w *laneWorld) drain(t *rapid.T) {
	for len(w.hung) > 0 {
		w.comeBack(t)
	}
	for range 20 * (len(w.journal) + 4) {
		for _, key := range slices.Sorted(maps.Keys(w.runs)) { // in order, so that a seed can be run again
			if x := w.runs[key]; x.run != nil {
				r := x.run
				x.run = nil
				w.done(x, r)
				if r.pending.runnerChanged {
					x.acked = false
				}
				w.l.Passed(r)
			}
		}
		for len(w.log) > 0 {
			w.apply(t)
		}
		for _, e := range w.entries() {
			if e.Runner == laneOther { // the other node gets its work done
				w.change(e, func(next *fsm.Entry) { next.Handlers = nil })
			}
		}
		if at, ok := w.l.Deadline(); ok { // nothing but that wakes the loop
			w.now = max(w.now, at)
		}
		w.look(t)
		w.next(t)
	}
	if left, running := w.l.Len(); left > 0 || running > 0 {
		t.Fatalf("%d entries are left, %d running: %+v", left, running, w.entries()[0])
	}
	w.l.Next(w.now + time.Hour)
	if l := w.l; len(l.lanes)+len(l.queue)+len(l.laneless)+len(l.ready)+len(l.fullPools)+len(l.delayed)+len(l.watched)+len(l.failQueue)+len(l.suspects)+l.crashCandidates > 0 {
		t.Errorf("something is kept: %+v", l)
	}
	for k, p := range w.l.pools {
		if p.used != 0 || len(p.queue) > 0 {
			t.Errorf("of %v %d slots are taken, and %d runs wait", k, p.used, len(p.queue))
		}
	}
}
