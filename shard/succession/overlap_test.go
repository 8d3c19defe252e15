package succession

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

const span = 100 * time.Millisecond

// world is a number of guilds in which things happen, and two sessions that are told of them.
type world struct {
	t       *rapid.T
	o       *Overlap
	now     Time
	guilds  int
	old     stream
	new     stream
	applied []map[int]int // how often each happening of a guild took effect
	order   [][]int       // the guild's happenings as they took effect
	pending []told        // read from the old session, not committed
}

// told is an event on its way to a session, or in it.
type told struct {
	at    Time
	guild int
	what  int // the happening's number in its guild, 0 for the guild itself
	print uint64
	s     int64
}

// stream is a session: each guild's events come in order, the guilds' among each other as they like.
type stream struct {
	way  []told
	last []Time // by guild, when its newest event comes
	s    int64
}

func (x *stream) send(e told, late Time) {
	e.at = max(e.at+late, x.last[e.guild])
	x.last[e.guild] = e.at
	x.way = append(x.way, e)
}

// read returns what has come by now, numbered.
func (x *stream) read(now Time) (out []told) {
	slices.SortStableFunc(x.way, func(a, b told) int { return int(a.at - b.at) })
	for len(x.way) > 0 && x.way[0].at <= now {
		x.s++
		x.way[0].s = x.s
		out = append(out, x.way[0])
		x.way = x.way[1:]
	}
	return out
}

func newWorld(t *rapid.T) *world {
	w := &world{t: t, now: time.Hour, guilds: rapid.IntRange(1, 3).Draw(t, "guilds")}
	w.old.last, w.new.last = make([]Time, w.guilds), make([]Time, w.guilds)
	for range w.guilds {
		w.applied, w.order = append(w.applied, map[int]int{}), append(w.order, nil)
	}
	return w
}

func (w *world) effect(e told) {
	w.applied[e.guild][e.what]++
	w.order[e.guild] = append(w.order[e.guild], int(e.print)) // equal events are alike
}

// commit applies what was read of the old session, but for the newest so many.
func (w *world) commit(but int) {
	for len(w.pending) > but {
		e := w.pending[0]
		w.pending = w.pending[1:]
		w.effect(e)
		if w.o != nil {
			w.o.Committed(e.s)
		}
	}
}

// TestOverlap has things happen in guilds, often the same ones in a row, and lets the new
// session take over in the middle. Each guild's happenings take effect once, in its order.
func TestOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		kinds := rapid.SampledFrom([]int{1, 2, 5, 1000}).Draw(t, "kinds")
		lateOld, lateNew := late(t, "old"), late(t, "new")
		happened := make([][]int, w.guilds)
		began, over := w.now+Time(rapid.IntRange(0, 200).Draw(t, "began"))*time.Millisecond, Time(0)
		var (
			cut  Cut
			kept []told // of the new session, that count once it has taken over
		)
		for step := 0; step < 3000 && (over == 0 || w.now < over+4*span); step++ {
			w.now += Time(rapid.IntRange(1, 15).Draw(t, "wait")) * time.Millisecond
			pause := step/100%2 == 1 // or a row of equal events would never end
			if g := rapid.IntRange(0, w.guilds-1).Draw(t, "guild"); !pause && (over == 0 || w.now < over+span) {
				kind := rapid.IntRange(1, kinds).Draw(t, "kind")
				happened[g] = append(happened[g], g*10_000+kind)
				e := told{at: w.now, guild: g, what: len(happened[g]), print: uint64(g*10_000 + kind)}
				w.old.send(e, lateOld())
				if w.o != nil {
					w.new.send(e, lateNew())
				}
			}
			if w.o == nil && w.now >= began {
				w.o = New(w.now, span, 0)
			}
			for _, e := range w.old.read(w.now) {
				if over > 0 {
					continue
				}
				w.pending = append(w.pending, e)
				if w.o != nil {
					w.o.Old(w.now, e.s, e.print)
				}
			}
			if over == 0 {
				w.commit(rapid.IntRange(0, 3).Draw(t, "uncommitted"))
			}
			for _, e := range w.new.read(w.now) {
				if over > 0 {
					w.take(e, cut)
					continue
				}
				kept = append(kept, e)
				w.o.New(w.now, e.s, e.print)
			}
			if w.o != nil {
				w.o.CaughtUp(w.now)
			}
			if over > 0 || w.o == nil {
				continue
			}
			from := w.o.Settled()
			kept = slices.DeleteFunc(kept, func(e told) bool { return e.s <= from })
			if w.o.Ready(w.now) && rapid.IntRange(0, 5).Draw(t, "go") == 0 {
				over, cut = w.now, w.o.Cut(w.now)
				if cut.From < from {
					t.Fatalf("it takes over from %d, and what is up to %d is gone", cut.From, from)
				}
				for _, e := range kept {
					w.take(e, cut)
				}
			}
		}
		if over == 0 {
			t.Fatal("the new session never takes over")
		}
		for g := range happened {
			// What was read before the comparison and not committed is applied by the old session alone.
			if !slices.Equal(w.order[g], happened[g]) {
				t.Fatalf("guild %d:\nhappened %v\napplied  %v", g, happened[g], w.order[g])
			}
		}
	})
}

