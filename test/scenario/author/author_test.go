package author

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// fleet makes a node's instances of a bot and remembers them.
type fleet struct {
	mu   sync.Mutex
	bots []*botnode.Bot
	make func(i int, b *botnode.Bot)
}

func (f *fleet) new() *botnode.Bot {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := botnode.New()
	b.Intents = discord.IntentsAll
	f.make(len(f.bots), b)
	f.bots = append(f.bots, b)
	return b
}

func echo(c *botnode.Context, e gateway.EventMessageCreate) error {
	if e.Author.Bot {
		return nil
	}
	return c.Reply("echo " + e.Content)
}

func TestStartsSayWhy(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type started struct {
			node int
			botnode.Start
		}
		var mu sync.Mutex
		var starts []started
		var stops atomic.Int32
		f := &fleet{make: func(i int, b *botnode.Bot) {
			botnode.On(b, "echo", echo)
			b.OnStart(func(_ *botnode.Task, s botnode.Start) error {
				mu.Lock()
				defer mu.Unlock()
				starts = append(starts, started{i, s})
				return nil
			})
			b.OnStop(func(*botnode.Task, botnode.Stop) error {
				stops.Add(1)
				return nil
			})
		}}
		tb := simbot.Start(t, f.new, botnodetest.Nodes(3))
		last := func() started {
			mu.Lock()
			defer mu.Unlock()
			return starts[len(starts)-1]
		}
		count := func(n int) func() bool {
			return func() bool {
				mu.Lock()
				defer mu.Unlock()
				return len(starts) == n
			}
		}
		tb.Say("one").Expect("echo one")
		tb.Wait("the first start", count(1))
		if s := last(); s.Reason != botnode.Normal || s.From != "" || s.Shards != 1 {
			t.Errorf("at first: %+v", s)
		}
		from := tb.Owner(0)
		to := tb.Nodes()[0]
		if to == from {
			to = tb.Nodes()[1]
		}
		tb.MoveShard(0, to)
		tb.Wait("the start after the move", count(2))
		if s := last(); s.Reason != botnode.Handoff || s.From != from {
			t.Errorf("after a move from %s: %+v", from, s)
		}
		tb.Wait("the stop before it", func() bool { return stops.Load() >= 1 })
		must(t, tb.Discord().Inject(sim.Fault{Kind: "delay", MS: 20})) // or the take-over would take no time
		tb.Kill(to)
		tb.Say("two").Expect("echo two")
		tb.Wait("the start after the death", count(3))
		if s := last(); s.Reason != botnode.Failover || s.From != to || s.Gap < 20*time.Millisecond {
			t.Errorf("after the death of %s: %+v", to, s)
		}
	})
}

// Each time of a schedule has one turn in the cluster, whoever dies meanwhile.
func TestSchedulesRunOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			botnode.On(b, "echo", echo)
			b.Every("tick", time.Second, func(c *botnode.Context) error {
				at := c.Scheduled()
				if at.IsZero() || at.UnixMilli()%1000 != 0 {
					return fmt.Errorf("run for %v", at)
				}
				first, err := c.KV().PutIfAbsent(fmt.Sprintf("at/%d", at.Unix()), []byte(c.Key()))
				if err != nil {
					return err
				}
				if !first {
					return errors.New("this time was acknowledged before")
				}
				return c.KV().Add("ticks", 1)
			})
		}}
		tb := simbot.Start(t, f.new, botnodetest.Nodes(3))
		ticks := func() int {
			n, _ := strconv.Atoi(tb.KV("ticks"))
			return n
		}
		tb.Wait("two ticks", func() bool { return ticks() >= 2 })
		tb.KillLeader()
		tb.Wait("two more", func() bool { return ticks() >= 4 })
		items, err := f.bots[len(f.bots)-1].Store(t.Context()).Range(botnode.Range{Prefix: "at/"})
		must(t, err)
		keys := len(items)
		if n := ticks(); keys > n || keys < n-1 {
			t.Errorf("%d ticks at %d times", n, keys)
		}
	})
}

