//go:build unix

package integration

import (
	"cmp"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestLeaderIsStoppedAndGoesOn freezes the leader, owner of a shard, for six
// seconds: no peer sees its connections end, and its own clock does not.
func TestLeaderIsStoppedAndGoesOn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(3))
	c.Three()
	sleeper := c.Leader()
	r := c.While(func() {
		c.Signal(sleeper, syscall.SIGSTOP)
		stopped := time.Now()
		wait.For(t, "the others have its shard", func() error {
			st, err := c.StatusAt(c.Other(sleeper))
			return cmp.Or(err, wait.That(testcluster.Placement(st)[sleeper] == 0, "it still has it"))
		})
		time.Sleep(time.Until(stopped.Add(6 * time.Second))) // the pause is the scenario
		c.Signal(sleeper, syscall.SIGCONT)
		wait.For(t, "the sleeper follows", func() error {
			st, err := c.StatusAt(sleeper)
			return cmp.Or(err, wait.That(st.State == "follower" && !st.Stale, "%s, stale %v", st.State, st.Stale))
		})
	})
	c.WaitReady()
	c.Intact()
	t.Logf("longest silence %v; %d answers made invisible by the nonce", r.Worst, r.Repeats)
}

// TestWaitingOutlivesPauses pauses the runner four times while a timer, an announcement and a reply wait for
// Discord's limit. None of them is to blame for that.
func TestWaitingOutlivesPauses(t *testing.T) {
	t.Parallel()
	o := testcluster.Options(1)
	o.Guilds = 3 // a death counts against the first event of each
	c := newCluster(t, o)
	c.Program.Bot = testbot.Crowd
	c.Config = c.File("botnode.yaml",
		fmt.Sprintf("bots: {default: {discord_api: %q, rest_per_second: 50}}\n", c.Sim.APIURL()))
	c.Three()
	c.Inject(sim.Fault{Kind: "rest_429", Bucket: "messages.create", Count: 1000, MS: 4000})
	guilds := c.Sim.GuildIDs()
	timer := fmt.Sprint("!timers ", time.Now().UnixMilli(), " ", c.Sim.TextChannels(guilds[0])[0])
	for i, text := range []string{timer, "!announce it", "!reply it"} {
		_, err := c.Sim.Say(sim.Say{Guild: guilds[i], Content: text})
		must(t, err)
	}
	refused := 0
	for range 4 {
		wait.Until(t, "all three wait", func() bool { return c.Summary().Statuses[429] >= refused+3 })
		runner := c.OwnerOf(0)
		c.Signal(runner, syscall.SIGSTOP)
		time.Sleep(2500 * time.Millisecond)
		c.Signal(runner, syscall.SIGCONT)
		c.WaitServed()
		refused = c.Summary().Statuses[429]
	}
	c.Inject(sim.Fault{Kind: "clear"})
	wait.Until(t, "nothing waits", func() bool { return c.Bot().Unacked == 0 })
	for _, text := range []string{"reminder", "announced it", "replied it"} {
		if n := len(c.Visible(text)); n != 1 {
			t.Errorf("%q is shown %d times", text, n)
		}
	}
	c.Emptied()
}