// take gives an event of the new session its effect once that has taken over.
func (w *world) take(e told, cut Cut) {
	switch {
	case e.s <= cut.From:
	case cut.Owed[e.print] > 0:
		cut.Owed[e.print]--
	default:
		w.effect(e)
	}
}

// late draws by how much a session is behind: always the same, or each time another. What has
// come is read up to 15 ms later, and all of it is less than a span.
func late(t *rapid.T, name string) func() Time {
	steady := Time(rapid.IntRange(0, 80).Draw(t, name)) * time.Millisecond
	if rapid.Bool().Draw(t, name+" is steady") {
		return func() Time { return steady }
	}
	return func() Time {
		return Time(rapid.IntRange(0, int(steady/time.Millisecond)).Draw(t, name+" is late")) * time.Millisecond
	}
}

// TestOverlapWaitsForCommits: what the old session brought and isn't committed is not applied,
// however long ago that was.
func TestOverlapWaitsForCommits(t *testing.T) {
	o := New(0, span, 0)
	o.CaughtUp(2 * span)
	o.Old(2*span, 1, 7)
	o.New(2*span, 1, 7)
	o.CaughtUp(9 * span)
	if o.Settled() != 0 || o.Ready(9*span) {
		t.Error("an event that isn't committed counts as applied")
	}
	o.Committed(1)
	o.CaughtUp(11 * span)
	if o.Settled() != 1 || !o.Ready(11*span) {
		t.Error("one that is committed doesn't")
	}
}

// TestOverlapAfterTheOldSession: one that ends has to have been there beside the new one for a
// span, or the new one doesn't know what it missed.
func TestOverlapAfterTheOldSession(t *testing.T) {
	o := New(0, span, 0)
	if o.End(0) {
		t.Error("it goes on at once")
	}
	o.CaughtUp(span)
	if !o.End(0) {
		t.Error("it doesn't go on after a span")
	}
	o.New(span, 1, 7)
	o.CaughtUp(3 * span)
	if c := o.Cut(3 * span); c.From != 0 || len(c.Owed) != 0 || !o.Ready(3*span) {
		t.Errorf("%+v", c)
	}
}

// TestOverlapWhenAConnectionBreaks: an event that was on its way into the log then is committed, and
// not read again. The new session's is the same one.
func TestOverlapWhenAConnectionBreaks(t *testing.T) {
	o := New(0, span, 0)
	o.Begun(0, 0)
	o.CaughtUp(span)
	o.Old(span, 4, 7)
	o.New(span, 1, 7)
	o.Restart(span) // the old session has no connection
	o.Committed(4)
	o.CaughtUp(3 * span)
	if !o.Ready(3*span) || o.Settled() != 1 {
		t.Error("it would be applied twice")
	}
}

// TestOverlapOfALateEvent: what is read of the old session again, since it wasn't committed, counts once.
func TestOverlapOfALateEvent(t *testing.T) {
	o := New(0, span, 0)
	o.CaughtUp(span)
	o.Old(span, 4, 7)
	o.Old(span, 4, 7)
	o.New(span, 1, 7)
	o.New(span, 2, 7) // another one, which the old session lacks
	o.Committed(4)
	o.CaughtUp(3 * span)
	if c := o.Cut(3 * span); c.From != 1 || len(c.Owed) != 0 {
		t.Errorf("%+v", c)
	}
}

// TestOverlapWithASilentSession: what the old session isn't told comes from the new one, from its
// first moment on.
func TestOverlapWithASilentSession(t *testing.T) {
	o := New(0, span, 0)
	o.Begun(span/2, 1)
	o.New(span/2, 2, 7)
	o.CaughtUp(3 * span)
	if c := o.Cut(3 * span); !o.Ready(3*span) || c.From != 1 {
		t.Errorf("it is lost: %+v", c)
	}
}
