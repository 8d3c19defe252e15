package story

import (
	"testing"
	"time"
)

func TestRequestsKeepTheFirstAndTheLast(t *testing.T) {
	t.Parallel()
	const n = 1000
	var l Requests
	for i := range n {
		l.Observe(Request{Began: time.Unix(int64(i), 0)}, ForResponse)
		l.Observe(Request{Began: time.Unix(int64(i), 0), Code: i}, "")
	}
	var run Run
	if waits := l.CopyTo(&run); waits != "" || len(run.Requests) != MaxRequests || run.Omitted != n-MaxRequests {
		t.Fatalf("%d requests and %d omitted, waiting for %q", len(run.Requests), run.Omitted, waits)
	}
	for i, r := range run.Requests {
		if want := i + i/(MaxRequests/2)*(n-MaxRequests); r.Code != want {
			t.Errorf("request %d is number %d, want %d", i, r.Code, want)
		}
	}
}
