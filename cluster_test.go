package botnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"
	"go.opentelemetry.io/otel/trace"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/tracingtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// noted runs a bot on one node, and collects what its handlers note. A handler that runs again notes the same line.
type noted struct {
	*lab.Lab
	t   *testing.T
	ctx context.Context
	bot *Bot // of the present process

	mu    sync.Mutex
	lines map[string]bool
}

func startNoted(t *testing.T, register func(*noted, *Bot)) *noted {
	t.Helper()
	return startTuned(t, nil, register)
}

// startTuned is startNoted with other options of the node.
func startTuned(t *testing.T, tune func(string, *node.Options), register func(*noted, *Bot)) *noted {
	t.Helper()
	n := &noted{t: t, lines: make(map[string]bool)}
	n.Lab, n.ctx = labtest.Settled(t, lab.Options{
		Discord: sim.Options{Latency: -1, Guilds: 1, Members: 6, Shards: 1, IdentifyWindow: time.Millisecond},
		Tune:    tune,
		Program: func(string) node.Program {
			n.bot = New()
			register(n, n.bot)
			return Program(n.bot).Program
		},
	}, "joe")
	return n
}

func (n *noted) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *noted) note(words ...any) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines[strings.TrimSpace(fmt.Sprintln(words...))] = true
	return nil
}

func (n *noted) all() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Sorted(maps.Keys(n.lines))
}

// await waits until a handler has noted these words.
func (n *noted) await(words ...any) {
	n.t.Helper()
	line := strings.TrimSpace(fmt.Sprintln(words...))
	wait.For(n.t, "a handler notes "+line, func() error {
		return wait.That(slices.Contains(n.all(), line), "only %q", n.all())
	})
}

func (n *noted) say(content string) *sim.Said {
	n.t.Helper()
	d := n.Discord()
	said, err := d.Say(sim.Say{User: d.Members(d.GuildIDs()[0])[0], Content: content})
	n.must(err)
	return said
}

func (n *noted) cacheProblems() []api.Problem {
	n.t.Helper()
	st, err := n.Node("joe").Status(n.ctx)
	n.must(err)
	return slices.DeleteFunc(st.Problems, func(p api.Problem) bool { return p.Code != "caches_differ" })
}

// TestTimerHandle: a timer has the origin of its event, sets itself again, and is canceled by a handler or a Store.
func TestTimerHandle(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var count TimerHandle[int]
		n := startNoted(t, func(n *noted, b *Bot) {
			count = NewTimer(b, "count", func(c *Context, left int) error {
				_ = n.note("count", left, c.Origin())
				switch {
				case left < 0:
					return errors.New("stays fired")
				case left > 0:
					return count.After(c, 0, left-1, TimerKey("counter"))
				}
				return nil
			})
			On(b, "start", func(c *Context, e gateway.EventMessageCreate) error {
				if e.Content == "start" {
					return count.At(c, c.Now(), 2, TimerKey("counter"))
				}
				if was, err := count.Cancel(c, "later"); err != nil || !was {
					return err
				}
				return count.After(c, 0, 0)
			})
		})
		guild := n.Discord().GuildIDs()[0]
		said := n.say("start")
		origin := Origin{snowflake.ID(guild), snowflake.ID(said.Channel), snowflake.ID(n.Discord().Members(guild)[0])}
		n.await("count", 0, origin)

		store := n.bot.Store(n.ctx)
		cancel := func(key string, want bool) {
			t.Helper()
			if was, err := count.Cancel(store, key); was != want || err != nil {
				t.Errorf("canceling %s: %v, %v; want %v", key, was, err, want)
			}
		}
		n.must(count.After(store, time.Hour, 7, TimerKey("waiting")))
		cancel("waiting", true)
		cancel("waiting", false)
		n.must(count.After(store, 0, -1, TimerKey("fired")))
		n.await("count", -1, Origin{})
		cancel("fired", true)
		cancel("fired", false)

		n.must(count.After(store, time.Hour, 7, TimerKey("later")))
		n.say("cancel")
		wait.Until(t, "no timer is left", func() bool {
			left, err := store.timers("count", "")
			return err == nil && len(left) == 0
		})
	})
}

