package proxy

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

func TestWhatWaitsForTheFiles(t *testing.T) {
	const commitTakes = 10 * time.Second
	var written atomic.Bool
	commit := func(ctx context.Context) error { return pause.Until(ctx, func() bool { return !written.Load() }) }
	onBed(t, bedOptions{nodes: 1, guilds: 1, commitFiles: commit}, func(t *testing.T, b *bed) {
		b.api = newFakeAPI(b)
		c := b.nodes[0].supervise(bedSecret, link.Settings{Files: []string{"data"}}).launch()
		c.gets("active")
		b.say(guildID(0), "a")
		a := c.gets("run a")
		write := func() {
			written.Store(true)
			time.AfterFunc(commitTakes, func() { written.Store(false) })
		}
		write()
		for _, method := range []string{"GET", "POST"} {
			answer := c.request(a, method, "/channels/1/messages", `{"content":"x"}`)
			if waited := !written.Load(); waited != (method == "POST") {
				t.Fatalf("%s has waited: %v (%s)", method, waited, answer)
			}
		}
		write()
		c.done(a)
		wait.Until(t, "the report", func() bool { return new(b.nodes[0].worker()).Finished(a.Botnode.Pos) })
		if written.Load() {
			t.Error("the event is finished before its writes are committed")
		}
	})
}

func TestEventThatCrashesARelease(t *testing.T) {
	for name, tc := range map[string]struct {
		told  link.Message
		after time.Duration
		again bool
	}{
		"throws":           {link.Message{Op: link.OpError}, 0, true},
		"exits":            {link.Message{Op: link.OpFinal, Exits: true}, 0, true},
		"waits for a user": {link.Message{Op: link.OpFinal}, 0, false},
		"after the trial":  {link.Message{Op: link.OpError}, protocol.TrialTime, false},
	} {
		t.Run(name, func(t *testing.T) {
			onRunningEvent(t, link.Settings{AcceptsDeploys: true, Overlap: true}, func(b *bed, old *fakeCopy, a tagged) {
				old.done(a)
				b.must(&fsm.WriteFiles{Bot: bedBot, To: fsm.ToRelease, ID: 1, Last: true, Sum: fileset.Sum{}.String()},
					&fsm.ReportInstall{
						Bot: bedBot, Node: b.nodes[0].self, Release: 1, ID: 1,
						Install: fsm.Install{State: fsm.InstallDone, Seq: 1},
					})
				c := old.s.launch()
				old.exit()
				for began := time.Now(); time.Since(began) <= tc.after; {
					c.send(discord.OpHeartbeat, "null")
					b.say(guildID(0), "tick")
					c.done(c.skipTo("run tick"))
					_ = pause.For(context.Background(), 7*time.Second)
				}
				b.say(guildID(0), "b")
				tc.told.Event = c.skipTo("run b").Botnode.Pos
				c.tell(tc.told)
				c.crash()
				if w := b.nodes[0].worker(); w.Finished(tc.told.Event) == tc.again {
					b.t.Errorf("%+v", w.Progress)
				}
			})
		})
	}
}

func (c *fakeCopy) skipTo(want string) tagged {
	for e := range c.events {
		if e.String() == want {
			return e
		}
	}
	c.t.Fatalf("the connection has ended before %q", want)
	return tagged{}
}
