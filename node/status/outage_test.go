package status

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// TestSilentSince: a process's silence counts for a Grant that follows it, even if the process answers again by then,
// or its node runs another one.
func TestSilentSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(mike)
		want := func(what string, since time.Time) {
			t.Helper()
			if got := r.SilentSince(joe, time.Now()); !got.Equal(since) {
				t.Errorf("%s: silent since %v, want %v", what, got, since)
			}
		}
		r.LinkUp(joe)
		want("linked", time.Time{})
		frozen := time.Now()
		r.LinkDown(joe, frozen)
		time.Sleep(1300 * time.Millisecond)
		want("frozen", frozen)
		r.LinkUp(joe)
		want("just thawed", frozen)
		time.Sleep(time.Minute)
		want("thawed long ago", time.Time{})
		killed := time.Now()
		r.LinkDown(joe, killed)
		time.Sleep(2 * keepSilent)
		next := joe
		next.Inc++
		r.LinkUp(next)
		want("started again", killed)
	})
}

// TestOutage: the cluster was down only while no node had a leader.
func TestOutage(t *testing.T) {
	const minute = 60_000
	for what, tt := range map[string]struct {
		own   time.Duration // since a leader answered this node's previous process; 0 for never
		other *Lapse
		want  time.Duration
	}{
		"all ended together":          {3 * time.Minute, &Lapse{BeganMS: 3 * minute}, 3 * time.Minute},
		"this node ended earlier":     {time.Hour, &Lapse{BeganMS: 3 * minute}, 3 * time.Minute},
		"the other ended earlier":     {3 * time.Minute, &Lapse{BeganMS: 60 * minute}, 3 * time.Minute},
		"the other is new":            {3 * time.Minute, &Lapse{}, 3 * time.Minute},
		"the other went on":           {3 * time.Minute, &Lapse{BeganMS: 61 * minute, EndedMS: 60 * minute}, 0},
		"the other's version is old":  {3 * time.Minute, nil, 0},
		"a new cluster":               {0, &Lapse{}, 0},
		"the clock has been set back": {-time.Hour, &Lapse{}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := NewRecorder(mike)
			if tt.own != 0 {
				r.AnsweredBefore(time.Now().Add(-tt.own))
			}
			r.LeaderAnswered(true)
			r.IntersectLapse(tt.other)
			r.NoteOutage()
			changes, since := r.UpdateAfter(Cursor{}).Happenings, r.SilentSince(joe, time.Now())
			if tt.want == 0 {
				if len(changes) > 0 || !since.IsZero() {
					t.Errorf("%s: %+v, silent since %v", what, changes, since)
				}
				return
			}
			if len(changes) != 1 || changes[0].Kind != api.HappenedDown ||
				changes[0].AtMS-changes[0].SinceMS != tt.want.Milliseconds() {
				t.Errorf("%s: %+v, want an outage of %v", what, changes, tt.want)
			}
			if got := time.Since(since); got != tt.want {
				t.Errorf("%s: silent for %v, want %v", what, got, tt.want)
			}
		})
	}
}
