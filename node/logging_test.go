package node_test

import (
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/logtest"
)

// TestQuietWithoutAMajority: the log says once a minute that there is none, and nothing
// else again and again.
func TestQuietWithoutAMajority(t *testing.T) {
	t.Parallel()
	s := logtest.New(t)
	l, ctx := logged(t, s, "joe", "mike", "robert")
	leader, err := l.WaitLeader(ctx)
	must(t, err)
	for _, id := range l.Living() {
		if id != leader {
			l.Kill(id)
		}
	}
	before := len(s.Since(0))
	said := func() (times int) {
		for _, line := range s.Since(before) {
			if line["code"] == "no_quorum" {
				times++
			}
		}
		return times
	}
	until(ctx, t, "the log says that there is no majority", func() bool { return said() > 0 })
	settled := len(s.Since(0))
	time.Sleep(5 * time.Second) // several elections that come to nothing
	if more := s.Since(settled); len(more) > 1 || said() != 1 {
		t.Errorf("%d more lines within five seconds: %v", len(more), more)
	}
	if all := s.Since(before); len(all) > 15 {
		t.Errorf("%d lines: %v", len(all), all)
	}
}
