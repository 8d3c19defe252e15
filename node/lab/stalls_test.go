package lab

import (
	"testing"
	"time"
)

func TestOnlyStallsAreExcused(t *testing.T) {
	t.Parallel()
	start := time.Unix(1000, 0)
	s, now := &stalls{last: start}, start
	pass := func(checks int, each time.Duration, serving bool) {
		for range checks {
			now = now.Add(each)
			s.checked(now, serving)
		}
	}
	want := func(what string, since time.Time, lost time.Duration) {
		t.Helper()
		if got := s.between(since, now); got != lost {
			t.Errorf("%s: %v excused, want %v", what, got, lost)
		}
	}
	pass(80, stallCheck, true)
	want("a slow handler", start, 0)
	now = now.Add(5 * time.Second)
	want("before the first check after a stall", start, 5*time.Second)
	pass(1, 0, true)
	want("after it", start, 5*time.Second)
	want("since its middle", now.Add(-2*time.Second), 2*time.Second)
	pass(10, stallCheck, true)
	want("since its end", now.Add(-10*stallCheck), 0)
	pass(20, stallCheck, false)
	want("an outage", start, 5*time.Second+20*stallCheck)
}
