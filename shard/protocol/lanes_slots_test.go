package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// What waits for a slot gets the next one, however many come after it.
func TestLanesGiveSlotsInTurn(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Slots = 1
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 1, laneSelf), entryAt(2, 2, laneSelf)}})
	on := expectStart(t, l, 1, "1")
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(3, 3, laneSelf)}})
	l.Passed(on["1"])
	expectStart(t, l, 2, "2")
}

// Events that wait for a slot are no slow ones: they begin one after the other,
// and hold up no other handler's.
func TestLanesKeepTheOrderOfWhatWaitsForASlot(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Slots = 2
	l.Apply(fsm.Changes{Added: []*fsm.Entry{
		entryAt(1, 1, laneSelf), entryAt(2, 2, laneSelf),
		entryAt(3, 7, laneSelf), entryAt(4, 7, laneSelf), entryAt(5, 7, laneSelf, "z"),
	}})
	on := expectStart(t, l, 1, "1", "2")
	expectStart(t, l, 1+time.Second, "5z")
	expectStart(t, l, 1+3*time.Second)
	l.Passed(on["1"])
	l.Passed(on["2"])
	now := 2 + 3*time.Second
	expectStart(t, l, now, "3")
	expectStart(t, l, now+time.Second-1)
	expectStart(t, l, now+time.Second, "4") // 3 has taken a second by itself
}

// A handler of all events whose messages have taken all slots answers commands still.
func TestLanesHaveSlotsForInteractions(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Slots = 1
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 1, laneSelf), entryAt(2, 2, laneSelf)}})
	expectStart(t, l, 1, "1")
	l.Apply(fsm.Changes{Added: []*fsm.Entry{
		altered(entryAt(3, 3, laneSelf), func(e *fsm.Entry) { e.Type = discord.EventInteractionCreate }),
	}})
	expectStart(t, l, 2, "3")
}

// Of an event whose handlers take turns, one that is tried again waits for the
// other that has begun meanwhile.
func TestLanesOfAnOrderRunOneHandlerAtATime(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Order = func(*fsm.Entry, string) Order { return OrderChannel }
	e := altered(entryAt(1, 7, laneSelf, "a", "b"), func(e *fsm.Entry) { e.Raw = []byte(`{"channel_id":"7"}`) })
	l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
	l.Postponed(expectStart(t, l, 1, "1a")["1a"], 10)
	b := expectStart(t, l, 2, "1b")["1b"]
	expectStart(t, l, 10)
	l.Passed(b)
	expectStart(t, l, 11, "1a")
}

// A dead letter that comes back to such a lane waits for what has begun meanwhile.
func TestLanesOfAnOrderTakeBackALetterInTurn(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Order = func(*fsm.Entry, string) Order { return OrderChannel }
	in := func(pos uint64) *fsm.Entry {
		return altered(entryAt(pos, 7, laneSelf), func(e *fsm.Entry) { e.Raw = []byte(`{"channel_id":"7"}`) })
	}
	l.Apply(fsm.Changes{Added: []*fsm.Entry{in(2)}})
	on := expectStart(t, l, 1, "2")["2"]
	l.Apply(fsm.Changes{Added: []*fsm.Entry{altered(in(1), func(e *fsm.Entry) { e.Retries = 1 })}})
	expectStart(t, l, 2)
	l.Passed(on)
	expectStart(t, l, 3, "1")
}

// An interaction that was deferred before its runners died would otherwise be skipped as too old.
func TestLanesKnowThatARetriedLetterHasRun(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{altered(entryAt(1, 7, laneSelf), func(e *fsm.Entry) { e.Retries = 1 })}})
	if r := expectStart(t, l, 1, "1")["1"]; r.Attempt != 1 || !r.Repeat {
		t.Errorf("attempt %d, repeat %v", r.Attempt, r.Repeat)
	}
}

