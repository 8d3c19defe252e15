//go:build unix

package scenario

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// cacheOf is a node's statistics of one kind of cached objects.
func (c *cluster) cacheOf(id, kind string) api.CacheStats {
	c.T.Helper()
	var all []api.CacheStats
	c.Must(c.Request(http.MethodGet, id, "/v1/cache/stats", nil, &all))
	for _, s := range all {
		if s.Kind == kind {
			return s
		}
	}
	c.T.Fatalf("no kind %s in %+v", kind, all)
	return api.CacheStats{}
}

// TestConfigurationChangesWhileTheBotRuns applies files to a cluster of three
// under load: limits, cache policies and presence without a new session, intents
// by one new session of each shard after the other.
func TestConfigurationChangesWhileTheBotRuns(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three("--intents", "guilds,guild_messages,message_content,guild_members")
		id := c.Follower()
		if out := c.OK(id, "config", "show"); !strings.Contains(out, "# revision 1") {
			t.Errorf("config show: %s", out)
		}

		// What can't change is refused as a whole.
		bad := c.File("shards.yaml", "bots: {default: {shards: 4, max_attempts: 9}}\n")
		c.Refused(id, 1, []string{"shards: can't change this setting from 0-2/3", "botnode reshard --to N"}, "config",
			"apply", bad)
		c.Refused(id, 2, []string{`did you mean "max_attempts"`}, "config", "apply",
			c.File("typo.yaml", "bots: {default: {max_atempts: 9}}\n"))
		if out := c.OK(id, "config", "show"); strings.Contains(out, "max_attempts: 9") ||
			!strings.Contains(out, "# revision 1") {
			t.Errorf("a refused file has changed something: %s", out)
		}

		// Without a new session.
		before := c.cacheOf(id, "members")
		live := c.File("live.yaml", `bots:
  default:
    max_attempts: 9
    rest_per_second: 400
    presence: {status: dnd}
    caches: {members: {max: 7, filter: "user.bot == false"}, emojis: off}
`)
		c.Load(3*time.Second, func() {
			if out := c.OK(id, "config", "apply", live); !strings.Contains(out, "revision 2") ||
				!strings.Contains(out, "+ max_attempts: 9") {
				t.Errorf("config apply: %s", out)
			}
		})
		for _, id := range c.Alive() {
			wait.For(t, "the caches follow", func() error {
				m, e := c.cacheOf(id, "members"), c.cacheOf(id, "emojis")
				return wait.That(m.Count == 7 && !m.Sweeping && e.Count == 0 && m.Evicted > 0, "%+v %+v", m, e)
			})
		}
		after := c.cacheOf(id, "members")
		if after.Bytes >= before.Bytes || before.Count <= 7 ||
			after.Policy != "bounded 7 objects if user.bot == false" {
			t.Errorf("members: %+v, before %+v", after, before)
		}
		c.WaitPresence("dnd", 3)
		c.Unharmed() // no second IDENTIFY of any shard
		c.Emptied()

		// Intents: new sessions take over from one shard's after the other, under load.
		intents := c.File("intents.yaml", "bots: {default: {intents: [guilds, guild_messages, message_content]}}\n")
		begun := time.Now()
		c.OK(id, "config", "apply", intents)
		want := int64(discord.IntentGuilds | discord.IntentGuildMessages | discord.IntentMessageContent)
		most := 0
		c.Load(3*time.Second, func() {
			wait.Within(t, "every session has the new intents", 2*time.Minute, func() error {
				without, have := 0, 0
				for _, sh := range c.Status().Shards {
					if sh.State != "ready" {
						without++
					}
				}
				most = max(most, without)
				for _, s := range c.Sim.LiveSessions() {
					if s.Connected && s.Intents == want {
						have++
					}
				}
				return wait.That(have == 3, "%d sessions of 3", have)
			})
		})
		c.OneSessionEach() // Discord keeps none of the old ones
		c.WaitReady()
		took := time.Since(begun)
		bot := c.Bot()
		s := c.Sim.Ledger().Summary()
		if bot.Gaps != 0 || s.Identifies != 6 || most > 0 {
			t.Errorf("%d gap records, %d IDENTIFYs; at most %d shards without a session at a time", bot.Gaps,
				s.Identifies, most)
		}
		c.Load(3*time.Second, func() {})
		c.SameDigests()
		// A node that comes later has the configuration, too, and its sessions the presence.
		c.Kill9(id)
		c.Restart(id)
		c.WaitReady()
		if out := c.OK(id, "config", "show"); !strings.Contains(out, "# revision 3") ||
			!strings.Contains(out, "max_attempts: 9") {
			t.Errorf("after a restart: %s", out)
		}
		if s := c.Sim.Ledger().Summary(); s.Identifies != 6 || len(s.Unanswered) > 0 || len(s.Duplicated) > 0 {
			t.Errorf("at the end: %+v", c.Summary())
		}
		t.Logf("FIGURE configuration: members %d -> %d, %d -> %d bytes; three shards got new sessions one by one in "+
			"%v, at most %d at a time; %d IDENTIFYs, %d gaps; %d pings: 0 lost 0 doubled",
			before.Count, after.Count, before.Bytes, after.Bytes, took.Round(time.Millisecond), most, s.Identifies,
			bot.Gaps, c.Sim.Ledger().Summary().Sent)
	})
}

