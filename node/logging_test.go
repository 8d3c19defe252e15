package node_test

import (
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestQuietWithoutAMajority: the log says once a minute that there is none, and nothing
// else again and again.
func TestQuietWithoutAMajority(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := logtest.New(t)
		o := keeperOptions(t, "", nil)
		o.Logger = s.Logger
		l, ctx := labtest.Settled(t, o, "joe", "mike", "robert")
		leader, _ := labtest.Leader(ctx, t, l)
		for _, id := range labtest.Others(l, leader) {
			l.Kill(id)
		}
		before := len(s.Since(0))
		said := func() int { return len(coded(s, "no_quorum")) }
		wait.Until(t, "the log says that there is no majority", func() bool { return said() > 0 })
		settled := len(s.Since(0))
		time.Sleep(5 * time.Second) // several elections that come to nothing
		if more := s.Since(settled); len(more) > 1 || said() != 1 {
			t.Errorf("%d more lines within five seconds: %v", len(more), more)
		}
		if all := s.Since(before); len(all) > 15 {
			t.Errorf("%d lines: %v", len(all), all)
		}
	})
}
