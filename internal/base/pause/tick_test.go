package pause

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTicksFallOnBeats(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct{ start, period, first time.Duration }{
		{70 * ms, Beat, Beat},
		{70 * ms, time.Second, time.Second},
		{199 * ms, Beat, 2 * Beat},
		{70 * ms, 50 * ms, 120 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			zero := time.Now()
			<-time.After(tc.start)
			tick := NewTicker(tc.period)
			defer tick.Stop()
			for i := range time.Duration(3) {
				if got, want := (<-tick.C).Sub(zero), tc.first+i*tc.period; got != want {
					t.Errorf("%+v: tick at %v, want %v", tc, got, want)
				}
			}
		})
	}
}
