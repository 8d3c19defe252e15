package why

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

// A timer that sets itself again is followed in the order of its firings, and not for ever.
func TestFollowATimerThatRepeats(t *testing.T) {
	record := func(pos uint64) story.Record {
		at := t0.Add(time.Duration(pos) * time.Minute)
		next := story.Timer{Name: "remind/1", Due: at.Add(time.Minute)}
		return story.Record{
			Event: story.Event{Pos: pos, At: at, Name: "remind/1"},
			Runs:  []story.Run{{Began: at, End: story.Done, Timers: []story.Timer{next}}},
		}
	}
	var firings []story.Record
	for pos := range uint64(9) {
		firings = append(firings, record(pos+2))
	}
	var searches atomic.Int32
	e := Explainer{
		Now: func() time.Time { return t0.Add(time.Hour) },
		Search: func(context.Context, story.Query) (Found, error) {
			searches.Add(1)
			return Found{Records: firings}, nil
		},
	}
	first := record(1)
	first.Event.Session = "s"
	all := withFollowed(e.follow(t.Context(), "", merge([]story.Record{first, record(2)})))
	if len(all) != 1+maxTimerDepth || searches.Load() != 1 {
		t.Fatalf("%d events after %d searches", len(all), searches.Load())
	}
	for i, f := range all {
		if f.Pos != uint64(i+1) {
			t.Errorf("event %d is at position %d", i, f.Pos)
		}
	}
}
