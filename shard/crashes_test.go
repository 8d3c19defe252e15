package shard

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestRestartIsAwaitedWhoeverNoticesTheEndFirst(t *testing.T) {
	for _, c := range []struct {
		name                          string
		inLog, noted, linked, stopped bool
		restarted                     bool
		after                         time.Duration
		want                          uint32
	}{
		{name: "alive", linked: true},
		{name: "silent"},
		{name: "only the link has noticed", noted: true, want: 1},
		{name: "only the log has the end", inLog: true, linked: true, want: 1},
		{name: "noted, and the link isn't dropped yet", inLog: true, noted: true, linked: true, want: 1},
		{name: "both have it", inLog: true, noted: true, want: 1},
		{name: "stopped as planned", inLog: true, linked: true, stopped: true},
		{name: "ended before this process began", inLog: true},
		{name: "ended long ago", inLog: true, noted: true, after: RestartWait},
		{name: "restarted", inLog: true, noted: true, restarted: true},
	} {
		simtest.Sub(t, c.name, func(t *testing.T) {
			machine := fsm.NewMachine()
			p := newFakeProposer(machine)
			m := NewManager(Options{
				Self: refJoe, Machine: machine, Proposer: p, Cluster: fakeCluster{},
				Linked:  func(process fsm.NodeRef) bool { return c.linked && process == refMike },
				Stopped: func(process fsm.NodeRef) bool { return c.stopped && process == refMike },
			})
			p.do(&fsm.Up{Node: refJoe})
			p.do(&fsm.Up{Node: refMike})
			if c.inLog {
				p.do(&fsm.Down{Node: refMike})
			}
			if c.noted {
				m.NoteUnplannedEnd(refMike)
			}
			if c.restarted {
				p.do(&fsm.Up{Node: fsm.NodeRef{ID: refMike.ID, Inc: refMike.Inc + 1}})
			}
			time.Sleep(c.after) // on the virtual clock
			if got := m.awaitedRestarts(); got != c.want {
				t.Errorf("%d restarts are awaited, want %d", got, c.want)
			}
		})
	}
}
