package status

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// copySeries copies as one node does from another, and returns the new cursor and the number of periods.
func copySeries(t *testing.T, to, from *Recorder, after Cursor) (_ Cursor, n int) {
	t.Helper()
	for more := true; more; {
		var part Periods
		b, _ := json.Marshal(from.Series.After(after))
		if err := json.Unmarshal(b, &part); err != nil {
			t.Fatal(err)
		}
		to.Series.Merge(part.List)
		after, more, n = part.Cursor, part.More, n+len(part.List)
	}
	return after, n
}

func total(s api.Series) (sum api.Point) {
	for _, p := range s.Points {
		sum.Events += p.Events
		sum.Runs += p.Runs
		sum.Failures += p.Failures
		sum.Requests += p.Requests
		sum.Limited += p.Limited
	}
	return sum
}

func TestTheTimesOfASeriesAreThoseOfItsWholeSpan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(joe)
		r.RunEnded("b", "ban", shard.ResultOK, time.Second)
		time.Sleep(10 * time.Minute)
		r.RunEnded("b", "ban", shard.ResultOK, 10*time.Millisecond)
		if s := r.Series.Query("b", "", time.Hour); s.P50MS > 12 || s.P95MS < 900 {
			t.Errorf("the median is %.0f ms, and the slow runs take %.0f ms", s.P50MS, s.P95MS)
		}
	})
}

// TestSeriesOutlastAProcess: counts reach a node's next process by way of another node, and count once however often
// and in whatever order they are copied.
func TestSeriesOutlastAProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, stale := NewRecorder(joe), NewRecorder(mike), NewRecorder(robert)
		time.Sleep(time.Second)
		a.RunEnded("b", "ban", shard.ResultOK, 100*time.Millisecond)
		copySeries(t, stale, a, Cursor{})
		a.RunEnded("b", "ban", shard.ResultFailed, 100*time.Millisecond)
		a.Count("b", Totals{Events: 30, Requests: 4, Limited: 1})
		b.RunEnded("b", "kick", shard.ResultOK, time.Second)
		b.RunEnded("other", "kick", shard.ResultOK, time.Second)
		cursor, _ := copySeries(t, b, a, Cursor{})
		a.Count("b", Totals{Events: 30, Requests: 4, Limited: 1})
		if _, n := copySeries(t, b, a, cursor); n != 0 {
			t.Errorf("an idle node has %d new periods", n)
		}
		next := NewRecorder(fsm.NodeRef{ID: "joe", Inc: 2})
		next.Count("b", Totals{Events: 5})
		for _, from := range []*Recorder{b, stale, b} {
			copySeries(t, next, from, Cursor{})
		}
		for _, span := range []time.Duration{time.Hour, 24 * time.Hour} {
			s := next.Series.Query("b", "", span)
			want := api.Point{Events: 35, Runs: 3, Failures: 1, Requests: 4, Limited: 1}
			last := s.Points[len(s.Points)-1]
			if total(s) != want || last.Runs != 3 || last.P50MS < 90 || last.P50MS > 110 || last.P95MS < 900 {
				t.Errorf("%s: %+v, the last %+v", span, total(s), last)
			}
			if s.StepMS*int64(len(s.Points)) != span.Milliseconds() || len(s.Handlers) != 2 || s.Handlers[0].Name != "ban" {
				t.Errorf("%s: %d steps of %d ms, %+v", span, len(s.Points), s.StepMS, s.Handlers)
			}
			if got := total(next.Series.Query("b", "ban", span)); got != (api.Point{Runs: 2, Failures: 1}) {
				t.Errorf("%s of a handler: %+v", span, got)
			}
		}
	})
}

func TestSeriesStoreIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := NewRecorder(joe), NewRecorder(mike)
		for range 26 * 60 {
			time.Sleep(time.Minute)
			a.RunEnded("b", "ban", shard.ResultOK, 0)
		}
		for i := range 2 * maxPeriodHandlers {
			a.RunEnded("b", fmt.Sprint(i), shard.ResultOK, 0)
		}
		if _, n := copySeries(t, b, a, Cursor{}); n != 60+96 {
			t.Errorf("%d periods", n)
		}
		if s := b.Series.Query("b", "", time.Hour); total(s).Runs != 60+2*maxPeriodHandlers || len(s.Handlers) != maxPeriodHandlers {
			t.Errorf("%+v of %d handlers", total(s), len(s.Handlers))
		}
		var many []Period
		for i := range maxPeriods + 1 {
			many = append(many, Period{periodKey: periodKey{fsm.NodeRef{ID: "x", Inc: uint64(i)}, "b", time.Now().Unix(), 60}})
		}
		if b.Series.Merge(many); len(b.Series.periods) != maxPeriods {
			t.Errorf("%d periods", len(b.Series.periods))
		}
	})
}

// TestWarningsByCause: errors that always differ take few places, and leave the count of a frequent one alone.
func TestWarningsByCause(t *testing.T) {
	r := NewRecorder(joe)
	warn := func(err string) {
		r.warn(api.Happening{AtMS: 1, Kind: api.HappenedWarning, Code: "x", Error: err, Times: 1})
	}
	for i := range 30 {
		warn(fmt.Sprint("no row ", i))
	}
	for c := 'a'; c <= 'z'; c++ {
		warn(string(c))
	}
	changes := r.UpdateAfter(Cursor{}).Happenings
	frequent := func(h api.Happening) bool { return h.Error == "no row 29" && h.Times == 30 }
	if len(changes) != maxCauses || !slices.ContainsFunc(changes, frequent) {
		t.Errorf("%+v", changes)
	}
}
