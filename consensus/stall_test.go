package consensus

import (
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestStalledLeaderStepsDown: the leader's line loses large packets, as with a wrong MTU. Its heartbeats arrive and its
// entries don't, so raft alone would keep it in place.
func TestStalledLeaderStepsDown(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var lossy atomic.Value // the node whose large packets are lost
		c := newCluster(t, 3, func(o *Options) {
			id := o.ID
			o.Layer = &line{StreamLayer: o.Layer, drops: func(n int) bool { return n > 1000 && lossy.Load() == id }}
		})
		l := c.Leader()
		lossy.Store(l.id)
		large := "large " + strings.Repeat("x", 2000)
		start := time.Now()
		lost := l.Propose([]byte(large))
		wait.Until(t, "another leader", func() bool { return c.Leader() != l })
		if took := time.Since(start); took > l.Raft.opts.StallTimeout+time.Second {
			t.Errorf("it has led for %v", took)
		}
		if _, _, err := lost.Result(); !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("the stalled proposal: %v", err)
		}
		c.commit(large)
	})
}

// TestFailedLargeRequestExcusesNoStall: requests that are written for long and never answered are no progress.
func TestFailedLargeRequestExcusesNoStall(t *testing.T) {
	t.Parallel()
	const timeout = time.Minute
	var p Progress
	for i, request := range []struct {
		excuses bool
		end     error
	}{
		{true, dialError{errMuted}},
		{true, os.ErrDeadlineExceeded},
		{false, dialError{errMuted}},
		{false, nil},
		{true, nil},
	} {
		p.sending, p.Answered = time.Now().Add(-2*timeout), time.Now()
		if p.receivesMuch(timeout) != request.excuses {
			t.Errorf("request %d excuses a stall: %v", i, !request.excuses)
		}
		p.sent(request.end, timeout)
	}
}

// hangingMachine never returns from the entry "hang".
type hangingMachine struct {
	Machine
	resume <-chan struct{}
}

func (m hangingMachine) Apply(index uint64, entry []byte) any {
	if string(entry) == "hang" {
		<-m.resume
	}
	return m.Machine.Apply(index, entry)
}

// TestStalledSoleVoterEnds: a leader that needs no other node never loses its lease. If its state machine hangs, only
// a new process helps. While it has nothing to do, it isn't stalled.
func TestStalledSoleVoterEnds(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		resume, ended := make(chan struct{}), make(chan error, 1)
		defer close(resume)
		c := newCluster(t, 1, func(o *Options) {
			o.Machine = hangingMachine{o.Machine, resume}
			o.Fatal = func(err error) { ended <- err }
		})
		time.Sleep((fatalStalls + 1) * c.Leader().Raft.opts.StallTimeout)
		if len(ended) > 0 {
			t.Fatalf("an idle leader ended: %v", <-ended)
		}
		c.Leader().Propose([]byte("hang"))
		if err := receive(t, ended); !errors.Is(err, ErrStalled) {
			t.Errorf("it ended with %v", err)
		}
	})
}
