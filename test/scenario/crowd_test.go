//go:build unix

package scenario

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// setTimers has crowdbot set a timer for each of the channels of a guild.
func (c *cluster) setTimers(guild sim.ID, due time.Time, channels []sim.ID) {
	c.T.Helper()
	text := fmt.Sprint("!timers ", due.UnixMilli())
	for _, channel := range channels {
		text += fmt.Sprint(" ", channel)
	}
	_, err := c.Sim.Say(sim.Say{Guild: guild, Content: text})
	c.Must(err)
}

// askAsPerson asks in one of three ways, by n, and returns how long the answer took.
func (c *cluster) askAsPerson(n int, guild, channel sim.ID) time.Duration {
	c.T.Helper()
	const patience = time.Minute
	asked := time.Now()
	if n%3 == 2 {
		ctx, cancel := context.WithTimeout(c.T.Context(), 3*time.Second) // Discord takes no later answer
		defer cancel()
		command, err := c.Sim.Interact(sim.Interact{Guild: guild, Channel: channel, Name: "work"})
		c.Must(err)
		_, _ = command.Answer(ctx) // without an answer the time is too long
		return time.Since(asked)
	}
	question := fmt.Sprint([]string{"!reply ", "!announce "}[n%3], n, ".")
	answer := fmt.Sprint([]string{"replied ", "announced "}[n%3], n, ".")
	_, err := c.Sim.Say(sim.Say{Guild: guild, Channel: channel, Content: question})
	c.Must(err)
	for time.Since(asked) < patience {
		time.Sleep(200 * time.Millisecond) // the ledger is long, and has the exact time
		if shown := c.Visible(answer); len(shown) > 0 {
			return shown[0].At.Sub(asked)
		}
	}
	return patience
}

// TestPeopleGoBeforeACrowd has a timer for each channel come due at once. Meanwhile people ask, in channels whose
// own reminders still wait. The short form has fewer timers, and gives their function less time.
func TestPeopleGoBeforeACrowd(t *testing.T) {
	run(t, func(t *testing.T) {
		o, env := testcluster.Options(3), []string{"CROWDBOT_TIMEOUT=2s"}
		o.GlobalLimit, o.NoRouteLimits, o.Guilds, o.Channels = 50, false, 6, 50
		if long() {
			o.Guilds, env = 200, nil
		}
		c := newCluster(t, o)
		c.Program.Bot, c.Env = testbot.Crowd, env
		c.keepGlobalLimit()
		c.Three()
		guilds, timers := c.Sim.GuildIDs(), o.Guilds*o.Channels
		due := time.Now().Add(time.Second + time.Duration(len(guilds))*20*time.Millisecond)
		for _, guild := range guilds {
			c.setTimers(guild, due, c.Sim.TextChannels(guild))
		}
		wait.Until(t, "the crowd begins", func() bool { return len(c.Visible("reminder")) > 0 })
		var waits []time.Duration
		tick := time.NewTicker(700 * time.Millisecond) // no multiple of the limit's second
		defer tick.Stop()
		for n := 0; c.Bot().Unacked > 0 && time.Since(due) < time.Minute+time.Duration(timers)*time.Second/30; n++ {
			guild := guilds[n%len(guilds)]
			waits = append(waits, c.askAsPerson(n, guild, c.Sim.TextChannels(guild)[o.Channels-1-n%o.Channels]))
			<-tick.C
		}

		reminders, channels := c.Visible("reminder"), map[sim.ID]bool{}
		for _, p := range reminders {
			channels[p.Channel] = true
		}
		took, sum := reminders[len(reminders)-1].At.Sub(due), c.Summary()
		pace, replayed := float64(sum.Posted-len(waits)/3)/took.Seconds(), len(c.Visible("reminder, replayed true"))
		slices.Sort(waits)
		t.Logf("FIGURE %d timers at once: %d shown in %d channels within %v, %.1f messages a second with the "+
			"people's; "+
			"%d dead letters, %d replayed, %d 429s; %d people waited %v (p50), %v at most",
			timers, len(reminders), len(channels), took.Round(time.Second), pace, c.Bot().DeadLetters, replayed,
			sum.Statuses[429], len(waits), waits[len(waits)/2].Round(time.Millisecond),
			slices.Max(waits).Round(time.Millisecond))
		if len(reminders) != timers || len(channels) != timers || replayed+sum.Deduped+sum.Statuses[429] > 0 {
			t.Errorf("each timer is to run once, and to cost one request: %d repeats", sum.Deduped)
		}
		// 45 of the 50 places are used, each for 1.1 s.
		if pace < 0.85*45/1.1 || slices.Max(waits) > 1500*time.Millisecond {
			t.Error("the crowd is too slow, or people wait too long")
		}
		c.Emptied()
	})
}
