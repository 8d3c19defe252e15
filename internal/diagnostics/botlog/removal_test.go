package botlog

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

func TestAReaderLearnsOfRemovedLines(t *testing.T) {
	t.Parallel()
	for why, remove := range map[string]func(*Store){
		api.DroppedForAge:   func(s *Store) { s.Expire(time.Now().Add(time.Hour)) },
		api.DroppedForSize:  func(s *Store) { add(s, strings.Repeat("x", 900)) },
		api.DroppedByForget: func(s *Store) { _ = s.Erase() },
	} {
		o := optionsOf(recordfile.Dir(t.TempDir()))
		o.Bytes = 1000
		s := Open(o)
		add(s, strings.Repeat("x", 100), "last")
		before, _ := s.Search(t.Context(), Query{Bot: "bot"})
		last := before.Lines[1].At
		remove(s)
		s.Close()
		s = Open(o)
		for after, want := range map[int64]Removal{0: {last, why}, last - 1: {last, why}, last: {}} {
			res, _ := s.Search(t.Context(), Query{Bot: "bot", After: after})
			if res.Removed != want || before.Removed != (Removal{}) {
				t.Errorf("%s, after %d: got %+v, want %+v", why, after, res.Removed, want)
			}
		}
	}
}

func TestAPatternDoesNotHideThatLinesWereDropped(t *testing.T) {
	t.Parallel()
	s := Open(optionsOf(new(recordfile.Memory)))
	s.Add(Line{Kind: Dropped, Text: "dropped 5 lines"})
	for pattern, isTold := range map[string]bool{"error": true, "": false, "dropped": false} {
		if res, _ := s.Search(t.Context(), Query{Grep: pattern}); (res.DroppedAt != 0) != isTold {
			t.Errorf("%q: %+v", pattern, res)
		}
	}
}
