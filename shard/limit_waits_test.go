package shard

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestUrgentEntries(t *testing.T) {
	t.Parallel()
	now := time.Now()
	m := &Manager{o: Options{Wall: func() time.Time { return now }}}
	message := func(age time.Duration) string {
		return fmt.Sprintf(`{"id":"%d"}`, uint64(now.Add(-age).UnixMilli()-discord.Epoch)<<22)
	}
	for name, tt := range map[string]struct {
		event, raw string
		read       time.Duration // how long ago
		want       bool
	}{
		"a message":                {event: discord.EventMessageCreate, raw: message(time.Second), want: true},
		"replayed after an outage": {event: discord.EventMessageCreate, raw: message(time.Minute)},
		"a reaction":               {event: "MESSAGE_REACTION_ADD", want: true},
		"an old reaction":          {event: "MESSAGE_REACTION_ADD", read: time.Minute},
		"a deferred command":       {event: discord.EventInteractionCreate, read: time.Minute, want: true},
		"a new member":             {event: "GUILD_MEMBER_ADD"},
		"a schedule":               {event: fsm.EventTick},
		"a timer":                  {event: fsm.EventTimer, raw: `{"value":{"urgent":true}}`},
		"an announced answer":      {event: fsm.EventTimer, raw: `{"urgent":true,"value":{}}`, want: true},
	} {
		if m.urgent(&fsm.Entry{Type: tt.event, Raw: []byte(tt.raw), At: now.Add(-tt.read).UnixMilli()}) != tt.want {
			t.Errorf("%s: urgent is %v", name, !tt.want)
		}
	}
}

func TestFewWaitsOfARunAreUrgent(t *testing.T) {
	t.Parallel()
	w := limitWaits{ctx: newDeadlineContext(t.Context(), time.Now().Add(time.Hour), 0, nil)}
	defer w.ctx.end()
	hurried := false
	urgent, end := w.BeginWait(func() { hurried = true })
	if w.promote(); urgent || !hurried {
		t.Errorf("urgent at first: %v, hurried later: %v", urgent, hurried)
	}
	end()
	for i := range maxUrgentWaits + 1 {
		if urgent, _ := w.BeginWait(func() {}); urgent != (i < maxUrgentWaits) {
			t.Errorf("request %d is urgent: %v", i, urgent)
		}
	}
}

// makeSuspect has three other processes adopt the test's entry in turn and fall silent. Then it comes back.
func makeSuspect(t *testing.T, m *Manager, p *fakeProposer) {
	t.Helper()
	wait.Until(t, "the entry runs here, so that this node sees all of its moves", func() bool {
		_, running := m.Handling()
		return running == 1
	})
	runners := []fsm.NodeRef{{ID: "x", Inc: 1}, {ID: "y", Inc: 1}, {ID: "z", Inc: 1}}
	for _, runner := range runners {
		p.do(&fsm.Up{Node: runner})
	}
	for i, runner := range append(runners, refJoe) {
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: uint64(1 + i), To: runner, Adopt: true})
	}
}

func isMarkedAlone(m *Manager) (yes bool) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		e, ok := s.Bot("default").Entry(testShard, 1)
		yes = ok && e.Alone
	})
	return yes
}

// A suspect isn't marked as running alone while it waits for Discord, and is marked again before its handler goes on.
// Neither that nor the moves before cost one of its three attempts.
func TestWaitingSuspectIsNotBlamed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var failures atomic.Int32
		moved, granted, marked := make(chan struct{}), make(chan struct{}), make(chan bool, 1)
		var alone func() bool
		m, p := started(t, 1, func(d Delivery) Outcome {
			if <-moved; !d.Entry.Alone {
				return Outcome{Err: ErrNotFresh} // it began before the last move
			}
			if failures.Add(1) == 1 {
				end := d.Waits.BeginRequest()
				<-granted
				end()
				marked <- alone()
			}
			return Outcome{Err: errors.New("failed")}
		})
		alone = func() bool { return isMarkedAlone(m) }
		makeSuspect(t, m, p)
		close(moved)
		wait.Until(t, "it waits, and isn't marked", func() bool { return failures.Load() == 1 && !alone() })
		close(granted)
		if !<-marked {
			t.Error("it goes on without the mark")
		}
		wait.Until(t, "it is given up", func() bool { _, dead := pending(m.o.Machine); return dead == 1 })
		if failures.Load() != 3 {
			t.Errorf("it was given up after %d failures, want 3", failures.Load())
		}
	})
}

// Once other runs may begin beside a suspect, the end of a request doesn't mark it as running alone again.
func TestSlowSuspectIsNotMarkedAgain(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		moved, answered, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
		m, p := started(t, 1, func(d Delivery) Outcome {
			if <-moved; !d.Entry.Alone {
				return Outcome{Err: ErrNotFresh} // it began before the last move
			}
			end := d.Waits.BeginRequest()
			<-time.After(2 * time.Second) // Discord is slow
			end()
			close(answered)
			<-done
			return Outcome{}
		})
		defer close(done)
		makeSuspect(t, m, p)
		close(moved)
		<-answered
		if isMarkedAlone(m) {
			t.Error("it is marked again")
		}
	})
}
