package transport

import (
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// watcher is a node "w" whose link events can be awaited.
func (n *network) watcher(change func(*Options), timing linkTiming) (*Transport, <-chan LinkEvent) {
	n.t.Helper()
	events := make(chan LinkEvent, 1000)
	tr := n.listen("w", change)
	tr.opts.OnLink, tr.timing = func(e LinkEvent) { events <- e }, timing
	tr.Start()
	return tr, events
}

// await returns the next event, which must be the given one.
func await(t *testing.T, events <-chan LinkEvent, s LinkState, inc uint64) LinkEvent {
	t.Helper()
	select {
	case e := <-events:
		if e.State != s || e.Peer.Incarnation != inc {
			t.Fatalf("got %v of #%d (%v), want %v of #%d", e.State, e.Peer.Incarnation, e.Err, s, inc)
		}
		return e
	case <-time.After(wait.Patience):
		t.Fatalf("no event, want %v of #%d", s, inc)
		return LinkEvent{}
	}
}

func none(t *testing.T, events <-chan LinkEvent, d time.Duration) {
	t.Helper()
	select {
	case e := <-events:
		t.Fatalf("unexpected event %v of %s#%d (%v)", e.State, e.Peer.ID, e.Peer.Incarnation, e.Err)
	case <-time.After(d):
	}
}

// atOnce is await for an event that needs no timer.
func atOnce(t *testing.T, events <-chan LinkEvent, s LinkState, inc uint64) LinkEvent {
	t.Helper()
	begun := time.Now()
	e := await(t, events, s, inc)
	if took := time.Since(begun); took > 0 {
		t.Errorf("%v of #%d after %v", s, inc, took)
	}
	return e
}