func TestInvitationsAndRemovals(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := startNoted(t, func(n *noted, b *Bot) {
			On(b, "hello", func(c *Context, e gateway.EventGuildCreate) error {
				return n.note("invited", e.ID, c.Invited())
			})
			On(b, "bye", func(_ *Context, e gateway.EventGuildDelete) error {
				return n.note("removed", e.ID, !e.Unavailable)
			})
		})
		d := n.Discord()
		first, second := d.GuildIDs()[0], d.AddGuild(2)
		n.await("invited", first, false)
		n.await("invited", second, true)

		n.must(d.Inject(sim.Fault{Kind: "guild_outage", Guild: second, On: true}))
		n.await("removed", second, false)
		n.must(d.Inject(sim.Fault{Kind: "guild_outage", Guild: second}))
		n.await("invited", second, false)

		n.Kill("joe")
		n.must(d.Inject(sim.Fault{Kind: "expire"}))
		third := d.AddGuild(2)
		n.must(d.RemoveGuild(second))
		n.must(n.Restart(n.ctx, "joe"))
		n.await("invited", third, true)
		n.await("removed", second, true)
		n.must(n.WaitSettled(n.ctx))
		if slices.Contains(n.all(), fmt.Sprint("invited ", first, " true")) {
			t.Errorf("the first guild counts as an invitation: %q", n.all())
		}
	})
}

func noteOldMessages(n *noted, b *Bot) {
	OnUpdate(b, "deleted", func(_ *Context, old *dgo.Message, _ gateway.EventMessageDelete) error {
		if old == nil {
			return n.note("deleted an unknown message")
		}
		return n.note("deleted", old.Content)
	})
	OnUpdate(b, "purged", func(_ *Context, old *[]dgo.Message, _ gateway.EventMessageDeleteBulk) error {
		return n.note("purged", len(*old), (*old)[0].Content, (*old)[1].Content)
	})
}

func TestProgramAsksForTheMessageCache(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := startNoted(t, func(n *noted, b *Bot) {
			b.Caches = map[cache.Kind]int{cache.Messages: 3}
			noteOldMessages(n, b)
		})
		if !n.bot.intents().Has(discord.IntentMessageContent) || len(n.cacheProblems()) > 0 {
			t.Errorf("intents %v, problems %v", n.bot.intents(), n.cacheProblems())
		}
		evicted, one, two, three := n.say("evicted"), n.say("one"), n.say("two"), n.say("three")
		n.must(n.Discord().DeleteMessage(three.Channel, three.ID))
		n.await("deleted three")
		_, err := n.Emit(discord.EventMessageDeleteBulk, map[string]any{
			"guild_id": n.Discord().GuildIDs()[0], "channel_id": one.Channel,
			"ids": []sim.ID{two.ID, one.ID, evicted.ID},
		})
		n.must(err)
		n.await("purged 2 one two")
	})
}

// TestMessagesAreNotCachedUnasked: the status says so, also once a newer program asks for them.
func TestMessagesAreNotCachedUnasked(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var caches map[cache.Kind]int
		n := startNoted(t, func(n *noted, b *Bot) {
			b.Caches = caches
			noteOldMessages(n, b)
		})
		warns := func(message, hint string) {
			t.Helper()
			p := n.cacheProblems()
			if len(p) != 1 || !strings.Contains(p[0].Message, message) || !strings.Contains(p[0].Hint, hint) {
				t.Errorf("problems: %+v, want one with %q and %q", p, message, hint)
			}
		}
		said := n.say("secret")
		n.must(n.Discord().DeleteMessage(said.Channel, said.ID))
		n.await("deleted an unknown message")
		warns("handler deleted, purged", "Bot.Caches")

		n.Kill("joe")
		caches = map[cache.Kind]int{cache.Messages: 500}
		n.must(n.Restart(n.ctx, "joe"))
		warns("needs the cache of messages", "`botnode config set 'caches.messages={max: 500}'`")
	})
}

