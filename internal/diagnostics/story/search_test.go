package story

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

func TestSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := optionsOf(new(recordfile.Memory))
		s := Open(o)
		events := make([]Event, 31)
		for pos := 1; pos <= 30; pos++ { // in several segments
			time.Sleep(time.Minute)
			events[pos] = message(pos)
			if pos%7 == 0 {
				events[pos].Name = "ban"
			}
			s.Record(arrival(events[pos]))
			s.flush()
		}
		s.Record(answered(events[1])) // a late attempt doesn't make its event a new one
		other := events[5]
		other.Bot, other.Pos = "music", 100
		s.Record(answered(other))
		restored := message(2)
		restored.Generation, restored.User = 2, 0
		s.Record(answered(restored))
		check := func() {
			expect(t, find(t, s, Query{User: firstUser + 1}), 21, 11, 1, 1)
			expect(t, find(t, s, Query{User: firstUser + 1, Limit: 2}), 21, 11)
			expect(t, find(t, s, Query{User: firstUser + 1, Until: events[1].At, Limit: 1}), 1, 1)
			expect(t, find(t, s, Query{User: firstUser + 1, Guild: firstGuild + 2}), 11)
			expect(t, find(t, s, Query{Channel: firstChannel, Since: events[12].At, Until: events[24].At}), 24, 18, 12)
			expect(t, find(t, s, Query{Message: firstMessage + 5, Bot: "default"}), 5)
			expect(t, find(t, s, Query{Bot: "music"}), 100)
			expect(t, find(t, s, Query{Name: "ban", Limit: 3}), 28, 21, 14)
			expect(t, find(t, s, Query{Pos: 2, Generation: 1}), 2)
			expect(t, find(t, s, Query{Pos: 2, Limit: 1}), 2)
			expect(t, find(t, s, Query{Pos: 2}), 2, 2)
			expect(t, find(t, s, Query{Guild: firstUser + 1}))
			expect(t, find(t, s, Query{Since: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}))
			if r := find(t, s, Query{Pos: 1}).Records[0]; r.Arrival == nil || r.Node != "joe" || r.Version != "v1" {
				t.Errorf("the first record of a story is %+v", r)
			}
		}
		check()
		s.Close()
		s = again(o)
		check()
		expectGaps(t, s, time.Now())
	})
}

func TestEventsOutsideTheJournalAreToldApart(t *testing.T) {
	var all []Record
	at := time.Now()
	for seq := range 5 {
		ev := message(seq + 1)
		ev.Pos, ev.At = 0, at
		all = append(all, *arrival(ev), *arrival(ev))
	}
	if got := Merge(all, 2); len(got) != 4 || got[0].Event.Seq != 5 || got[3].Event.Seq != 4 {
		t.Errorf("got %+v", got)
	}
}

func TestASearchReadsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		folder := new(watched)
		s := Open(optionsOf(folder))
		for pos := 1; pos <= 20_000; pos++ {
			if s.Record(answered(message(pos))); pos%100 == 0 {
				time.Sleep(time.Minute)
				s.flush()
			}
		}
		stored := recordfile.MemorySize - folder.Free()
		queries := []Query{{Message: firstMessage + 77}, {Pos: 77}, {User: 1}, {Name: "x"}, {Guild: firstGuild}, {}}
		for _, q := range queries {
			folder.bytesRead.Store(0)
			if find(t, s, q); folder.bytesRead.Load() > stored/20 {
				t.Errorf("%+v reads %d of %d bytes", q, folder.bytesRead.Load(), stored)
			}
		}
	})
}

func TestAnAnswerIsBounded(t *testing.T) {
	s := Open(optionsOf(new(recordfile.Memory)))
	for pos := 1; pos <= 1000; pos++ {
		r := answered(message(pos))
		r.Runs[0].Err = strings.Repeat("x", maxText)
		s.Record(r)
	}
	res := find(t, s, Query{Limit: 1000})
	if n := len(res.Records); n < 400 || n > maxAnswer/maxText || res.Records[0].Event.Pos != 1000 {
		t.Errorf("%d records", n)
	}
	if !slices.ContainsFunc(res.Gaps, func(g Gap) bool { return g.Cause == TooLarge }) {
		t.Errorf("gaps: %+v", res.Gaps)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Search(ctx, Query{}); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled search: %v", err)
	}
}
