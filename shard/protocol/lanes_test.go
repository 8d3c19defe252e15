package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

var (
	laneSelf  = fsm.NodeRef{ID: "a", Inc: 1}
	laneOther = fsm.NodeRef{ID: "b", Inc: 1}
)

// entryAt is a message of a channel.
func entryAt(pos uint64, channel discord.Snowflake, runner fsm.NodeRef, handlers ...string) *fsm.Entry {
	if handlers == nil {
		handlers = []string{"h"}
	}
	return &fsm.Entry{Bot: "x", Pos: pos, Type: discord.EventMessageCreate, Lane: channel, Runner: runner, Handlers: handlers}
}

// begun names runs: "1" for the handler h of entry 1, "1z" for another.
func begun(runs []*Run) []string {
	out := make([]string, len(runs))
	for i, t := range runs {
		if out[i] = fmt.Sprint(t.Entry.Pos); t.Handler != "h" {
			out[i] += t.Handler
		}
	}
	return out
}

// expectStart has the runs begin that are due, which must be those named, and
// returns them by name.
func expectStart(t *testing.T, l *Lanes, now Time, want ...string) map[string]*Run {
	t.Helper()
	start, _ := l.Next(now)
	got := begun(start)
	out := make(map[string]*Run)
	for i, name := range got {
		out[name] = start[i]
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("at %v began %v, want %v", now, got, want)
	}
	return out
}

func altered(e *fsm.Entry, f func(*fsm.Entry)) *fsm.Entry {
	next := *e
	f(&next)
	return &next
}

// counted is an entry after a Fail was applied that gave nothing up.
func counted(e *fsm.Entry) *fsm.Entry { return altered(e, func(e *fsm.Entry) { e.Attempts++ }) }

func TestLanesRunOneAfterTheOther(t *testing.T) {
	l := NewLanes(laneSelf)
	e := []*fsm.Entry{entryAt(1, 7, laneSelf), entryAt(2, 7, laneSelf), entryAt(3, 8, laneSelf)}
	l.Apply(fsm.Changes{Added: e})
	on := expectStart(t, l, 1, "1", "3")
	expectStart(t, l, 1)
	l.Passed(on["1"]) // acknowledged, not applied yet: the lane goes on
	expectStart(t, l, 1, "2")
	l.Apply(fsm.Changes{Removed: e[:1]})
	expectStart(t, l, 1)
}

// The handlers of an event run side by side, and the lane's next event waits for
// all of them.
func TestLanesRunHandlersSideBySide(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 7, laneSelf, "a", "b"), entryAt(2, 7, laneSelf)}})
	on := expectStart(t, l, 1, "1a", "1b")
	l.Passed(on["1b"])
	expectStart(t, l, 2)
	l.Passed(on["1a"])
	expectStart(t, l, 3, "2")
}

// What is slow, fails or waits holds up nobody for longer than a second.
func TestLanesStepAside(t *testing.T) {
	for name, c := range map[string]struct {
		end func(l *Lanes, r *Run)
		at  Time // when the lane goes on
	}{
		"it hangs":        {func(*Lanes, *Run) {}, 1 + time.Second},
		"it fails":        {func(l *Lanes, r *Run) { l.Failed(r, fsm.HandlerError{}, false, time.Hour) }, 2},
		"it is postponed": {func(l *Lanes, r *Run) { l.Postponed(r, time.Hour) }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLanes(laneSelf)
			l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 7, laneSelf), entryAt(2, 7, laneSelf, "z")}})
			c.end(l, expectStart(t, l, 1, "1")["1"])
			if c.at > 2 {
				expectStart(t, l, c.at-1)
			}
			expectStart(t, l, c.at, "2z")
		})
	}
}

// Others' events don't wait for a handler again of which an event has stepped
// aside; its own do.
func TestLanesPartFromAHangingHandler(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{
		entryAt(1, 7, laneSelf), entryAt(2, 7, laneSelf), entryAt(3, 7, laneSelf, "z"), entryAt(4, 7, laneSelf), entryAt(5, 7, laneSelf, "z"),
	}})
	on := expectStart(t, l, 1, "1")
	more := expectStart(t, l, 1+time.Second, "2", "3z")
	l.Passed(more["3z"])
	expectStart(t, l, 2+time.Second, "5z")
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(6, 7, laneSelf, "z"), entryAt(7, 7, laneSelf)}})
	expectStart(t, l, 3+2*time.Second, "4", "6z") // 5z has hung as well
	l.Passed(on["1"])
	l.Passed(more["2"])
	expectStart(t, l, 4+2*time.Second)
	expectStart(t, l, 3+3*time.Second, "7")
}

// An interaction waits for nobody, and nobody for it.
func TestLanesHoldNoInteraction(t *testing.T) {
	l := NewLanes(laneSelf)
	command := func(pos uint64) *fsm.Entry {
		return altered(entryAt(pos, 7, laneSelf), func(e *fsm.Entry) { e.Type = discord.EventInteractionCreate })
	}
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 7, laneSelf), command(2), command(3), entryAt(4, 7, laneSelf)}})
	on := expectStart(t, l, 1, "1", "2", "3")
	l.Passed(on["1"])
	expectStart(t, l, 1, "4")
}

