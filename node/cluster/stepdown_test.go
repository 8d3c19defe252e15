package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/botnode/botnode/consensus"
)

// flakyLeadership is a leadership that fails to go somewhere else a few times.
type flakyLeadership struct {
	leader   string
	failures int
}

func (s *flakyLeadership) Leader() consensus.Leader {
	return consensus.Leader{ID: s.leader, Known: s.leader != ""}
}

func (s *flakyLeadership) TransferLeadership(context.Context, string) error {
	if s.failures--; s.failures >= 0 {
		return consensus.ErrRestoring
	}
	s.leader = "mike"
	return nil
}

// TestALeaderThatLeavesTriesAgain: that its leadership can't go for the moment, since
// it restores or since the others lag, is no reason to wait until somebody takes it.
func TestALeaderThatLeavesTriesAgain(t *testing.T) {
	t.Parallel()
	s := &flakyLeadership{leader: "joe", failures: 2}
	if err := stepDown(t.Context(), "joe", s); err != nil || s.leader != "mike" {
		t.Errorf("%s leads: %v", s.leader, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := stepDown(ctx, "joe", &flakyLeadership{leader: "joe", failures: 1}); !errors.Is(err, context.Canceled) || !errors.Is(err, consensus.ErrRestoring) {
		t.Errorf("it gave up: %v", err)
	}
}
