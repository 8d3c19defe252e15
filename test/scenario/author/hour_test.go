package author

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var full = flag.Bool("full", false, "100,000 timers and 1,000 draws, in place of a short form")

// ringTime is how long a timer's function runs, so that a change can come meanwhile.
const ringTime = 20 * time.Millisecond

// alarm is what a timer's function is given.
type alarm struct{ ID, Version int }

// alarms sets timers for "set FROM COUNT BEGIN EVERY": one each so many milliseconds. "change FROM
// COUNT" takes each tenth of them back, and replaces the one after it. The store counts what
// became of each.
func alarms() *botnode.Bot {
	b := botnode.New()
	botnode.NewTimer(b, "ring", func(c *botnode.Context, a alarm) error {
		if a.ID%50 == 7 && c.Attempt() == 1 {
			return errors.New("asleep")
		}
		if c.Now().Before(c.Scheduled()) {
			if err := c.KV().Add("early", 1); err != nil {
				return err
			}
		}
		time.Sleep(ringTime)
		return errors.Join(c.KV().Add("rung", 1), c.KV().Add(rung(a), 1))
	})
	botnode.On(b, "set", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		var from, count, begin, every int
		if n, _ := fmt.Sscanf(e.Content, "set %d %d %d %d", &from, &count, &begin, &every); n != 4 {
			return nil
		}
		for id := from; id < from+count; id++ {
			at := time.UnixMilli(int64(begin + id*every))
			if err := untyped.Timer("ring").At(c, at, alarm{ID: id, Version: 1}, botnode.TimerKey(strconv.Itoa(id))); err != nil {
				return err
			}
		}
		return nil
	})
	botnode.On(b, "change", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		var from, count int
		if n, _ := fmt.Sscanf(e.Content, "change %d %d", &from, &count); n != 2 {
			return nil
		}
		for id := from; id < from+count; id += 10 {
			if err := errors.Join(takeBack(c, id), replace(c, id+1)); err != nil {
				return err
			}
		}
		return nil
	}, botnode.InOrder(botnode.Unordered))
	return b
}

func rung(a alarm) string { return fmt.Sprintf("rung/%d/%d", a.ID, a.Version) }

func takeBack(c *botnode.Context, id int) error {
	there, err := untyped.Timer("ring").Cancel(c, strconv.Itoa(id))
	if err != nil || !there {
		return err
	}
	return c.KV().Put(fmt.Sprintf("back/%d", id), nil)
}

// replace sets a timer anew that hasn't rung.
func replace(c *botnode.Context, id int) error {
	_, err := c.KV().Get(rung(alarm{id, 1}))
	if !errors.Is(err, botnode.ErrNotFound) {
		return err
	}
	if err := c.KV().Put(fmt.Sprintf("replaced/%d", id), nil); err != nil {
		return err
	}
	return untyped.Timer("ring").After(c, time.Minute, alarm{ID: id, Version: 2}, botnode.TimerKey(strconv.Itoa(id)))
}

// TestAnHourOfTimers: each rings once and none early, but for those that were taken back or replaced, which never do.
// Timers are changed at the moment at which they are due, and the leader and the shard's owner are killed in turn.
func TestAnHourOfTimers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		timers, length, kills := 3000, 12*time.Second, 5
		if *full {
			timers, length, kills = 100_000, time.Hour, 25
		}
		const batch = 100
		c := start(t, alarms, setup{nodes: 3})
		c.ctx = t.Context() // the test is longer than others
		begin, every := time.Now().Add(10*time.Second), length/time.Duration(timers)
		for from := 0; from < timers; from += 1000 {
			c.sayf("set %d %d %d %d", from, 1000, begin.UnixMilli(), every.Milliseconds())
		}
		c.settle()
		c.Skip(time.Until(begin))
		for from := 0; from < timers; from += batch {
			middle := begin.Add(every * time.Duration(from+batch/2))
			time.Sleep(middle.Sub(c.Now()) + rand.N(4*ringTime) - 2*ringTime)
			c.sayf("change %d %d", from, batch)
			if between := timers / kills; from%between == batch {
				victim, _ := c.leader()
				if owner, _ := c.Owner(0); from/between%2 == 1 { // there is a leader, so no error
					victim = owner
				}
				time.Sleep(rand.N(2 * ringTime))
				c.restart(victim)
			}
		}
		time.Sleep(batch * every)
		must(t, c.Advance(c.ctx, 2*time.Minute)) // for those that were put off
		back, replaced := c.judgeTimers(timers)
		if back == 0 || replaced == 0 {
			t.Errorf("%d timers were taken back and %d replaced: there is nothing to judge", back, replaced)
		}
		t.Logf("%d timers, %d of them taken back and %d replaced", timers, back, replaced)
	})
}

// judge looks at what became of each timer, and whether the nodes agree.
func (c *cluster) sayf(format string, args ...any) {
	c.say(sim.Say{Content: fmt.Sprintf(format, args...)})
}

// judgeTimers looks at what became of each timer, and whether the nodes come to the same state.
func (c *cluster) judgeTimers(timers int) (back, replaced int) {
	c.t.Helper()
	c.settle()
	must(c.t, c.View(func(b *fsm.Bot) { back, replaced = judgeBot(c.t, b, timers) }))
	wait.For(c.t, "the nodes agree", func() error {
		states := make(map[string]bool)
		for _, id := range c.Living() {
			var digest string
			index := c.Node(id).View(func(s *fsm.State) { digest = s.Digest().String() })
			states[fmt.Sprint(digest, " at ", index)] = true
		}
		return wait.That(len(states) == 1, "they have %v", states)
	})
	return back, replaced
}

func judgeBot(t *testing.T, b *fsm.Bot, timers int) (back, replaced int) {
	t.Helper()
	has := func(format string, args ...any) string {
		item, there := b.KVGet(fmt.Sprintf(format, args...))
		if there && len(item.Value) == 0 {
			return "1"
		}
		return string(item.Value)
	}
	for id := range timers {
		want := []string{"1", ""}
		switch {
		case has("back/%d", id) != "":
			want = []string{"", ""}
			back++
		case has("replaced/%d", id) != "":
			want = []string{"", "1"}
			replaced++
		}
		if got := []string{has("%s", rung(alarm{id, 1})), has("%s", rung(alarm{id, 2}))}; got[0] != want[0] ||
			got[1] != want[1] {
			t.Errorf("timer %d has rung %q times, want %q", id, got, want)
		}
	}
	if sum := has("rung"); sum != strconv.Itoa(timers-back) || has("early") != "" || b.TimerCount() > 0 ||
		b.DeadCount() > 0 {
		t.Errorf("%s timers have rung, want %d; %q early, %d are left, %d given up", sum, timers-back, has("early"),
			b.TimerCount(), b.DeadCount())
	}
	return back, replaced
}
