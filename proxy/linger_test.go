package proxy

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

func onLingerBed(t *testing.T, test func(*bed, *fakeCopy)) {
	onBed(t, bedOptions{nodes: 1, guilds: 1}, func(_ *testing.T, b *bed) {
		b.api = newFakeAPI(b)
		s := b.nodes[0].supervise(bedSecret, link.Settings{Overlap: true, LingerMS: 10_000, VoiceLingerMS: 20_000})
		s.confirms, s.process = true, "main"
		c := s.launch()
		c.gets("active")
		test(b, c)
	})
}

// deploy replaces a copy that has so many open waits.
func (c *fakeCopy) deploy(waits int) *fakeCopy {
	c.t.Helper()
	c.b.restartWorker()
	next := c.s.launch()
	next.gets("active")
	for _, want := range []string{link.OpPause, link.OpLinger} {
		if m, err := c.addon.Receive(wait.Patience); m.Op != want {
			c.t.Fatalf("%+v, %v; want %s", m, err, want)
		}
	}
	c.tell(link.Message{Op: link.OpOpen, Waits: waits})
	return next
}

func TestLingeringEnds(t *testing.T) {
	for name, tc := range map[string]struct {
		waits int
		then  func(old, next *fakeCopy)
		after time.Duration
	}{
		"nothing is open":    {0, func(_, _ *fakeCopy) {}, 0},
		"the last wait ends": {1, func(old, _ *fakeCopy) { old.tell(link.Message{Op: link.OpOpen}) }, 5 * time.Second},
		"the bound":          {1, func(_, _ *fakeCopy) {}, 10 * time.Second},
		"a third lingers":    {1, func(_, next *fakeCopy) { next.deploy(1).deploy(1) }, 0},
		"an operator": {1, func(old, _ *fakeCopy) {
			ref := fsm.ConsumerRef{Bot: bedBot, Consumer: fsm.WorkerConsumer}
			old.b.must(&fsm.EndLingering{ConsumerRef: ref, ID: old.id})
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			onLingerBed(t, func(b *bed, old *fakeCopy) {
				tc.then(old, old.deploy(tc.waits))
				began := time.Now()
				if stop := old.exit(); stop.Copy != old.id || time.Since(began).Round(time.Second) != tc.after {
					b.t.Errorf("after %v: %+v", time.Since(began), stop)
				}
			})
		})
	}
}

func TestVoiceLingersLongerAndIsLeft(t *testing.T) {
	onLingerBed(t, func(b *bed, old *fakeCopy) {
		guild := guildID(0)
		old.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d","channel_id":"7"}`, guild))
		b.spokenNext(0)
		b.emit(discord.EventVoiceServerUpdate, guild, fmt.Appendf(nil, `{"guild_id":"%d"}`, guild))
		old.done(old.gets("run VOICE_SERVER_UPDATE"))
		wait.Until(b.t, "the report", b.workerHasFinishedAll)
		next, began := old.deploy(0), time.Now()
		b.say(guild, "skip")
		old.done(old.gets("run skip"))
		next.gets("hold skip", "run 0, drop 1")
		old.exit()
		left := fmt.Sprint(b.spokenNext(1))
		if time.Since(began).Round(time.Second) != 20*time.Second || !strings.Contains(left, `"channel_id":null`) {
			b.t.Errorf("after %v: %s", time.Since(began), left)
		}
	})
}

// A bot joins its permanent channels at its start.
func TestJoinWaitsUntilTheCopyServes(t *testing.T) {
	onLingerBed(t, func(b *bed, old *fakeCopy) {
		old.s.busy = true
		b.restartWorker()
		next := old.s.launch()
		next.send(discord.OpVoiceStateUpdate, fmt.Sprintf(`{"guild_id":"%d","channel_id":"7"}`, guildID(0)))
		synctest.Wait()
		if len(b.spoke) > 0 {
			b.t.Fatalf("the old copy would get the answers to %v", b.spoke)
		}
		next.tell(link.Message{Op: link.OpReady, Shards: []int{0}})
		b.spokenNext(0)
	})
}

func (b *bed) workerHasFinishedAll() (finished bool) {
	b.nodes[0].View(func(s *fsm.State) { finished = !s.Bot(bedBot).Awaited(s.Bot(bedBot).LastPos) })
	return finished
}