// Work for one node runs on one, and on another one when that is gone.
func TestLeaderOnlyMovesOn(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		runs := make(chan int, 10)
		f := &fleet{make: func(i int, b *botnode.Bot) {
			b.LeaderOnly("job", func(task *botnode.Task) error {
				runs <- i
				if err := task.Store().Add("runs", 1); err != nil {
					return err
				}
				<-task.Done()
				return context.Cause(task)
			})
		}}
		tb := simbot.Start(t, f.new, botnodetest.Nodes(3))
		run := func() int {
			wait.Until(t, "a node does it", func() bool { return len(runs) > 0 })
			return <-runs
		}
		first := run()
		tb.Wait("the first run's write", func() bool { return tb.KV("runs") == "1" })
		tb.Kill(tb.Nodes()[first])
		if second := run(); second == first {
			t.Errorf("node %d does it still", first)
		}
		tb.Wait("the second run's write", func() bool { return tb.KV("runs") == "2" })
		if len(runs) > 0 {
			t.Error("a third one does it too")
		}
	})
}

// What is read and written under a lock is nobody else's meanwhile, although
// each write commits by itself.
func TestWithLockExcludes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		f := &fleet{make: func(int, *botnode.Bot) {}}
		tb := simbot.Start(t, f.new, botnodetest.Nodes(3))
		ctx := bounded(t)
		const each = 10
		var wg sync.WaitGroup
		for _, b := range f.bots {
			for range 2 {
				wg.Go(func() {
					for range each {
						err := b.WithLock(ctx, "counter", func(task *botnode.Task) error {
							n := 0
							v, err := task.Store().Get("n")
							if err == nil {
								n, err = strconv.Atoi(string(v))
							}
							if err != nil && !errors.Is(err, botnode.ErrNotFound) {
								return err
							}
							return task.Store().Put("n", strconv.AppendInt(nil, int64(n+1), 10))
						})
						if err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
		}
		wg.Wait()
		want := strconv.Itoa(len(f.bots) * 2 * each)
		tb.Wait("the count is "+want, func() bool { return tb.KV("n") == want })
	})
}

// A handler that fails for good is a dead letter by itself; the others of the
// event run once. Filters and middleware see each turn.
func TestOptionsOfHandlers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var wrapped, broken atomic.Int32
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			b.Use(func(next botnode.HandlerFunc) botnode.HandlerFunc {
				return func(c *botnode.Context) error {
					wrapped.Add(1)
					return next(c)
				}
			})
			mine := botnode.Filter(func(raw []byte) bool { return strings.Contains(string(raw), "!break") })
			botnode.OnRaw(b, "broken", discord.EventMessageCreate, func(*botnode.Context) error {
				broken.Add(1)
				return errors.New("no")
			}, mine, botnode.Retries(2, time.Millisecond))
			botnode.OnRaw(b, "counts", discord.EventMessageCreate, func(c *botnode.Context) error {
				return c.KV().Add("counted", 1)
			}, mine)
			botnode.OnRaw(b, "replies", discord.EventMessageCreate, func(c *botnode.Context) error {
				return c.Reply("still here")
			}, mine, botnode.Timeout(time.Minute))
		}}
		tb := simbot.Start(t, f.new)
		tb.Say("nothing").ExpectNone()
		if wrapped.Load() != 0 {
			t.Error("a filtered event has a turn")
		}
		tb.Say("!break").Expect("still here")
		tb.Wait("a dead letter", func() bool { return len(tb.DeadLetters()) == 1 })
		if n := broken.Load(); n != 3 {
			t.Errorf("the broken handler ran %d times", n)
		}
		if got := tb.KV("counted"); got != "1" {
			t.Errorf("counted %s times", got)
		}
		if n := wrapped.Load(); n != 5 {
			t.Errorf("%d turns went through the middleware, want 3 and 2", n)
		}
	})
}

