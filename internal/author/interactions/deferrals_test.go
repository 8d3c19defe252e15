package interactions

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDeferralIsSentOnceAtItsEarliestTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var d Deferrals
		var sent atomic.Int32
		send := func() bool {
			sent.Add(1)
			<-time.After(time.Second)
			return true
		}
		d.Plan(1, time.Minute, send)
		d.Plan(1, time.Second, send)
		d.Plan(1, time.Minute, send)
		d.Plan(2, time.Second, send)
		d.Plan(3, time.Second, func() bool { return false })
		if d.Cancel(2) {
			t.Error("a plan counts as a deferral")
		}
		<-time.After(1500 * time.Millisecond)
		if !d.Plan(1, 0, send) || !d.Cancel(1) || !d.Cancel(1) || d.Cancel(3) {
			t.Error("exactly the accepted deferral should count, also while it is being sent")
		}
		<-time.After(TokenWindow + time.Second)
		if d.Cancel(1) || len(d.all) > 0 {
			t.Errorf("%d deferrals are kept after their tokens have expired", len(d.all))
		}
		d.Plan(4, time.Second, send)
		d.Close()
		d.Plan(5, time.Second, send)
		<-time.After(time.Minute)
		if n := sent.Load(); n != 1 {
			t.Errorf("%d deferrals were sent", n)
		}
	})
}

func TestFlushSendsOnlyWhatIsOwed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var d Deferrals
		defer d.Close()
		var sent atomic.Int32
		send := func() bool {
			<-time.After(time.Second)
			sent.Add(1)
			return true
		}
		d.Owe(1, 0, send)
		d.Owe(2, time.Minute, send)
		d.Owe(3, time.Minute, send)
		d.Plan(4, time.Minute, send)
		d.Cancel(3)
		synctest.Wait() // the first is on its way
		d.Flush()
		if n := sent.Load(); n != 2 || !d.Cancel(1) || !d.Cancel(2) {
			t.Errorf("%d deferrals were sent, want the first two", n)
		}
	})
}

func TestExcusedTimeDelaysADeferral(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start, sent := time.Now(), make(chan time.Duration, 1)
		stallEnds := start.Add(5 * time.Second)
		d := &Deferrals{Excused: func(since time.Time) time.Duration {
			return max(0, min(time.Since(since), stallEnds.Sub(since)))
		}}
		defer d.Close()
		d.Plan(1, 2*time.Second, func() bool {
			sent <- time.Since(start)
			return true
		})
		if after := <-sent; after != 7*time.Second {
			t.Errorf("sent after %v, want 2 s after a stall of 5 s", after)
		}
	})
}