// Who asks for an order gets it, however long that takes.
func TestLanesKeepAnOrderThatIsWanted(t *testing.T) {
	in := func(pos uint64, event string, raw string) *fsm.Entry {
		return &fsm.Entry{Bot: "x", Pos: pos, Type: event, Guild: 1, Lane: discord.Snowflake(100 + pos), Runner: laneSelf, Handlers: []string{"h"}, Raw: []byte(raw)}
	}
	events := []*fsm.Entry{
		in(1, discord.EventMessageCreate, `{"channel_id":"5","author":{"id":"8"}}`),
		in(2, discord.EventInteractionCreate, `{"channel_id":"6","member":{"user":{"id":"8"}}}`),
		in(3, discord.EventMessageReactionAdd, `{"channel_id":"5","user_id":"9"}`),
	}
	for order, first := range map[Order][]string{
		OrderGuild: {"1"}, OrderChannel: {"1", "2"}, OrderUser: {"1", "3"}, OrderNone: {"1", "2", "3"},
	} {
		l := NewLanes(laneSelf)
		l.Order = func(*fsm.Entry, string) Order { return order }
		l.Apply(fsm.Changes{Added: events})
		on := expectStart(t, l, 1, first...)
		expectStart(t, l, time.Minute)
		if order == OrderNone {
			continue
		}
		l.Failed(on["1"], fsm.HandlerError{}, false, 2*time.Minute)
		expectStart(t, l, time.Minute)
		l.Apply(fsm.Changes{Altered: []*fsm.Entry{counted(events[0])}})
		l.Next(time.Minute)
		l.Passed(expectStart(t, l, 2*time.Minute, "1")["1"])
	}
}

// A handler that hangs at every event takes its own slots, and no others'.
func TestLanesGiveEachHandlerItsSlots(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Slots = 2
	for pos := range uint64(5) {
		l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(pos+1, discord.Snowflake(pos+1), laneSelf)}})
	}
	on := expectStart(t, l, 1, "1", "2")
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(6, 6, laneSelf, "z")}})
	expectStart(t, l, 2, "6z")
	on["1"].Hangs = true
	l.Failed(on["1"], fsm.HandlerError{}, false, time.Hour)
	expectStart(t, l, 3)
	l.Returned(on["1"])
	expectStart(t, l, 4, "3")
	l.Expired = func(e *fsm.Entry, _ string) bool { return e.Pos == 4 }
	expectStart(t, l, 5, "4")
}

// An entry that has had another runner is first in its lane until it is gone: if
// the next one ends this process, that one is blamed for it.
func TestLanesWaitForWhatWasAdopted(t *testing.T) {
	l := NewLanes(laneSelf)
	e := []*fsm.Entry{counted(entryAt(1, 7, laneSelf)), entryAt(2, 7, laneSelf)}
	l.Apply(fsm.Changes{Added: e})
	l.Passed(expectStart(t, l, 1, "1")["1"])
	expectStart(t, l, 1)
	l.Apply(fsm.Changes{Removed: e[:1]})
	expectStart(t, l, 1, "2")
}

func TestLanesWaitForOtherRunners(t *testing.T) {
	l := NewLanes(laneSelf)
	theirs, mine := entryAt(1, 7, laneOther), entryAt(2, 7, laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{theirs, mine}})
	expectStart(t, l, 1)
	l.Apply(fsm.Changes{Removed: []*fsm.Entry{theirs}})
	expectStart(t, l, 1, "2")
}

// A handler that hangs on the node which had the shard before holds up this one's
// for as long as one that hangs here.
func TestLanesWaitForOtherRunnersASecond(t *testing.T) {
	l := NewLanes(laneSelf)
	theirs := entryAt(1, 7, laneOther)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{theirs, entryAt(2, 7, laneSelf)}})
	expectStart(t, l, 1)
	expectStart(t, l, 1+time.Second, "2")
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(theirs, func(e *fsm.Entry) { e.Runner, e.Attempts = laneSelf, 1 })}})
	expectStart(t, l, 2+time.Second, "1")
}

func TestLanesSettledWaitsForTheLog(t *testing.T) {
	l := NewLanes(laneSelf)
	one, two := entryAt(1, 7, laneSelf), entryAt(2, 7, laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{one, two}})
	l.Settled(expectStart(t, l, 1, "1")["1"], false)
	expectStart(t, l, 1) // neither again nor the next one
	l.Apply(fsm.Changes{Removed: []*fsm.Entry{one}})
	expectStart(t, l, 1, "2")
}