// OnUpdate has what was there before, as the cache held it.
func TestOnUpdateHasTheOldObject(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		changes := make(chan string, 10)
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			botnode.OnUpdate(b, "roles", func(_ *botnode.Context, old *dgo.Role, e gateway.EventGuildRoleUpdate) error {
				if old == nil {
					changes <- "? > " + e.Role.Name
					return nil
				}
				if old.GuildID != e.GuildID {
					t.Errorf("the old role is of guild %d, want %d", old.GuildID, e.GuildID)
				}
				changes <- old.Name + " > " + e.Role.Name
				return nil
			})
		}}
		tb := simbot.Start(t, f.new)
		guild := tb.GuildIDs()[0]
		role := func(name string) map[string]any {
			return map[string]any{"guild_id": guild.String(),
				"role": map[string]any{"id": "77", "name": name, "permissions": "0"}}
		}
		tb.Emit("GUILD_ROLE_CREATE", role("red"))
		tb.Emit("GUILD_ROLE_UPDATE", role("green"))
		tb.Emit("GUILD_ROLE_UPDATE", role("blue"))
		tb.Wait("two changes", func() bool { return len(changes) == 2 })
		if first, second := <-changes, <-changes; first != "red > green" || second != "green > blue" {
			t.Errorf("%s, and then %s", first, second)
		}
	})
}

// Members are requested, presences set and voice channels joined from any node.
func TestGatewayFromAnyNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		f := &fleet{make: func(_ int, b *botnode.Bot) { botnode.On(b, "echo", echo) }}
		tb := simbot.Start(t, f.new, botnodetest.Nodes(3), botnodetest.Shards(2),
			botnodetest.Discord(func(o *sim.Options) { o.Members, o.MemberRequestWindow = 30, 300*time.Millisecond }))
		ctx := bounded(t)
		guild := tb.GuildIDs()[0]
		for i, b := range f.bots {
			members, err := b.RequestMembers(ctx, guild, botnode.MemberQuery{})
			must(t, err)
			// After the first one Discord puts each off: it was asked a moment ago.
			if len(members) < 30 {
				t.Errorf("node %d got %d members", i, len(members))
			}
			status := []dgo.OnlineStatus{dgo.OnlineStatusDND, dgo.OnlineStatusIdle, dgo.OnlineStatusOnline}[i]
			must(t, b.SetPresence(ctx, gateway.MessageDataPresenceUpdate{Status: status}))
			tb.Wait("both sessions show "+string(status), func() bool {
				shown := 0
				for _, s := range tb.Discord().Ledger().Sessions() {
					if slices.ContainsFunc(s.Notes, func(n sim.Note) bool {
						return n.What == "presence" &&
							n.More == string(status)
					}) {
						shown++
					}
				}
				return shown == 2
			})
		}
		if err := f.bots[0].SetPresence(ctx, gateway.MessageDataPresenceUpdate{Status: "sleeping"}); err == nil {
			t.Error("a status that Discord doesn't have is taken")
		}
	})
}

func TestStoreWatch(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		f := &fleet{make: func(int, *botnode.Bot) {}}
		simbot.Start(t, f.new, botnodetest.Nodes(3))
		ctx, cancel := context.WithCancel(bounded(t))
		defer cancel()
		writer, reader := f.bots[0].Store(ctx), f.bots[2].Store(ctx)
		must(t, writer.Put("w/a", []byte("1")))
		var seen []string
		step := 0
		for ch, err := range reader.Changes(ctx, "w/") {
			if errors.Is(err, context.Canceled) {
				break
			}
			must(t, err)
			if ch.Deleted {
				seen = append(seen, ch.Key+" gone")
			} else {
				seen = append(seen, ch.Key+"="+string(ch.Value))
			}
			switch step++; step {
			case 1:
				must(t, writer.Put("other", []byte("x")))
				must(t, writer.Put("w/b", []byte("2")))
			case 2:
				must(t, writer.Add("w/a", 4))
			case 3:
				must(t, writer.Delete("w/b"))
			case 4:
				must(t, writer.PutFor("w/short", []byte("3"), 300*time.Millisecond))
			case 6:
				cancel()
			}
		}
		want := []string{"w/a=1", "w/b=2", "w/a=5", "w/b gone", "w/short=3", "w/short gone"}
		if !slices.Equal(seen, want) {
			t.Errorf("%v, want %v", seen, want)
		}
		if _, err := f.bots[1].Store(t.Context()).CompareAndSwap("w/a", []byte("4"), []byte("x")); err != nil {
			t.Error(err)
		}
		if n, err := botnode.Update(f.bots[1].Store(t.Context()), "score",
			func(n *int) error { *n += 2; return nil }); err != nil || n != 2 {
			t.Errorf("update: %d, %v", n, err)
		}
	})
}
