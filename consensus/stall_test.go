package consensus

import (
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestStalledLeaderStepsDown: the leader's line loses large packets, as with a wrong MTU. Its heartbeats arrive and its
// entries don't, so raft alone would keep it in place.
func TestStalledLeaderStepsDown(t *testing.T) {
	t.Parallel()
	var lossy atomic.Value // the node whose large packets are lost
	c := newCluster(t, 3, func(o *Options) {
		id := o.ID
		o.StallTimeout = time.Second
		o.Layer = &line{StreamLayer: o.Layer, drops: func(n int) bool { return n > 1000 && lossy.Load() == id }}
	})
	l := c.Leader()
	lossy.Store(l.id)
	large := "large " + strings.Repeat("x", 2000)
	lost := l.Propose([]byte(large))
	c.eventually("another leader", func() bool { return c.Leader() != l })
	if _, _, err := lost.Result(); !errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("the stalled proposal: %v", err)
	}
	c.commit(large)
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
	t.Parallel()
	const stall = 200 * time.Millisecond
	resume, ended := make(chan struct{}), make(chan error, 1)
	defer close(resume)
	c := newCluster(t, 1, func(o *Options) {
		o.StallTimeout, o.Machine = stall, hangingMachine{o.Machine, resume}
		o.Fatal = func(err error) { ended <- err }
	})
	select {
	case err := <-ended:
		t.Fatalf("an idle leader ended: %v", err)
	case <-time.After((fatalStalls + 1) * stall):
	}
	c.Leader().Propose([]byte("hang"))
	select {
	case err := <-ended:
		if !errors.Is(err, ErrStalled) {
			t.Errorf("it ended with %v", err)
		}
	case <-time.After(patience):
		t.Error("it still leads")
	}
}
