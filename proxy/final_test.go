package proxy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// onRunningEvent runs a test with a copy that runs the event "a".
func onRunningEvent(t *testing.T, settings link.Settings, test func(b *bed, c *fakeCopy, a tagged)) {
	onBed(t, bedOptions{nodes: 1, guilds: 1}, func(_ *testing.T, b *bed) {
		b.api = newFakeAPI(b)
		s := b.nodes[0].supervise(bedSecret, settings)
		s.confirms = true
		c := s.launch()
		c.gets("active")
		s.awaitOffer()
		b.say(guildID(0), "a")
		if settings.Reruns == link.RerunsNever {
			c.gets("confirm")
		}
		test(b, c, c.gets("run a"))
	})
}

func (c *fakeCopy) tell(m link.Message) {
	_ = c.addon.Send(m)
	synctest.Wait()
}

func TestWhatACrashLeavesToTheNextCopy(t *testing.T) {
	for name, tc := range map[string]struct {
		reruns, op string
		again      bool
	}{
		"interrupted":      {link.RerunsCrash, link.OpBegan, true},
		"waits for a user": {link.RerunsCrash, link.OpFinal, false},
		"has thrown":       {link.RerunsCrash, link.OpError, false},
		"always":           {link.RerunsAlways, link.OpFinal, true},
		"never":            {link.RerunsNever, link.OpBegan, false},
		"never, not begun": {link.RerunsNever, link.OpBeat, true},
	} {
		t.Run(name, func(t *testing.T) {
			onRunningEvent(t, link.Settings{Reruns: tc.reruns}, func(b *bed, c *fakeCopy, a tagged) {
				c.tell(link.Message{Op: tc.op, Event: a.Botnode.Pos})
				c.crash()
				if w := b.nodes[0].worker(); w.Finished(a.Botnode.Pos) == tc.again {
					b.t.Errorf("%+v", w.Progress)
				}
			})
		})
	}
}

func TestEventThatOnlyWaitsIsNoDeadLetter(t *testing.T) {
	onRunningEvent(t, link.Settings{}, func(_ *bed, c *fakeCopy, _ tagged) {
		for range 2 * fsm.AloneAfter {
			c = c.crash()
			c.gets("active", "confirm", "run a")
		}
	})
}

func TestErrorOfARefusedRequestIsNotFinal(t *testing.T) {
	onRunningEvent(t, link.Settings{}, func(b *bed, c *fakeCopy, a tagged) {
		other, _ := b.nodes[0].greet(link.PathAddon, c.key, link.Message{Confirms: true})
		_ = other.Close() // another process of the copy crashes
		synctest.Wait()
		c.wantAnswer(a, "POST", "/channels/1/messages", `{"content":"x"}`, "worker_stopped")
		c.tell(link.Message{Op: link.OpError, Event: a.Botnode.Pos})
		c.crash().gets("active", "confirm", "run a")
	})
}

// The node reads the gateway connection and the link apart, so the close may overtake the word that explains it.
func TestExitOnPurposeIsNoCrash(t *testing.T) {
	onRunningEvent(t, link.Settings{}, func(b *bed, c *fakeCopy, a tagged) {
		b.say(guildID(0), "unread")
		unread := c.gets("run unread")
		c.drop()
		synctest.Wait()
		c.tell(link.Message{Op: link.OpQuit, Event: a.Botnode.Pos, Events: []uint64{a.Botnode.Pos}})
		c.kill()
		c.s.launch()
		if w := b.nodes[0].worker(); w.Crashes != 0 || !w.Finished(a.Botnode.Pos) || w.Finished(unread.Botnode.Pos) {
			b.t.Errorf("%+v", w)
		}
	})
}

func TestExclusiveCopyServesWhileItDrains(t *testing.T) {
	onRunningEvent(t, link.Settings{DrainTimeoutMS: 30_000}, func(b *bed, c *fakeCopy, a tagged) {
		b.restartWorker()
		began := time.Now()
		b.say(guildID(0), "b")
		c.done(c.gets("run b"))
		if waited := time.Since(began); waited > 1200*time.Millisecond {
			b.t.Errorf("an event has waited %v for a slow one", waited)
		}
		c.exit()
		if w := b.nodes[0].worker(); !w.Finished(a.Botnode.Pos) || time.Since(began) < 29*time.Second {
			b.t.Errorf("after %v: %+v", time.Since(began), w)
		}
	})
}
