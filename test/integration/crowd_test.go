//go:build unix

package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// threeCrowdBots starts three nodes of crowdbot that keep a global limit of 50.
func threeCrowdBots(t *testing.T, o sim.Options, env ...string) *cluster {
	c := newCluster(t, o)
	c.env = env
	c.config = c.file("botnode.yaml",
		fmt.Sprintf("bots: {default: {discord_api: %q, rest_per_second: 50}}\n", c.sim.APIURL()))
	for _, id := range []string{"joe", "mike", "robert"} {
		c.Launch(c.New(id), program(t, "./test/integration/crowdbot"))
		c.WaitServing(id)
	}
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	return c
}

// setTimers has crowdbot set a timer for each of the channels of a guild.
func (c *cluster) setTimers(guild sim.ID, due time.Time, channels []sim.ID) {
	c.t.Helper()
	text := fmt.Sprint("!timers ", due.UnixMilli())
	for _, channel := range channels {
		text += fmt.Sprint(" ", channel)
	}
	_, err := c.sim.Say(sim.Say{Guild: guild, Content: text})
	must(c.t, err)
}

// visible returns the messages of the bot that begin with a prefix.
func (c *cluster) visible(prefix string) []sim.Posted {
	return slices.DeleteFunc(c.sim.Ledger().Posted(), func(p sim.Posted) bool {
		return p.Deduped || !strings.HasPrefix(p.Content, prefix)
	})
}

// askAsPerson asks in one of three ways, by n, and returns how long the answer took.
func (c *cluster) askAsPerson(n int, guild, channel sim.ID) time.Duration {
	c.t.Helper()
	const patience = time.Minute
	asked := time.Now()
	if n%3 == 2 {
		ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second) // Discord takes no later answer
		defer cancel()
		command, err := c.sim.Interact(sim.Interact{Guild: guild, Channel: channel, Name: "work"})
		must(c.t, err)
		_, _ = command.Answer(ctx) // without an answer the time is too long
		return time.Since(asked)
	}
	question := fmt.Sprint([]string{"!reply ", "!announce "}[n%3], n, ".")
	answer := fmt.Sprint([]string{"replied ", "announced "}[n%3], n, ".")
	_, err := c.sim.Say(sim.Say{Guild: guild, Channel: channel, Content: question})
	must(c.t, err)
	for time.Since(asked) < patience {
		<-time.After(200 * time.Millisecond) // the ledger is long, and has the exact time
		if shown := c.visible(answer); len(shown) > 0 {
			return shown[0].At.Sub(asked)
		}
	}
	return patience
}

// TestPeopleGoBeforeACrowd has a timer for each channel come due at once. Meanwhile people ask, in channels whose
// own reminders still wait. The short form has fewer timers, and gives their function less time.
func TestPeopleGoBeforeACrowd(t *testing.T) {
	o, env := simOptions(3), []string{"CROWDBOT_TIMEOUT=2s"}
	o.GlobalLimit, o.NoRouteLimits, o.Guilds, o.Channels = 50, false, 6, 50
	if long() {
		o.Guilds, env = 200, nil
	}
	c := threeCrowdBots(t, o, env...)
	guilds, timers := c.sim.GuildIDs(), o.Guilds*o.Channels
	due := time.Now().Add(time.Second + time.Duration(len(guilds))*20*time.Millisecond)
	for _, guild := range guilds {
		c.setTimers(guild, due, c.sim.TextChannels(guild))
	}
	c.poll("the crowd begins", time.Minute, func() error { return yes(len(c.visible("reminder")) > 0, "not yet") })
	var waits []time.Duration
	tick := time.NewTicker(700 * time.Millisecond) // no multiple of the limit's second
	defer tick.Stop()
	for n := 0; c.bot().Unacked > 0 && time.Since(due) < time.Minute+time.Duration(timers)*time.Second/30; n++ {
		guild := guilds[n%len(guilds)]
		waits = append(waits, c.askAsPerson(n, guild, c.sim.TextChannels(guild)[o.Channels-1-n%o.Channels]))
		<-tick.C
	}

	reminders, channels := c.visible("reminder"), map[sim.ID]bool{}
	for _, p := range reminders {
		channels[p.Channel] = true
	}
	took, sum := reminders[len(reminders)-1].At.Sub(due), c.brief()
	pace, replayed := float64(sum.Posted-len(waits)/3)/took.Seconds(), len(c.visible("reminder, replayed true"))
	slices.Sort(waits)
	t.Logf("FIGURE %d timers at once: %d shown in %d channels within %v, %.1f messages a second with the people's; "+
		"%d dead letters, %d replayed, %d 429s; %d people waited %v (p50), %v at most",
		timers, len(reminders), len(channels), took.Round(time.Second), pace, c.deadLetters(), replayed,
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
}

// TestWaitingOutlivesPauses pauses the runner four times while a timer, an announcement and a reply wait for
// Discord's limit. None of them is to blame for that.
func TestWaitingOutlivesPauses(t *testing.T) {
	parallel(t)
	o := simOptions(1)
	o.Guilds = 3 // a death counts against the first event of each
	c := threeCrowdBots(t, o)
	must(t, c.sim.Inject(sim.Fault{Kind: "rest_429", Bucket: "messages.create", Count: 1000, MS: 4000}))
	guilds := c.sim.GuildIDs()
	c.setTimers(guilds[0], time.Now(), c.sim.TextChannels(guilds[0])[:1])
	for i, text := range []string{"!announce it", "!reply it"} {
		_, err := c.sim.Say(sim.Say{Guild: guilds[1+i], Content: text})
		must(t, err)
	}
	c.poll("all three wait", 30*time.Second, func() error { return yes(c.brief().Statuses[429] >= 3, "not yet") })
	for range 4 {
		runner := c.OwnerOf(0)
		c.Stop(runner)
		<-time.After(2500 * time.Millisecond)
		c.Cont(runner)
		c.WaitServed()
	}
	must(t, c.sim.Inject(sim.Fault{Kind: "clear"}))
	c.poll("nothing waits", time.Minute, func() error { return yes(c.bot().Unacked == 0, "not yet") })
	for _, text := range []string{"reminder", "announced it", "replied it"} {
		if n := len(c.visible(text)); n != 1 {
			t.Errorf("%q is shown %d times", text, n)
		}
	}
	c.Emptied()
}
