package updates

import (
	"slices"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/internal/author/messages"
)

func edit(fields string, files ...messages.File) []Edit { return []Edit{{[]byte(fields), files}} }

func TestOnlyTheLastOfOverlappingUpdatesSendsAgain(t *testing.T) {
	for _, order := range [][]snowflake.ID{{1, 2}, {2, 1}} {
		var r Record
		r.Add(1, nil)
		r.Add(2, nil)
		got := []bool{r.Finish(order[0]), r.Finish(order[1]), r.Finish(order[1])}
		if !slices.Equal(got, []bool{false, true, false}) || len(r.Open) > 0 {
			t.Errorf("in the order %v: %v, and %v are open", order, got, r.Open)
		}
	}
}

func TestCombinedUpdateMayBeOvertakenToo(t *testing.T) {
	var r Record
	r.Add(1, nil)
	r.Add(2, nil)
	r.Finish(2)
	r.Finish(1)
	r.Add(3, nil)
	if r.Finish(3) || !r.Finish(1) {
		t.Errorf("the combined update isn't sent again: %+v", r)
	}
}

func TestCombinedHasEachFieldOfTheLastUpdateThatSetsIt(t *testing.T) {
	var r Record
	r.Add(1, edit(`{"content":"a","attachments":[{"id":0}]}`, messages.File{Name: "a.txt"}))
	r.Add(2, edit(`{"content":"b","components":[]}`))
	const want = `{"content":"b","attachments":[{"id":0}],"components":[]}`
	if string(r.Combined.Fields) != want || len(r.Combined.Files) != 1 {
		t.Errorf("%s with the files %v", r.Combined.Fields, r.Combined.Files)
	}
	r.Add(3, edit(`{"attachments":[]}`))
	if len(r.Combined.Files) > 0 {
		t.Errorf("the files %v are kept", r.Combined.Files)
	}
}

func TestRecordStopsWaitingForOldUpdates(t *testing.T) {
	var r Record
	first := snowflake.New(time.Now())
	for n := range snowflake.ID(maxOpen + 1) {
		r.Add(first+n, nil)
	}
	if r.IsOpen(first) || len(r.Open) != maxOpen {
		t.Errorf("%d updates are open", len(r.Open))
	}
	later := snowflake.New(first.Time().Add(Lifetime + time.Second))
	r.Add(later, nil)
	if !r.Finish(later) {
		t.Errorf("the record still waits for %d updates", len(r.Open))
	}
}