// WaitPresence waits until n sessions that live were told of a status.
func (c *cluster) WaitPresence(status string, n int) {
	c.T.Helper()
	told := func() (count int) {
		for _, s := range c.Sim.Ledger().Sessions() {
			for _, note := range s.Notes {
				if note.What == "presence" && note.More == status {
					count++
				}
			}
		}
		return count
	}
	wait.For(c.T, "presences", func() error { return wait.That(told() >= n, "%d of %d", told(), n) })
	if told() != n {
		c.T.Errorf("%d presences were sent, want %d", told(), n)
	}
}

// TestIntentsThatDiscordRefusesCostNothing changes to intents that the bot may not have: the
// status says so, every shard goes on with the session that it has, and the way back mends it.
func TestIntentsThatDiscordRefusesCostNothing(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.Options(2)
		o.DisallowedIntents = int64(discord.IntentGuildPresences)
		c := newCluster(t, o)
		c.Three("--intents", "guilds,guild_messages,message_content")
		id := c.Leader()
		c.While(func() {
			c.OK(id, "config", "apply", c.File("wrong.yaml",
				"bots: {default: {intents: [guilds, guild_messages, message_content, guild_presences]}}\n"))
			wait.For(t, "the status says so", func() error {
				why := c.Bot().RefusedSession
				return wait.That(strings.Contains(why, "4014"), "%q", why)
			})
			c.OK(id, "config", "apply",
				c.File("right.yaml", "bots: {default: {intents: [guilds, guild_messages, message_content]}}\n"))
		})
		c.WaitReady()
		s := c.Sim.Ledger().Summary()
		if bot := c.Bot(); bot.Gaps != 0 || len(s.Duplicated)+len(s.Unanswered) > 0 {
			t.Errorf("%d gaps, %+v", bot.Gaps, c.Summary())
		}
	})
}

// TestConfigIsComparedAndSet lets two operators change one revision over HTTP.
func TestConfigIsComparedAndSet(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		c.Start("joe", "--bootstrap")
		c.WaitReady()
		var first api.BotConfig
		c.Must(c.Request(http.MethodGet, "joe", "/v1/config", nil, &first))
		put := func(change string, rev uint64) error {
			var config map[string]json.RawMessage
			if err := json.Unmarshal(first.Config, &config); err != nil {
				t.Fatal(err)
			}
			var one map[string]json.RawMessage
			if err := json.Unmarshal([]byte(change), &one); err != nil {
				t.Fatal(err)
			}
			maps.Copy(config, one)
			raw, err := json.Marshal(config)
			must(t, err)
			return c.Request(http.MethodPut, "joe", "/v1/config", api.BotConfig{Revision: rev, Config: raw}, nil)
		}
		if err := put(`{"max_attempts":7}`, first.Revision); err != nil {
			t.Fatal(err)
		}
		for what, tt := range map[string]struct {
			err  error
			want string
		}{
			"the second of two": {put(`{"max_attempts":8}`, first.Revision), "412"},
			"an unknown key":    {put(`{"max_atempts":8}`, first.Revision+1), `unknown field`},
			"a wrong filter": {put(`{"caches":{"members":{"mode":"on","filter":"bot = 1"}}}`, first.Revision+1),
				"cache policy of members"},
			"other shards": {put(`{"shards":"9"}`, first.Revision+1), "409"},
			"no address":   {put(`{"api":"discord.com"}`, first.Revision+1), "not an http or https address"},
		} {
			if tt.err == nil || !strings.Contains(tt.err.Error(), tt.want) {
				t.Errorf("%s: %v", what, tt.err)
			}
		}
		var now api.BotConfig
		if err := c.Request(http.MethodGet, "joe", "/v1/config", nil, &now); err != nil ||
			now.Revision != first.Revision+1 || !strings.Contains(string(now.Config), `"max_attempts":7`) {
			t.Errorf("%+v, %v", now, err)
		}
	})
}

// TestJournalFollowsTheConfiguration changes which events readers that follow
// can see, while the handler goes on getting its own.
func TestJournalFollowsTheConfiguration(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		c.Start("joe", "--bootstrap", "--intents", "all")
		c.WaitReady()
		// taken reports whether a change of a channel gets a place in the journal.
		taken := func() bool {
			before := c.Bot().LastPos
			c.Must(c.Sim.Mutate("channel", 1))
			c.WaitRead()
			return c.Bot().LastPos > before
		}
		if !taken() {
			t.Fatal("by default the journal takes nearly everything")
		}
		for _, tt := range []struct {
			journal string
			want    bool
		}{
			{"[typing_start]", false}, {"[channel_create, channel_update, channel_delete]", true},
			{"[guild_update]", false},
		} {
			c.OK("joe", "config", "apply", c.File("journal.yaml", "bots: {default: {journal: "+tt.journal+"}}\n"))
			wait.For(t, "the journal takes "+tt.journal, func() error {
				return wait.That(taken() == tt.want, "%v", !tt.want)
			})
		}
		c.Load(time.Second/2, func() {})
		c.Unharmed()
	})
}
