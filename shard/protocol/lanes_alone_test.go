package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// killer is an entry that has outlived three runners.
func killer(pos uint64, handlers ...string) *fsm.Entry {
	return altered(entryAt(pos, discord.Snowflake(pos), laneSelf, handlers...), func(e *fsm.Entry) { e.Attempts, e.Deaths = 3, 3 })
}

// alone is the same once the log knows that it is about to run.
func alone(e *fsm.Entry) *fsm.Entry { return altered(e, func(e *fsm.Entry) { e.Alone = true }) }

// recorded expects that nothing begins, and one command for an entry.
func recorded(t *testing.T, l *Lanes, now Time, pos uint64) *fsm.Fail {
	t.Helper()
	start, record := l.Next(now)
	if len(start) > 0 || len(record) != 1 || record[0].Pos != pos {
		t.Fatalf("started %v, recorded %v, want %d recorded", begun(start), record, pos)
	}
	return record[0]
}

// A suspect runs alone, from its record until its outcome is applied.
func TestLanesAlone(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 1, laneSelf)}})
	busy := expectStart(t, l, 1, "1")["1"]
	bad := []*fsm.Entry{killer(2), killer(3)}
	l.Apply(fsm.Changes{Added: bad})
	nothing := func(when string) {
		t.Helper()
		if start, record := l.Next(1); len(start)+len(record) > 0 {
			t.Fatalf("%s: started %v, recorded %v", when, begun(start), record)
		}
	}
	nothing("another runs")
	// Others come all the time; it still gets its run: nothing starts before it,
	// nothing beside it, and no other is blamed for what happens meanwhile.
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(4, 4, laneSelf)}})
	nothing("another still runs")
	l.Passed(busy)
	recorded(t, l, 1, 2)
	nothing("it is being recorded")
	bad[0] = alone(bad[0])
	l.Apply(fsm.Changes{Altered: bad[:1]})
	on := expectStart(t, l, 1, "2")["2"]
	nothing("it runs")
	l.Interrupted(on) // cut short: it is still the one to be blamed
	l.Passed(expectStart(t, l, 1, "2")["2"])
	nothing("its acknowledgement is on its way")
	l.Apply(fsm.Changes{Removed: bad[:1]})
	l.Passed(expectStart(t, l, 1, "4")["4"])
	recorded(t, l, 1, 3)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(5, 5, laneSelf)}})
	nothing("the next one is being recorded")
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(bad[1], func(e *fsm.Entry) { e.Runner = laneOther })}})
	expectStart(t, l, 1, "5") // it is another's before it was recorded
}

// What has run for a second without ending the process is trusted: neither a
// suspect waits for it, nor the others for a suspect.
func TestLanesTrustWhatHasRunForLong(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(1, 1, laneSelf)}})
	expectStart(t, l, 1, "1")
	bad := altered(entryAt(2, 2, laneSelf), func(e *fsm.Entry) { e.Attempts, e.Deaths, e.Alone = 3, 3, true })
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad, entryAt(3, 3, laneSelf)}})
	expectStart(t, l, 2)
	expectStart(t, l, 1+time.Second, "2")
	expectStart(t, l, 2+time.Second)
	if f := recorded(t, l, 2+2*time.Second, 2); f.Alone || len(f.Failed) > 0 {
		t.Fatalf("recorded %+v, want only the mark removed", f)
	}
	expectStart(t, l, 3+2*time.Second)
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(counted(bad), func(e *fsm.Entry) { e.Alone = false })}})
	expectStart(t, l, 4+2*time.Second, "3")
}

// A handler that needs over a second to crash its process has to be given up too.
func TestLanesKeepTheMarkAfterAFurtherDeath(t *testing.T) {
	l := NewLanes(laneSelf)
	bad := altered(alone(killer(1)), func(e *fsm.Entry) { e.Attempts, e.Deaths = 4, 4 })
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad, entryAt(2, 2, laneSelf)}})
	expectStart(t, l, 1, "1")
	if start, record := l.Next(1 + time.Second); len(start) != 1 || len(record) > 0 {
		t.Errorf("started %v, recorded %v", begun(start), record)
	}
}

