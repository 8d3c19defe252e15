package watch

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// copyLedger copies as one node does from another, and returns the new place and the number of periods.
func copyLedger(t *testing.T, to, from *Recorder, after Place) (_ Place, n int) {
	t.Helper()
	for more := true; more; {
		var part Periods
		b, _ := json.Marshal(from.Ledger.After(after))
		if err := json.Unmarshal(b, &part); err != nil {
			t.Fatal(err)
		}
		to.Ledger.Take(part.List)
		after, more, n = part.Place, part.More, n+len(part.List)
	}
	return after, n
}

func total(s admin.Series) (sum admin.Point) {
	for _, p := range s.Points {
		sum.Events += p.Events
		sum.Runs += p.Runs
		sum.Failures += p.Failures
		sum.Requests += p.Requests
		sum.Limited += p.Limited
	}
	return sum
}

// TestSeriesOutlastAProcess: counts reach a node's next process by way of another node, and count once however often
// and in whatever order they are copied.
func TestSeriesOutlastAProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, stale := NewRecorder(joe), NewRecorder(mike), NewRecorder(robert)
		time.Sleep(time.Second)
		a.TurnEnded("b", "ban", shard.ResultOK, 100*time.Millisecond)
		copyLedger(t, stale, a, Place{})
		a.TurnEnded("b", "ban", shard.ResultFailed, 100*time.Millisecond)
		a.Count("b", Totals{Events: 30, Requests: 4, Limited: 1})
		b.TurnEnded("b", "kick", shard.ResultOK, time.Second)
		b.TurnEnded("other", "kick", shard.ResultOK, time.Second)
		place, _ := copyLedger(t, b, a, Place{})
		a.Count("b", Totals{Events: 30, Requests: 4, Limited: 1})
		if _, n := copyLedger(t, b, a, place); n != 0 {
			t.Errorf("an idle node has %d new periods", n)
		}
		next := NewRecorder(fsm.NodeRef{ID: "joe", Inc: 2})
		next.Count("b", Totals{Events: 5})
		for _, from := range []*Recorder{b, stale, b} {
			copyLedger(t, next, from, Place{})
		}
		for _, span := range []time.Duration{time.Hour, 24 * time.Hour} {
			s := next.Ledger.Series("b", "", span)
			want := admin.Point{Events: 35, Runs: 3, Failures: 1, Requests: 4, Limited: 1}
			last := s.Points[len(s.Points)-1]
			if total(s) != want || last.Runs != 3 || last.P50MS < 90 || last.P50MS > 110 || last.P95MS < 900 {
				t.Errorf("%s: %+v, the last %+v", span, total(s), last)
			}
			if s.StepMS*int64(len(s.Points)) != span.Milliseconds() || len(s.Handlers) != 2 || s.Handlers[0].Name != "ban" {
				t.Errorf("%s: %d steps of %d ms, %+v", span, len(s.Points), s.StepMS, s.Handlers)
			}
			if got := total(next.Ledger.Series("b", "ban", span)); got != (admin.Point{Runs: 2, Failures: 1}) {
				t.Errorf("%s of a handler: %+v", span, got)
			}
		}
	})
}

func TestLedgerIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := NewRecorder(joe), NewRecorder(mike)
		for range 26 * 60 {
			time.Sleep(time.Minute)
			a.TurnEnded("b", "ban", shard.ResultOK, 0)
		}
		for i := range 2 * maxPeriodHandlers {
			a.TurnEnded("b", fmt.Sprint(i), shard.ResultOK, 0)
		}
		if _, n := copyLedger(t, b, a, Place{}); n != 60+96 {
			t.Errorf("%d periods", n)
		}
		if s := b.Ledger.Series("b", "", time.Hour); total(s).Runs != 60+2*maxPeriodHandlers || len(s.Handlers) != maxPeriodHandlers {
			t.Errorf("%+v of %d handlers", total(s), len(s.Handlers))
		}
		var many []Period
		for i := range maxPeriods + 1 {
			many = append(many, Period{periodKey: periodKey{fsm.NodeRef{ID: "x", Inc: uint64(i)}, "b", time.Now().Unix(), 60}})
		}
		if b.Ledger.Take(many); len(b.Ledger.periods) != maxPeriods {
			t.Errorf("%d periods", len(b.Ledger.periods))
		}
	})
}

// TestWarningsByCause: errors that always differ take few places, and leave the count of a frequent one alone.
func TestWarningsByCause(t *testing.T) {
	r := NewRecorder(joe)
	warn := func(err string) {
		r.warn(admin.Happening{AtMS: 1, Kind: admin.HappenedWarning, Code: "x", Error: err, Times: 1})
	}
	for i := range 30 {
		warn(fmt.Sprint("no row ", i))
	}
	for c := 'a'; c <= 'z'; c++ {
		warn(string(c))
	}
	news := r.Report(Place{}).News
	frequent := func(h admin.Happening) bool { return h.Error == "no row 29" && h.Times == 30 }
	if len(news) != maxCauses || !slices.ContainsFunc(news, frequent) {
		t.Errorf("%+v", news)
	}
}
