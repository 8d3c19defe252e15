//go:build unix

package scenario

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// missChanges makes changes of which the present sessions aren't told.
func (c *cluster) missChanges(change func()) {
	withhold := func(on bool) {
		for _, event := range discord.AllEvents() {
			c.Inject(sim.Fault{Kind: "withhold", Event: event, On: on})
		}
	}
	withhold(true)
	change()
	withhold(false)
}

// The guilds change all the while, and Discord tells the two sessions of that up to 2 s apart.
func TestRenewalRepairsTheCache(t *testing.T) {
	for name, killsOwner := range map[string]bool{"undisturbed": false, "the owner is killed before the repair ends": true} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				o := testcluster.Options(1)
				o.Guilds, o.Members = 60, 100 // the comparison takes several steps
				o.SessionLag, o.ReplayBuffer = 2*time.Second, -1
				c := newCluster(t, o)
				c.Three("--intents", "all")
				left := c.Sim.GuildIDs()[0]
				c.missChanges(func() {
					c.Must(c.Sim.Mutate("mixed", 500))
					c.Must(c.Sim.RemoveGuild(left))
					c.Sim.AddGuild(5)
				})
				changes := c.Sim.StartLoad(sim.Load{Kind: "mixed", Rate: 50})
				c.PingRate = 10
				c.While(func() { c.renew(killsOwner) })
				c.Must(changes.Stop())
				c.wholeWith(1)
				for _, guild := range c.Sim.GuildIDs() {
					c.SameAsTruth(c.Leader(), guild)
				}
				if err := c.Request(http.MethodGet, c.Leader(), "/v1/cache/guilds/"+left.String(), nil, nil); err == nil {
					t.Error("the guild that the bot has left is still cached")
				}
				wantIdentifies := 2
				if killsOwner {
					wantIdentifies++
				}
				if got := c.Sim.Ledger().Summary().Identifies; got != wantIdentifies {
					t.Errorf("%d IDENTIFYs, want %d", got, wantIdentifies)
				}
			})
		})
	}
}

// renew renews shard 0, and may kill its owner between the switch of sessions and the end of the repair.
func (c *cluster) renew(killsOwner bool) {
	owner, session := c.OwnerOf(0), c.Shard(0).SessionID
	asked := c.Other(owner)
	var renewal sync.WaitGroup
	renewal.Go(func() { _ = c.CLI(asked, "shard", "renew", "0") }) // it doesn't wait for a second succession
	if killsOwner {
		tick := time.NewTicker(5 * time.Millisecond) // a repair is over before the usual waits would look
		defer tick.Stop()
		for end := time.Now().Add(time.Minute); c.Shard(0).SessionID == session && time.Now().Before(end); {
			<-tick.C
		}
		c.Kill9(owner)
		c.Restart(owner)
	}
	renewal.Wait()
	wait.For(c.T, "the end of the succession", func() error {
		sh := c.Shard(0)
		return wait.That(sh.SessionID != session && !sh.Succeeding, "%+v", sh)
	})
}

// cachingBot is a worker that counts its listener's calls.
type cachingBot struct {
	intents atomic.Uint64
	calls   atomic.Int32
	process atomic.Pointer[testworker.Process]
}

func (b *cachingBot) script(p *testworker.Process) {
	b.process.Store(p)
	p.Serve(discord.Intents(b.intents.Load()), func(*testworker.Event) error {
		b.calls.Add(1)
		return nil
	})
}

func (b *cachingBot) guild(id sim.ID) testworker.CachedGuild {
	guild, _ := b.process.Load().Cache.Guild(discord.Snowflake(id))
	return guild
}