// The end of a request sets the mark again, which may be applied only when the suspect's second is over.
func TestLanesRemoveAMarkThatComesLate(t *testing.T) {
	l := NewLanes(laneSelf)
	bad := alone(killer(1))
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad}})
	expectStart(t, l, 1, "1")
	bad = altered(counted(bad), func(e *fsm.Entry) { e.Alone = false })
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{bad}})
	expectStart(t, l, 1+time.Second)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(2, 2, laneSelf)}, Altered: []*fsm.Entry{alone(bad)}})
	if f := recorded(t, l, 2+time.Second, 1); f.Alone {
		t.Errorf("recorded %+v", f)
	}
}

func TestLanesRemoveTheMarkAfterTheLastHandlerOfASlowSuspect(t *testing.T) {
	l := NewLanes(laneSelf)
	bad := alone(killer(1, "a", "b"))
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad, entryAt(2, 2, laneSelf)}})
	expectStart(t, l, 1, "1a")
	l.Passed(expectStart(t, l, 1+time.Second, "1b")["1b"])
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(bad, func(e *fsm.Entry) { e.Handlers = []string{"a"} })}})
	if f := recorded(t, l, 2+time.Second, 1); f.Alone {
		t.Errorf("recorded %+v", f)
	}
}

func TestLanesWaitForNoSuspectThatIsGone(t *testing.T) {
	l := NewLanes(laneSelf)
	bad := alone(killer(1))
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad, entryAt(2, 2, laneSelf)}})
	expectStart(t, l, 1, "1")
	l.Apply(fsm.Changes{Removed: []*fsm.Entry{bad}}) // its handler doesn't return
	expectStart(t, l, 1+time.Second, "2")
}

func TestLanesCountOnlyProcessesThatMayHaveDied(t *testing.T) {
	for name, tt := range map[string]struct {
		runners   string // from which the entry is taken in turn: a is this node, and "-" has a Down in the log
		linked    string
		isSuspect bool
	}{
		"three silent processes":             {runners: "bcd", isSuspect: true},
		"three that are down":                {runners: "---", linked: "bcd", isSuspect: true},
		"one of them is back":                {runners: "bcd", linked: "c"},
		"one of them is this node":           {runners: "bad"},
		"two processes in turn":              {runners: "bcbcbc"},
		"three died, others are back":        {runners: "b-c-d-", linked: "bcd", isSuspect: true},
		"ten take-overs of living nodes":     {runners: "ababababab", linked: "b"},
		"a handler that freezes all of them": {runners: "bababababab", linked: "b", isSuspect: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLanes(laneSelf)
			l.Linked = func(process fsm.NodeRef) bool { return strings.Contains(tt.linked, process.ID) }
			e := entryAt(1, 1, laneOther)
			l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
			for deaths, id := range tt.runners + "a" {
				e = altered(e, func(e *fsm.Entry) {
					e.Attempts, e.Deaths, e.Runner = uint32(deaths), uint32(deaths), fsm.NodeRef{ID: string(id), Inc: 1}
					if id == '-' {
						e.Runner = fsm.NodeRef{}
					}
				})
				l.Apply(fsm.Changes{Altered: []*fsm.Entry{e}})
			}
			start, record := l.Next(1)
			if isSuspect := len(record) == 1; isSuspect != tt.isSuspect || len(start)+len(record) != 1 {
				t.Errorf("started %v, recorded %v", begun(start), record)
			}
		})
	}
}

func TestLanesLeaveNamedCrashesToTheirOutput(t *testing.T) {
	l := NewLanes(laneSelf)
	l.CrashNamedSince = func(*fsm.Entry) bool { return true }
	endless := altered(killer(2), func(e *fsm.Entry) { e.Deaths = MaxExcusedDeaths + 1 })
	l.Apply(fsm.Changes{Added: []*fsm.Entry{killer(1), endless}})
	l.Passed(expectStart(t, l, 1, "1")["1"])
	recorded(t, l, 1, 2)
}