// The log hears of a failure if it is the handler's most so far, or its last; and
// the handler waits for that alone.
func TestLanesTellOfFailures(t *testing.T) {
	l := NewLanes(laneSelf)
	e := entryAt(1, 7, laneSelf, "a", "b", "c")
	l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
	on := expectStart(t, l, 1, "1a", "1b", "1c")
	fail := func(r *Run, spent bool) { l.Failed(r, fsm.HandlerError{Handler: r.Handler}, spent, 2) }
	told := func(want ...string) {
		t.Helper()
		_, record := l.Next(1)
		var got []string
		for _, f := range record {
			for _, h := range f.Failed {
				got = append(got, h.Handler)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("the log hears of %v, want %v", got, want)
		}
	}
	fail(on["1a"], false)
	told("a")
	fail(on["1b"], false)
	told() // one at a time
	e = counted(e)
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{e}})
	told() // the entry has an attempt more already: b's failure is the same one
	more := expectStart(t, l, 2, "1a", "1b")
	if more["1a"].Attempt != 2 || !more["1a"].Repeat || on["1a"].Repeat {
		t.Errorf("a's runs: %+v, %+v", on["1a"], more["1a"])
	}
	fail(on["1c"], true)
	told("c")
	left := altered(counted(e), func(e *fsm.Entry) { e.Handlers = []string{"a", "b"} })
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{left}})
	expectStart(t, l, 3)
}

// A dead letter that is retried in the entry of the log that buried it, is told
// of as one change, and starts again.
func TestLanesStartRetriedLetters(t *testing.T) {
	l := NewLanes(laneSelf)
	e := entryAt(1, 7, laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
	l.Failed(expectStart(t, l, 1, "1")["1"], fsm.HandlerError{}, true, 0)
	expectStart(t, l, 1)
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(e, func(e *fsm.Entry) { e.Retries = 1 })}})
	expectStart(t, l, 1, "1")
}

// An entry that went away and came back while its handler ran has been refused
// its acknowledgement: it starts again.
func TestLanesComeBack(t *testing.T) {
	for name, end := range map[string]func(*Lanes, *Run){
		"passed":  func(l *Lanes, r *Run) { l.Passed(r) },
		"refused": func(l *Lanes, r *Run) { l.Settled(r, true) },
		"failed":  func(l *Lanes, r *Run) { l.Failed(r, fsm.HandlerError{}, false, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLanes(laneSelf)
			e := entryAt(1, 7, laneSelf)
			l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
			on := expectStart(t, l, 1, "1")["1"]
			away := altered(e, func(e *fsm.Entry) { e.Runner, e.Attempts = laneOther, 1 })
			if cancel := l.Apply(fsm.Changes{Altered: []*fsm.Entry{away}}); len(cancel) != 1 || cancel[0] != on {
				t.Fatalf("cancelled %v", begun(cancel))
			}
			back := altered(away, func(e *fsm.Entry) { e.Runner, e.Attempts, e.Alone = laneSelf, 2, true })
			l.Apply(fsm.Changes{Altered: []*fsm.Entry{back}})
			expectStart(t, l, 1)
			end(l, on)
			expectStart(t, l, 1, "1")
		})
	}
}

func TestLanesResetInAnotherGeneration(t *testing.T) {
	l := NewLanes(laneSelf)
	old := entryAt(1, 7, laneSelf)
	l.Reset(1, []*fsm.Entry{old})
	first := expectStart(t, l, 1, "1")["1"]
	if cancel := l.Reset(1, []*fsm.Entry{altered(old, func(*fsm.Entry) {})}); len(cancel) != 0 {
		t.Fatal("a run of this generation was cancelled")
	}
	expectStart(t, l, 1)
	if cancel := l.Reset(2, []*fsm.Entry{entryAt(1, 7, laneSelf)}); !slices.Contains(cancel, first) {
		t.Fatal("a run of an older generation goes on")
	}
	second := expectStart(t, l, 1, "1")["1"]
	l.Passed(first) // says nothing of the entry that has its position now
	l.Interrupted(second)
	expectStart(t, l, 1, "1")
}

// A run that waits for its time has the loop look again then.
func TestLanesDeadline(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 7, laneSelf)}})
	on := expectStart(t, l, 1, "1")["1"]
	if at, ok := l.Deadline(); !ok || at != 1+time.Second {
		t.Fatalf("deadline %v %v while it runs", at, ok)
	}
	l.Postponed(on, 10)
	expectStart(t, l, 5)
	if at, ok := l.Deadline(); !ok || at != 10 {
		t.Fatalf("deadline %v %v", at, ok)
	}
	expectStart(t, l, 10, "1")
}

// TestAnEntryComesBackBeforeTheNext: its acknowledgement was refused, while the next one of its
// channel waited for a slot. Where nothing steps aside it goes first.
func TestAnEntryComesBackBeforeTheNext(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Slots, l.Order = 1, func(*fsm.Entry, string) Order { return OrderChannel }
	e := []*fsm.Entry{entryAt(1, 7, laneSelf), entryAt(2, 7, laneSelf), entryAt(3, 8, laneSelf)}
	for i, channel := range []string{"7", "7", "8"} {
		e[i].Raw = []byte(`{"channel_id":"` + channel + `"}`)
	}
	l.Apply(fsm.Changes{Added: e})
	first := expectStart(t, l, 0, "1")["1"]
	l.Passed(first)
	other := expectStart(t, l, 0, "3")["3"]
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(e[0], func(e *fsm.Entry) { e.Runner = laneOther })}})
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(e[0], func(e *fsm.Entry) { e.Attempts++ })}})
	l.Passed(other)
	expectStart(t, l, 0, "1")
}
