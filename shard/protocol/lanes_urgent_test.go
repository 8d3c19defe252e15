package protocol

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// crowdedLanes have eight slots. The entries 1 to 7 have all but the reserve, and 8 and 9 wait. Each is in the lane
// of its number. Entries from 100 on are urgent.
func crowdedLanes(t *testing.T) (*Lanes, map[string]*Run) {
	t.Helper()
	l := NewLanes(laneSelf)
	l.Slots, l.Urgent = 8, func(e *fsm.Entry) bool { return e.Pos >= 100 }
	for pos := range uint64(9) {
		l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(pos+1, discord.Snowflake(pos+1), laneSelf)}})
	}
	return l, expectStart(t, l, 1, "1", "2", "3", "4", "5", "6", "7")
}

func TestLanesKeepSlotsForUrgentRuns(t *testing.T) {
	l, crowd := crowdedLanes(t)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(100, 100, laneSelf), entryAt(101, 101, laneSelf)}})
	l.Passed(expectStart(t, l, 2, "100")["100"])
	expectStart(t, l, 3, "101")
	l.Passed(crowd["1"])
	expectStart(t, l, 4, "8") // the other slots go in turn, so that the crowd never starves
}

func TestLanesPromoteWhatAnUrgentRunWaitsFor(t *testing.T) {
	l, crowd := crowdedLanes(t)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{
		entryAt(10, 2, laneSelf), entryAt(100, 1, laneSelf), entryAt(101, 9, laneSelf),
	}})
	if got := l.TakePromoted(); !slices.Equal(got, []*Run{crowd["1"]}) {
		t.Errorf("promoted %v, want 1", begun(got))
	}
	before := expectStart(t, l, 2, "9")["9"]
	if !before.Promoted {
		t.Error("9 doesn't know that a person waits")
	}
	l.Passed(before)
	expectStart(t, l, 3, "101")
}

func TestLanesPromoteNoBacklog(t *testing.T) {
	l, _ := crowdedLanes(t)
	for i := range uint64(maxPromoted) {
		l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(10+i, 1, laneSelf)}})
	}
	if l.Apply(fsm.Changes{Added: []*fsm.Entry{entryAt(100, 1, laneSelf)}}); len(l.TakePromoted()) > 0 {
		t.Error("a whole backlog has become urgent")
	}
}

func TestLanesSuspectNoHarmlessHandler(t *testing.T) {
	l := NewLanes(laneSelf)
	l.Harmless = func(_, handler string) bool { return handler == "a" }
	l.Apply(fsm.Changes{Added: []*fsm.Entry{killer(1, "a")}})
	l.Passed(expectStart(t, l, 1, "1a")["1a"])
	l.Apply(fsm.Changes{Added: []*fsm.Entry{killer(2, "a", "b")}})
	recorded(t, l, 1, 2)
}

// Of an entry's attempts, a failure at another node counts here, and its moves don't.
func TestLanesExcuseMoves(t *testing.T) {
	l := NewLanes(laneSelf)
	e := entryAt(1, 1, laneOther)
	l.Apply(fsm.Changes{Added: []*fsm.Entry{e}})
	for _, runner := range []fsm.NodeRef{laneOther, {ID: "c", Inc: 1}, laneOther, laneSelf} {
		e = altered(counted(e), func(e *fsm.Entry) { e.Runner = runner })
		l.Apply(fsm.Changes{Altered: []*fsm.Entry{e}})
	}
	if run := expectStart(t, l, 1, "1")["1"]; run.Attempt != 5 || run.Excused != 3 {
		t.Errorf("attempt %d, %d excused; want 5 and 3", run.Attempt, run.Excused)
	}
}
