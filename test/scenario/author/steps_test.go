package author

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// service is slow, and counts its calls.
type service struct {
	takes time.Duration
	calls atomic.Int64
	key   atomic.Value // of the last call
}

func (s *service) call(ctx context.Context, key string) (int64, error) {
	s.key.Store(key)
	n := s.calls.Add(1)
	return n, pause.For(ctx, s.takes-time.Duration(n%3)*s.takes/8)
}

func (s *service) awaitCall(t *testing.T) {
	t.Helper()
	wait.Until(t, "the service is called", func() bool { return s.calls.Load() > 0 })
}

func (s *service) wantCalls(t *testing.T, want int64) {
	t.Helper()
	if got := s.calls.Load(); got != want {
		t.Errorf("%d calls, want %d", got, want)
	}
}

// askedBy returns a bot whose handler gets the messages "ask".
func askedBy(f func(*botnode.Context) error, opts ...botnode.Option) func() *botnode.Bot {
	asks := botnode.Filter(func(raw []byte) bool { return strings.Contains(string(raw), `"content":"ask"`) })
	return func() *botnode.Bot {
		b := botnode.New()
		botnode.OnRaw(b, "ask", "MESSAGE_CREATE", f, append([]botnode.Option{asks}, opts...)...)
		return b
	}
}

func (c *cluster) ask() { c.say(sim.Say{Content: "ask"}) }

func (c *cluster) firstOwner() string {
	c.t.Helper()
	id, err := c.Owner(0)
	must(c.t, err)
	return id
}

func (c *cluster) wantValue(key, want string) {
	c.t.Helper()
	c.settle()
	must(c.t, c.View(func(b *fsm.Bot) {
		if item, _ := b.KVGet(key); string(item.Value) != want {
			c.t.Errorf("%s is %q, want %q", key, item.Value, want)
		}
	}))
}

func TestSlowCommandsShareACounter(t *testing.T) {
	for _, step := range []bool{true, false} {
		simtest.Sub(t, fmt.Sprint("step ", step), func(t *testing.T) {
			api, b := &service{takes: 8 * time.Second}, botnode.New()
			var runs atomic.Int64
			botnode.Slash(b, "ask", "Ask", func(i *botnode.Interaction, _ struct{}) error {
				runs.Add(1)
				_, err := i.KV().Increment("quota", 1)
				if err = errors.Join(err, i.Defer(false)); err != nil {
					return err
				}
				if step {
					_, err = botnode.Step(i, "api", api.call)
				} else {
					_, err = api.call(i, "")
				}
				return errors.Join(err, i.Reply("done"))
			})
			c := start(t, just(b), setup{})
			for n := range int64(5) { // in turn, so that the second ends before the first
				c.interact(sim.Interact{Name: "ask"})
				wait.Until(t, "its call", func() bool { return api.calls.Load() > n })
			}
			c.wantValue("quota", "5")
			warned := c.warnings("slow_rerun").All()
			t.Logf("%d runs, %d calls", runs.Load(), api.calls.Load())
			if runs.Load() == 5 || (len(warned) == 0) != step || !step && warned[0].ContextMap()["key"] != "quota" {
				t.Errorf("warnings: %v", warned)
			}
			if step {
				api.wantCalls(t, 5)
			}
		})
	}
}

func TestResultOfAStepLastsAsLongAsItsEvent(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		first, second := &service{}, &service{takes: 4 * time.Second}
		c := start(t, askedBy(func(c *botnode.Context) error {
			a, err := botnode.Step(c, "first", first.call)
			if err != nil || c.Attempt() == 1 {
				return errors.New("once more")
			}
			b, err := botnode.Step(c, "second", second.call)
			return errors.Join(err, botnode.Put(c.KV(), "results", []int64{a, b}))
		}), setup{nodes: 3})
		kept := func(b *fsm.Bot) bool {
			answer, _ := b.Answer(first.key.Load().(string), 0)
			return answer.Status == fsm.StatusStep
		}
		c.ask()
		second.awaitCall(t)
		before := read(c, kept)
		c.Kill(c.firstOwner())
		c.wantValue("results", "[1,2]")
		first.wantCalls(t, 1)
		if after := read(c, kept); !before || after {
			t.Errorf("kept before the end: %v, after it: %v", before, after)
		}
	})
}

func TestStepAtMostOnce(t *testing.T) {
	for name, end := range map[string]func() error{
		"success": func() error { return nil },
		"kill":    func() error { return nil },
		"panic":   func() error { panic("in the call") },
		"error":   func() error { return errors.New("connection reset") },
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			api := &service{takes: 2 * time.Second}
			c := start(t, askedBy(func(c *botnode.Context) error {
				_, err := botnode.Step(c, "pay", func(ctx context.Context, key string) (int64, error) {
					n, err := api.call(ctx, key)
					return n, errors.Join(err, end())
				}, botnode.AtMostOnce())
				if err != nil && !errors.Is(err, botnode.ErrInterrupted) {
					return err
				}
				return botnode.Put(c.KV(), "interrupted", err != nil)
			}), setup{nodes: 3})
			c.ask()
			api.awaitCall(t)
			if name == "kill" {
				c.Kill(c.firstOwner())
			}
			c.wantValue("interrupted", fmt.Sprint(name != "success"))
			api.wantCalls(t, 1)
		})
	}
}

