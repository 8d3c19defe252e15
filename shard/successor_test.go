package shard

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// recorder notes what its handler gets, by guild.
type recorder struct {
	mu   sync.Mutex // guards seen
	seen map[discord.Snowflake][]string
}

func (r *recorder) Handle(_ context.Context, d Delivery) Outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen[d.Entry.Guild] = append(r.seen[d.Entry.Guild], d.Entry.Type+" "+string(d.Entry.Raw))
	return Outcome{}
}

func (*recorder) Policy(string) HandlerPolicy { return HandlerPolicy{} }

func (r *recorder) of(g discord.Snowflake) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.seen[g])
}

// told are the types that TestSessionIsSucceeded compares.
var told = []string{
	discord.EventMessageCreate, discord.EventGuildMemberUpdate, discord.EventGuildMemberAdd, discord.EventGuildMemberRemove,
	discord.EventGuildRoleCreate, discord.EventGuildRoleUpdate, discord.EventChannelCreate, discord.EventChannelUpdate, discord.EventPresenceUpdate,
}

// TestSessionIsSucceeded: sessions that are told of everything sooner or later take over from
// each other under load. Each event of each guild is handled once, in its order.
func TestSessionIsSucceeded(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := busyWorld(t)
		ids := []string{session(w.m)}
		for rev := range uint64(4) {
			w.p.do(&fsm.Succession{Bot: "default", Rev: rev, Total: 1, Shards: []uint32{0}, On: true})
			wait.Until(t, "another session has taken over", func() bool { return session(w.m) != ids[len(ids)-1] })
			ids = append(ids, session(w.m))
		}
		w.judge(1, 50)
	})
}

// A repair has a shard's guilds in memory twice, so renewing all shards at once would double a node's memory.
func TestShardsOfANodeAreRenewedInTurn(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := busyWorld(t)
		w.p.do(&fsm.Succession{Bot: "default", Total: 2, On: true})
		isSettled := func() (is bool) {
			w.m.o.Machine.View(func(_ uint64, s *fsm.State) {
				b := s.Bot("default")
				is = b.Layout == 2 && !slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.IsRenewing() })
			})
			return is
		}
		wait.Until(t, "the bot has two shards", isSettled)
		identifies := w.d.Ledger().Summary().Identifies
		w.p.do(&fsm.Succession{Bot: "default", Rev: 1, Total: 2, Shards: []uint32{0, 1}, On: true})
		wait.Until(t, "both shards are renewed", func() bool {
			successors := 0
			for _, s := range w.m.Status() {
				if s.Next != protocol.Idle {
					successors++
				}
			}
			if successors > 1 {
				t.Fatalf("%d shards have a successor at once", successors)
			}
			return isSettled()
		})
		if got := w.d.Ledger().Summary().Identifies - identifies; got != 2 {
			t.Errorf("%d IDENTIFYs, want one for each shard", got)
		}
		w.judge(2, 50)
	})
}

func TestBotsDontWaitForEachOthersRepairs(t *testing.T) {
	m, _ := newTestManager(t, &BotOptions{Name: "default"})
	takesTurn := func(bot string) bool {
		return newOwnerLoop(m, &BotOptions{Name: bot}, fsm.ShardRef{Bot: bot, Shard: testShard}).takeRepairTurn()
	}
	got := []bool{takesTurn("one"), takesTurn("one"), takesTurn("other")}
	if want := []bool{true, false, true}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestBotGrows: the same while the bot gets two shards, and then four.
func TestBotGrows(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := busyWorld(t)
		for rev, total := range []uint32{2, 4} {
			w.p.do(&fsm.Succession{Bot: "default", Rev: uint64(rev), Total: total, On: true})
			wait.Until(t, "the bot has its new shards", func() (grown bool) {
				w.m.o.Machine.View(func(_ uint64, s *fsm.State) { grown = s.Bot("default").Layout == total })
				return grown
			})
		}
		w.judge(4, 50)
	})
}