// An operator's retry of a dead letter begins anew, also while another handler
// still wants the event.
func TestLanesCountARetriedLetterAnew(t *testing.T) {
	l := NewLanes(laneSelf)
	e := altered(entryAt(1, 7, laneSelf, "z"), func(e *fsm.Entry) { e.Attempts = 5 })
	l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
	expectStart(t, l, 1, "1z")
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(e, func(e *fsm.Entry) { e.Handlers, e.Retries = []string{"a", "z"}, 1 })}})
	if r := expectStart(t, l, 2, "1a")["1a"]; r.Attempt != 1 || !r.Repeat {
		t.Errorf("attempt %d, repeat %v", r.Attempt, r.Repeat)
	}
}

// A backlog of one channel, or of one that another node runs, takes time in
// proportion to its length. Otherwise these take minutes.
func TestLanesTakeALongBacklog(t *testing.T) {
	const n = 200_000
	for name, c := range map[string]struct {
		runner fsm.NodeRef
		run    func(l *Lanes, all []*fsm.Entry)
	}{
		"acknowledged and not applied": {laneSelf, func(l *Lanes, all []*fsm.Entry) {
			for range all {
				start, _ := l.Next(1)
				l.Passed(start[0])
			}
		}},
		"all fail": {laneSelf, func(l *Lanes, all []*fsm.Entry) {
			for now := Time(1); len(l.jobs) > 0; now += time.Second {
				start, record := l.Next(now)
				for _, r := range start {
					l.Failed(r, fsm.HandlerError{Handler: r.Handler}, r.Attempt == 2, now+1)
				}
				for _, f := range record {
					if e := all[f.Pos-1]; e.Attempts == 1 {
						l.Apply(fsm.Changes{Removed: []*fsm.Entry{e}})
					} else {
						all[f.Pos-1] = counted(e)
						l.Apply(fsm.Changes{Altered: all[f.Pos-1 : f.Pos]})
					}
				}
			}
		}},
		"few slots for many channels": {laneSelf, func(l *Lanes, all []*fsm.Entry) {
			l.Slots = 100
			l.Reset(1, nil)
			for i, e := range all {
				all[i] = altered(e, func(e *fsm.Entry) { e.Lane = discord.Snowflake(e.Pos) })
			}
			l.Apply(fsm.Changes{Added: all})
			for now := Time(1); len(l.jobs) > 0; now += l.SlowAfter {
				start, _ := l.Next(now)
				for _, r := range start {
					l.Passed(r)
					l.Apply(fsm.Changes{Removed: []*fsm.Entry{r.Entry}})
				}
			}
		}},
		"all are suspects": {laneSelf, func(l *Lanes, all []*fsm.Entry) {
			l.Reset(1, nil)
			for i, e := range all {
				all[i] = altered(e, func(e *fsm.Entry) { e.Lane, e.Deaths = discord.Snowflake(e.Pos), 3 })
			}
			l.Apply(fsm.Changes{Added: all})
			for len(l.jobs) > 0 {
				start, record := l.Next(1)
				for _, f := range record {
					l.Apply(fsm.Changes{Altered: []*fsm.Entry{alone(all[f.Pos-1])}})
				}
				for _, r := range start {
					l.Passed(r)
					l.Apply(fsm.Changes{Removed: []*fsm.Entry{r.Entry}})
				}
			}
		}},
		"a handler hangs elsewhere": {laneOther, func(l *Lanes, all []*fsm.Entry) {
			for _, e := range all {
				l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(e, func(e *fsm.Entry) { e.Handlers = e.Handlers[:1] })}})
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l, all := NewLanes(laneSelf), make([]*fsm.Entry, n)
			for i := range all {
				if all[i] = entryAt(uint64(i+1), 7, c.runner); c.runner == laneOther {
					all[i].Handlers = []string{"a", "b"}
				}
			}
			l.Apply(fsm.Changes{Added: all})
			began := time.Now()
			c.run(l, all)
			if took := time.Since(began); took > time.Minute {
				t.Errorf("%d entries took %v", n, took)
			}
		})
	}
}