func TestMisusedStepIsNotRetried(t *testing.T) {
	for want, result := range map[string]any{
		"over 256 KiB": strings.Repeat("x", rest.MaxStepResult), "unsupported type": func() {}, "this name already": 1,
	} {
		simtest.Sub(t, want, func(t *testing.T) {
			api := &service{}
			c := start(t, askedBy(func(c *botnode.Context) (err error) {
				for err == nil {
					_, err = botnode.Step(c, "api", func(ctx context.Context, key string) (any, error) {
						_, err := api.call(ctx, key)
						return result, err
					})
				}
				return err
			}), setup{})
			c.ask()
			c.settle()
			api.wantCalls(t, 1)
			if dead := c.deadLetters(); len(dead) != 1 || !strings.Contains(dead[0].Err, want) {
				t.Errorf("dead letters: %+v", dead)
			}
		})
	}
}

func TestStepRefusesAChannel(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		api := &service{}
		c := start(t, askedBy(func(c *botnode.Context) error {
			_, err := botnode.Step(c, "api", api.call, botnode.StreamIn(c.Origin().Channel))
			return err
		}), setup{})
		c.ask()
		c.settle()
		api.wantCalls(t, 0)
		if dead := c.deadLetters(); len(dead) != 1 || !strings.Contains(dead[0].Err, "use Stream") {
			t.Errorf("dead letters: %+v", dead)
		}
	})
}

func TestTimeoutIsTheLastAttempt(t *testing.T) {
	for name, tt := range map[string]struct {
		set   func(*botnode.Bot)
		calls int64
	}{
		"default":         {func(*botnode.Bot) {}, 1},
		"RetryTimeouts":   {func(b *botnode.Bot) { b.RetryTimeouts = true }, 5},
		"Retries":         {func(b *botnode.Bot) { b.SetOptions("ask", botnode.Retries(1, time.Second)) }, 2},
		"Discord is slow": {func(*botnode.Bot) {}, 5},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			api, stalls := &service{takes: time.Minute}, name == "Discord is slow"
			b := askedBy(func(c *botnode.Context) error {
				err := c.Reply("thinking")
				_, failed := api.call(c, "")
				return errors.Join(err, failed)
			}, botnode.Timeout(3*time.Second))()
			tt.set(b)
			c := start(t, just(b), setup{})
			if stalls {
				c.inject(sim.Fault{Kind: "rest_delay", MS: 20_000, On: true})
			}
			c.ask()
			wait.Until(t, "a dead letter", func() bool { return len(c.deadLetters()) == 1 })
			api.wantCalls(t, tt.calls)
			logged := fmt.Sprint(c.warnings("handler_timeout").All())
			if strings.Contains(logged, "Timeout") == stalls {
				t.Errorf("the log has %s", logged)
			}
		})
	}
}

func TestStopWaitsForHandlers(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes int
		drain time.Duration
		calls int64
	}{"one node": {1, 0, 1}, "three nodes": {3, 0, 1}, "too short": {3, 4 * time.Second, 2}} {
		simtest.Sub(t, name, func(t *testing.T) {
			api := &service{takes: 20 * time.Second}
			var asked atomic.Uint64
			c := start(t, askedBy(func(c *botnode.Context) error {
				asked.CompareAndSwap(0, c.Position())
				if asked.Load() != c.Position() {
					return c.Reply("quick")
				}
				_, err := api.call(c, "")
				return errors.Join(err, c.KV().Add("done", 1))
			}), setup{nodes: tt.nodes, tune: func(o *node.Options) { o.HandlerDrainTimeout = tt.drain }})
			c.ask()
			api.awaitCall(t)
			owner := c.firstOwner()
			time.AfterFunc(2*time.Second, c.ask)
			must(t, c.Stop(c.ctx, owner))
			if len(c.sim.Ledger().Posted()) != 1 {
				t.Error("a new event has waited for the stop")
			}
			must(t, c.Restart(c.ctx, owner))
			c.wantValue("done", "1")
			api.wantCalls(t, tt.calls)
			if n := c.warnings("handlers_interrupted").Len(); int64(n) != tt.calls-1 {
				t.Errorf("%d warnings", n)
			}
		})
	}
}

// The second step would outlast the stop. Its refusal must not pass for a failure of the service.
func TestStoppingNodeBeginsNoStep(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		simtest.Sub(t, fmt.Sprint(nodes), func(t *testing.T) {
			api := &service{takes: 16 * time.Second}
			c := start(t, askedBy(func(c *botnode.Context) error {
				a, _ := botnode.Step(c, "first", api.call)
				b, _ := botnode.Step(c, "second", api.call)
				return botnode.Put(c.KV(), "results", []int64{a, b})
			}), setup{nodes: nodes})
			c.ask()
			api.awaitCall(t)
			owner := c.firstOwner()
			must(t, c.Stop(c.ctx, owner))
			must(t, c.Restart(c.ctx, owner))
			c.wantValue("results", "[1,2]")
		})
	}
}

func TestCooldownOfAMessageHandler(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var uses atomic.Int64
		c := start(t, askedBy(func(c *botnode.Context) error {
			left, err := botnode.UseCooldown(c, "xp", 2, time.Minute, botnode.PerChannel)
			if err != nil || left > 0 {
				return err
			}
			if c.Attempt() == 1 {
				return errors.New("the retry keeps its use")
			}
			uses.Add(1)
			return botnode.UserError("It counts although nothing commits.")
		}, botnode.InOrder(botnode.Unordered)), setup{})
		for _, want := range []int64{2, 4} {
			for range 6 {
				c.ask()
			}
			c.settle()
			if uses.Load() != want {
				t.Errorf("%d uses, want %d", uses.Load(), want)
			}
			must(t, c.Advance(c.ctx, time.Minute))
		}
	})
}