// TestTimersOfAnotherVersion: the status tells when the new version starts, and none of them runs with zeros.
func TestTimersOfAnotherVersion(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type before struct{ Coins int }
		type after struct{ Amount int }
		register := func(b *Bot) { onTimer(b, "pay", func(*Context, before) error { return nil }) }
		n := startNoted(t, func(_ *noted, b *Bot) { register(b) })
		n.must(n.bot.Store(n.ctx).setTimerAfter("pay", time.Hour, before{7}))
		for range timerPageSize {
			n.must(n.bot.Store(n.ctx).setTimerAfter("pay", 24*time.Hour, before{7}))
		}

		n.Kill("joe")
		register = func(b *Bot) {
			onTimer(b, "pay", func(_ *Context, v after) error {
				t.Errorf("it runs with %+v", v)
				return nil
			})
		}
		n.must(n.Restart(n.ctx, "joe"))
		want := fmt.Sprintf("%d timers of function pay", timerPageSize+1)
		wait.Until(t, "the status names them", func() bool {
			st, _ := n.Node("joe").Status(n.ctx) // on error it has no problems
			return slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
				return p.Code == "timers_unreadable" && strings.Contains(p.Message, want) &&
					strings.Contains(p.Message, `"Coins"`)
			})
		})
		n.Skip(2 * time.Hour)
		wait.Until(t, "the due one is given up", func() (dead bool) {
			_, _ = n.Node("joe").Bot("default", func(b *fsm.Bot) { dead = b.DeadCount() == 1 })
			return dead
		})
	})
}

func TestTaskWritesToTheNodesLog(t *testing.T) {
	t.Parallel()
	core, logs := observer.New(zap.InfoLevel)
	n, err := node.New(node.Options{
		ID: "joe", Memory: node.NewMemory(), ClusterAddr: "127.0.0.1:0", Bots: []*node.Bot{{Name: "shop", Token: "t"}}, Logger: zap.New(core),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Kill() }()
	b := New()
	rt := newRuntime(b, "shop")
	rt.attach(n)
	defer rt.close()
	(&Task{bot: b}).Logger().Info("shard is here", "shard", 3)
	if logs.FilterMessage("shard is here").FilterField(zap.String("bot", "shop")).FilterField(zap.Int64("shard", 3)).Len() != 1 {
		t.Errorf("the log has %+v", logs.All())
	}
}

func TestHandlersContextCarriesItsSpan(t *testing.T) {
	collector := tracingtest.New(t)
	env := map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": collector.URL,
		"OTEL_EXPORTER_OTLP_HEADERS":  "Connection=close", // an open socket of the kernel would stop the virtual clock
	}
	simtest.Run(t, func(t *testing.T) {
		tune := func(_ string, o *node.Options) { o.TracingEnv = func(name string) string { return env[name] } }
		n := startTuned(t, tune, func(_ *noted, b *Bot) {
			later := NewTimer(b, "later", func(*Context, int) error { return nil })
			On(b, "greet", func(c *Context, e gateway.EventMessageCreate) error {
				if e.Author.Bot {
					return nil
				}
				_, query := trace.SpanFromContext(c).TracerProvider().Tracer("sql").Start(c, "SELECT")
				query.End()
				if err := c.Reply("hello"); err != nil {
					return err
				}
				return later.After(c, 0, 1)
			})
		})
		const text = "what the user wrote"
		const run = "MESSAGE_CREATE > run greet > "
		want := []string{
			run + "SELECT", run + "POST /channels/{id}/messages", run + "set timer", "BOTNODE_TIMER > run later",
		}
		n.say(text)
		wait.For(t, "the spans have arrived", func() error {
			got := collector.Paths()
			missing := slices.ContainsFunc(want, func(path string) bool { return got[path].Name == "" })
			return wait.That(!missing, "want %q, got %+v", want, got)
		})
		if spans := fmt.Sprint(collector.Spans()); strings.Contains(spans, text) {
			t.Errorf("a span has the message's text: %s", spans)
		}
	})
}

// SearchStories returns the records that a bot's node finds, for tests outside of the package.
func SearchStories(ctx context.Context, b *Bot, q story.Query) []story.Record {
	rt, n, err := b.running()
	if err != nil {
		return nil
	}
	q.Bot = rt.name
	found, _ := n.Stories().Search(ctx, q) // the tests ask until they find
	return found.Records
}
