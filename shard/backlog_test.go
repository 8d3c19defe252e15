package shard

import (
	"context"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// TestFullBacklogKeepsItsSession: nothing is read, and yet a connection that ends is found
// and resumed; a session that Discord ends has its successor only when there is room.
func TestFullBacklogKeepsItsSession(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		open := make(one)
		m, p, d := connectedTo(t, sim.Options{
			Latency: -1,
			Guilds:  4, PadMessages: 1100, ReplayBuffer: -1, HeartbeatInterval: time.Second,
			HeartbeatTolerance: time.Minute,
			IdentifyWindow:     time.Millisecond,
		}, open, 1<<20)
		p.do(&fsm.Interests{Bot: "default", List: []fsm.Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"save"}}}})
		left := func() int {
			n, _ := pending(p.machine)
			return n
		}
		status := func() Status { return m.Status()[testRef] }
		const messages = 30_000
		load := d.StartLoad(sim.Load{Kind: "message", Rate: 1e6, N: messages})
		wait.Until(t, "the backlog is full", func() bool { return status().Full })
		must(t, load.Wait())
		if n := left(); n > messages/10 {
			t.Errorf("%d events are pending", n)
		}

		must(t, d.Inject(sim.Fault{Kind: "cut"}))
		wait.Until(t, "the session is resumed", func() bool {
			return len(d.Ledger().Resumes()) > 0 && status().Phase == protocol.Live
		})

		for _, kind := range []string{"expire", "cut"} {
			must(t, d.Inject(sim.Fault{Kind: kind}))
		}
		wait.Until(t, "the session's end is on record", func() bool { return session(m) == "" })
		if n := len(d.Ledger().Identifies()); n != 1 || !status().Full {
			t.Errorf("%d sessions were begun; full: %v", n, status().Full)
		}

		close(open)
		wait.Until(t, "the next session", func() bool {
			return session(m) != "" && left() == 0 && status().Phase == protocol.Live
		})
		if n := len(d.Ledger().Identifies()); n != 2 {
			t.Errorf("%d sessions were begun, want 2", n)
		}
	})
}

// one lets a run succeed for each value, and all once it is closed.
type one chan struct{}

func (o one) Handle(ctx context.Context, _ Delivery) Outcome {
	select {
	case <-o:
		return Outcome{}
	case <-ctx.Done():
		return Outcome{Err: ctx.Err()}
	}
}

func (one) Policy(string) HandlerPolicy { return HandlerPolicy{} }

// TestFullBacklogIsLogged: the log says that nothing is read as soon as the status does, though
// handlers that go on have made some room in the next moment.
func TestFullBacklogIsLogged(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		handlers := make(one)
		m, p, d := connectedTo(t,
			sim.Options{Latency: -1, Guilds: 4, PadMessages: 1100, IdentifyWindow: time.Millisecond}, handlers, 1<<20)
		p.do(&fsm.Interests{Bot: "default", List: []fsm.Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"save"}}}})
		full := func() bool { return m.Status()[testRef].Full }
		d.StartLoad(sim.Load{Kind: "message", Rate: 1e6, N: 5000})
		wait.Until(t, "the backlog is full", full)
		load := func() (bytes int64) {
			m.o.Machine.View(func(_ uint64, s *fsm.State) { bytes = s.Bot("default").BacklogBytes() })
			return bytes
		}
		// Each acknowledgement is awaited: hundreds that are still on their way would make room for the shard to be
		// read.
		for before := load(); before > 9<<20/10; before = load() {
			handlers <- struct{}{}
			wait.Until(t, "the run is acknowledged", func() bool { return load() != before })
		}
		if !full() {
			t.Fatal("the shard is read again")
		}
		wait.Until(t, "the log says so", func() bool { return len(p.coded("backlog_full")) == 1 })
	})
}

func TestBacklogLevels(t *testing.T) {
	t.Parallel()
	was := backlogFits
	for i, c := range []struct {
		bytes int64
		want  backlogLevel
	}{
		{49, backlogFits},
		{50, backlogGrows},
		{45, backlogGrows},
		{100, backlogFull},
		{70, backlogFull},
		{50, backlogGrows},
		{45, backlogGrows},
		{40, backlogFits},
	} {
		if was = levelOf(was, c.bytes, 100, false); was != c.want {
			t.Fatalf("step %d: %d %% is %d, want %d", i, c.bytes, was, c.want)
		}
	}
	if levelOf(backlogGrows, 76, 100, true) != backlogFull {
		t.Error("nothing is read, and it isn't full")
	}
	if levelOf(backlogFits, 1<<40, 0, false) != backlogFits {
		t.Error("without a bound it is full")
	}
}