// TestBotGrowsByItself: a bot that gains guilds all the time gets shards for them, and no guild
// misses an event or has one twice. Discord begins no session with more than 20 guilds.
func TestBotGrowsByItself(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		w := busyWorldOf(t, sim.Options{GuildsPerShard: 10, MaxGuildsPerShard: 20})
		layout := uint32(1)
		for len(w.d.GuildIDs()) < 35 {
			guild, before := discord.Snowflake(w.d.AddGuild(4)), layout
			wait.Until(t, "the new guild is served", func() bool { return len(w.handled.of(guild)) > 0 })
			wait.Until(t, "no shard has more guilds than Discord allows", func() bool {
				w.m.o.Machine.View(func(_ uint64, s *fsm.State) { layout = s.Bot("default").Layout })
				return len(w.d.GuildIDs()) <= 15*int(layout)
			})
			if layout != before {
				t.Logf("%d shards with %d guilds", layout, len(w.d.GuildIDs()))
			}
		}
		w.judge(4, 1)
	})
}

// busy is a bot under load whose sessions are told of everything sooner or later.
type busy struct {
	t       *testing.T
	m       *Manager
	p       *fakeProposer
	d       *sim.Server
	handled *recorder
	log     *witness
	loads   []*sim.Running
}

func busyWorld(t *testing.T) *busy {
	t.Helper()
	return busyWorldOf(t, sim.Options{})
}

func busyWorldOf(t *testing.T, o sim.Options) *busy {
	t.Helper()
	o.Latency, o.Guilds, o.Members, o.IdentifyWindow = -1, 8, 8, time.Millisecond
	o.SessionLag, o.ReplayBuffer, o.KeepHappened = 250*time.Millisecond, -1, true
	w := &busy{t: t, handled: &recorder{seen: make(map[discord.Snowflake][]string)}, log: &witness{seen: make(map[discord.Snowflake][]string)}}
	w.m, w.p, w.d = connectedTo(t, o, w.handled, 0)
	w.p.do(&fsm.Rules{N: fsm.KnownRules})
	var list []fsm.Interest
	for _, kind := range told {
		list = append(list, fsm.Interest{Type: kind, Handlers: []string{"save"}})
	}
	w.p.do(&fsm.Interests{Bot: "default", List: list})
	w.m.o.Machine.Observe(w.log)
	for kind, rate := range map[string]float64{"message": 200, "member": 50, "mixed": 50} {
		w.loads = append(w.loads, w.d.StartLoad(sim.Load{Kind: kind, Rate: rate}))
	}
	return w
}

// judge ends the load and compares what was applied and handled with what happened, which is so
// many events in each guild at least.
func (w *busy) judge(sessions, events int) {
	w.t.Helper()
	for _, l := range w.loads {
		if err := l.Stop(); err != nil {
			w.t.Error(err)
		}
	}
	if gaps := gapsOf(w.m); gaps != 0 {
		w.t.Errorf("%d gaps", gaps)
	}
	wait.Until(w.t, "the old sessions are over", func() bool { return len(w.d.LiveSessions()) == sessions })
	for _, g := range w.d.GuildIDs() {
		var want []string
		for _, h := range w.d.Happened(g) {
			if slices.Contains(told, h.Kind) {
				want = append(want, h.Kind+" "+string(h.Data))
			}
		}
		id := discord.Snowflake(g)
		wait.Until(w.t, "all is handled", func() bool { return len(w.handled.of(id)) >= len(want) })
		if got := w.log.of(id); len(want) < events || !slices.Equal(got, want) {
			w.t.Errorf("guild %s: %d events happened, %d were applied, or in another order", id, len(want), len(got))
		}
		if got := len(w.handled.of(id)); got != len(want) {
			w.t.Errorf("guild %s: %d events happened, %d were handled", id, len(want), got)
		}
	}
}

// witness notes the events of the journal, by guild.
type witness recorder

func (w *witness) Applied(_ uint64, c fsm.Changes) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range c.Added {
		w.seen[e.Guild] = append(w.seen[e.Guild], e.Type+" "+string(e.Raw))
	}
}

func (*witness) Restored(uint64) {}

func (w *witness) of(g discord.Snowflake) []string { return (*recorder)(w).of(g) }

func gapsOf(m *Manager) (n uint64) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) { n = s.Bot("default").GapCount })
	return n
}