// Others wait for one suspect at a time, not for all that a death has left.
func TestLanesRunOthersBetweenSuspects(t *testing.T) {
	l := NewLanes(laneSelf)
	bad := []*fsm.Entry{killer(1), killer(2), killer(3)}
	l.Apply(fsm.Changes{Added: bad})
	recorded(t, l, 1, 1)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(4, 4, laneSelf)}, Altered: []*fsm.Entry{alone(bad[0])}})
	l.Passed(expectStart(t, l, 2, "1")["1"])
	expectStart(t, l, 3)
	l.Apply(fsm.Changes{Removed: bad[:1]})
	l.Passed(expectStart(t, l, 4, "4")["4"])
	recorded(t, l, 5, 2)
}

// A suspect waits for its lane like any other entry.
func TestLanesKeepTheOrderOfSuspects(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Order = func(_ *fsm.Entry, handler string) Order {
		if handler == "free" {
			return OrderNone
		}
		return OrderChannel
	}
	first := altered(entryAt(1, 7, laneSelf, "b"), func(e *fsm.Entry) { e.Raw = []byte(`{"channel_id":"7"}`) })
	bad := alone(altered(killer(2, "b", "free"), func(e *fsm.Entry) { e.Raw = first.Raw }))
	l.Apply(fsm.Changes{Added: []*fsm.Entry{first}})
	expectStart(t, l, 1, "1b")
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad}})
	expectStart(t, l, 1+time.Second, "2free")
}

// A suspect that is to be tried later no longer runs alone: the log hears of it
// before others begin, or their end would be its end.
func TestLanesClearASuspectThatWaits(t *testing.T) {
	for name, end := range map[string]func(l *Lanes, r *Run){
		"postponed": func(l *Lanes, r *Run) { l.Postponed(r, time.Minute) },
		"failed":    func(l *Lanes, r *Run) { l.Failed(r, fsm.HandlerError{Handler: "h"}, false, time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLanes(laneSelf)
			bad := alone(killer(1))
			l.Apply(fsm.Changes{Added: []*fsm.Entry{bad, entryAt(2, 2, laneSelf)}})
			end(l, expectStart(t, l, 1, "1")["1"])
			if f := recorded(t, l, 2, 1); f.Alone {
				t.Fatalf("recorded %+v", f)
			}
			l.Apply(fsm.Changes{Altered: []*fsm.Entry{altered(bad, func(e *fsm.Entry) { e.Alone = false; e.Attempts++ })}})
			expectStart(t, l, 3, "2")
		})
	}
}

// The other handlers of a suspect follow at once: as long as the log has it as
// running alone, others don't run.
func TestLanesFinishASuspect(t *testing.T) {
	l := NewLanes(laneSelf)
	bad := alone(killer(1, "a", "b"))
	l.Apply(fsm.Changes{Added: []*fsm.Entry{bad, entryAt(2, 2, laneSelf)}})
	a := expectStart(t, l, 1, "1a")["1a"]
	bad = altered(bad, func(e *fsm.Entry) { e.Handlers = []string{"b"} })
	l.Apply(fsm.Changes{Altered: []*fsm.Entry{bad}}) // applied before the answer came
	l.Settled(a, false)
	l.Passed(expectStart(t, l, 2, "1b")["1b"])
	l.Apply(fsm.Changes{Removed: []*fsm.Entry{bad}})
	expectStart(t, l, 3, "2")
}

// Where nodes die of something else, many entries have outlived them: they run as
// usual until few are left, or one has outlived more.
func TestLanesSuspectFewAtATime(t *testing.T) {
	l := NewLanes(laneSelf)
	var all []*fsm.Entry
	for pos := range uint64(fewSuspects + 1) {
		all = append(all, killer(pos+1))
	}
	worse := altered(killer(100), func(e *fsm.Entry) { e.Deaths = 4 })
	l.Apply(fsm.Changes{Added: append(all, worse)})
	start, _ := l.Next(1)
	if len(start) != len(all) {
		t.Fatalf("%d entries begin, want %d", len(start), len(all))
	}
	for _, r := range start {
		l.Passed(r)
	}
	recorded(t, l, 1, 100)
}