func TestRenewalRepairsAWorkerWithoutItsListeners(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var bot cachingBot
		bot.intents.Store(uint64(discord.IntentsAll))
		c := clusterWithWorker(t, bot.script, nil)
		guild, process := c.Sim.GuildIDs()[0], bot.process.Load()
		user := c.Sim.Members(guild)[3]
		var channel, role sim.ID
		c.missChanges(func() {
			var err error
			channel, err = c.Sim.CreateChannel(guild, "missed")
			c.Must(err)
			role, err = c.Sim.CreateRole(guild, "missed")
			c.Must(err)
			c.Must(c.Sim.GiveRole(guild, user, role))
		})
		callsBefore := bot.calls.Load()
		c.OK("joe", "shard", "renew", "0")
		c.Say(0, "after the repair")
		wait.Until(t, "the message", func() bool { return bot.calls.Load() > callsBefore })
		cached := bot.guild(guild)
		roles := cached.Roles[discord.Snowflake(user)]
		if cached.Channels[discord.Snowflake(channel)].Name != "missed" || !slices.Contains(roles, discord.Snowflake(role)) {
			t.Errorf("the worker has the channels %v, and the member the roles %v", cached.Channels, roles)
		}
		if calls := bot.calls.Load() - callsBefore; calls != 1 || bot.process.Load() != process {
			t.Errorf("%d calls for one message; restarted: %v", calls, bot.process.Load() != process)
		}
	})
}

// The new version begins at a position before the new session, and has to have the members from its first guilds on.
func TestVersionWithMoreIntentsKnowsAllMembers(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var intents atomic.Uint64
		intents.Store(uint64(discord.IntentsDefault))
		var guild atomic.Uint64
		knownAtFirstEvent := make(chan testworker.CachedGuild, 1)
		c := clusterWithWorker(t, func(p *testworker.Process) {
			asked := discord.Intents(intents.Load())
			report := sync.OnceFunc(func() {
				cached, _ := p.Cache.Guild(discord.Snowflake(guild.Load()))
				knownAtFirstEvent <- cached
			})
			p.Serve(asked, func(*testworker.Event) error {
				if asked == discord.IntentsAll {
					report()
				}
				return nil
			})
		}, []string{"--worker-replay", "all"})
		id := c.Sim.GuildIDs()[0]
		guild.Store(uint64(id))
		intents.Store(uint64(discord.IntentsAll))
		var restart sync.WaitGroup
		restart.Go(func() { c.OK("joe", "restart", "--now") })
		wait.Until(t, "the succession", func() bool { return c.Shard(0).Succeeding })
		c.Say(0, "before the repair")
		restart.Wait()
		truth, _ := c.Sim.Truth(id)
		if known := len((<-knownAtFirstEvent).Roles); known != truth.MemberCount {
			t.Errorf("the worker knows %d of %d members", known, truth.MemberCount)
		}
		c.hasPresences(id)
	})
}

func TestWorkerGetsThePresencesThatWereSentBeforeItsStart(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var bot cachingBot
		bot.intents.Store(uint64(discord.IntentsDefault))
		c := clusterWithWorker(t, bot.script, nil)
		c.OK("joe", "config", "set", "intents=all")
		wait.Until(t, "the new session", func() bool { return c.Bot().OldIntents == 0 && !c.Shard(0).Succeeding })
		bot.intents.Store(uint64(discord.IntentsAll))
		c.OK("joe", "restart", "--now")
		c.hasPresences(c.Sim.GuildIDs()[0])
	})
}

// hasPresences checks that the cache has as many presences of a guild as Discord.
func (c *cluster) hasPresences(guild sim.ID) {
	c.T.Helper()
	truth, _ := c.Sim.Truth(guild)
	var presences []any
	c.Must(c.Request(http.MethodGet, c.Leader(), fmt.Sprintf("/v1/cache/guilds/%d/presences", guild), nil, &presences))
	if len(presences) != len(truth.Presences) || len(presences) == 0 {
		c.T.Errorf("%d of %d presences are cached", len(presences), len(truth.Presences))
	}
}

func TestRestartedWorkerHasTheNumberOfMembersWithoutTheirIntent(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var newest atomic.Pointer[testworker.Process]
		c := clusterWithWorker(t, func(p *testworker.Process) {
			newest.Store(p)
			time.Sleep(time.Second / 2) // as a library takes to load
			p.Serve(discord.IntentsDefault, func(*testworker.Event) error { return nil })
		}, nil)
		id := c.Sim.GuildIDs()[0]
		c.idleFor(6 * time.Minute)
		_, err := c.Sim.Join(id)
		c.Must(err)
		c.OK("joe", "restart", "--now")
		truth, _ := c.Sim.Truth(id)
		if cached, _ := newest.Load().Cache.Guild(discord.Snowflake(id)); cached.MemberCount != truth.MemberCount {
			t.Errorf("the worker counts %d of %d members", cached.MemberCount, truth.MemberCount)
		}
	})
}
