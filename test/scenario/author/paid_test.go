package author

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

var errConflict = errors.New("409 Conflict")

// painter is a paid service. It goes on with a call whose client has gone, and refuses that key meanwhile.
type painter struct {
	takes time.Duration
	fails error

	mu    sync.Mutex
	ready map[string]time.Time // by key
}

func (p *painter) Draw(ctx context.Context, _, key string) (string, error) {
	p.mu.Lock()
	ready, known := p.ready[key]
	if !known {
		p.ready[key] = time.Now().Add(p.takes)
	}
	p.mu.Unlock()
	if !known {
		if err := pause.For(ctx, p.takes); err != nil {
			return "", err
		}
	} else if time.Now().Before(ready) {
		return "", errConflict
	}
	return "picture", p.fails
}

func (p *painter) paidCalls() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.ready)
}

const price = 10

type picture struct {
	Prompt string
}

// paintingBot has the code of docs/slow-calls.md.
func paintingBot(service *painter) *botnode.Bot {
	bot := botnode.New()
	paint := func(c *botnode.Context, o picture) (string, error) {
		url, err := botnode.Step(c, "draw", func(ctx context.Context, key string) (string, error) {
			url, err := service.Draw(ctx, o.Prompt, key) // the idempotency key, the same in each attempt
			if errors.Is(err, errConflict) {             // 409: the service still works on that key
				return "", botnode.RetryAfter(err, time.Second)
			}
			return url, err
		})
		return url, err
	}
	draw := botnode.NewTimer(bot, "draw", func(c *botnode.Context, o picture) error {
		url, err := paint(c, o)
		if err == nil {
			err = c.Reply(url) // unlike an announcement, it fails here if the bot may not post
		}
		if c.IsFinal(err) { // the refund commits only if the function returns nil
			c.Logger().Warn("refunding a picture", "error", err)
			refund := c.KV().Add("coins/"+c.Origin().User.String(), price)
			return errors.Join(refund, c.Announce("That failed. You have your coins back."))
		}
		return err
	}, botnode.Timeout(2*time.Minute))
	botnode.Slash(bot, "draw", "Draw a picture", func(i *botnode.Interaction, o picture) error {
		left, err := i.KV().Increment("coins/"+i.Origin().User.String(), -price)
		if err != nil {
			return err
		}
		if left < 0 {
			return botnode.UserError("A picture costs %d coins.", price) // discards the write
		}
		return errors.Join(draw.After(i, 0, o), i.Announce("Drawing…"))
	})
	return bot
}

func TestManualOfPaidCallsIsTested(t *testing.T) {
	words := func(file string) string {
		text, err := os.ReadFile(file)
		must(t, err)
		return strings.Join(strings.Fields(string(text)), " ")
	}
	source, found := words("paid_test.go"), 0
	for _, part := range strings.Split(words("../../../docs/slow-calls.md"), "```go ")[1:] {
		block, _, _ := strings.Cut(part, " ```")
		if !strings.Contains(block, `"draw"`) {
			continue
		}
		found++
		if !strings.Contains(source, block) {
			t.Errorf("paintingBot lacks this block of the manual: %s", block)
		}
	}
	if found != 3 {
		t.Errorf("the manual has %d blocks of paintingBot, want 3", found)
	}
}

// A user who has coins for two pictures orders five at once.
func TestChargeAndRefund(t *testing.T) {
	const refunded = "That failed. You have your coins back."
	kill := func(c *botnodetest.Cluster) { c.Kill(c.Owner(0)) }
	stop := func(c *botnodetest.Cluster) { c.Stop(c.Owner(0)) }
	broken, slow := errors.New("500"), 40*time.Second
	for name, tt := range map[string]struct {
		takes time.Duration
		fails error
		fault func(*botnodetest.Cluster)
		want  string
	}{
		"success":           {takes: slow, want: "picture"},
		"kill":              {takes: slow, fault: kill, want: "picture"},
		"stop":              {takes: slow, fault: stop, want: "picture"},
		"errors":            {takes: slow, fails: broken, want: refunded},
		"errors and a kill": {takes: slow, fails: broken, fault: kill, want: refunded},
		"final error":       {takes: slow, fails: botnode.Final(broken), want: refunded},
		"timeout":           {takes: time.Hour, want: refunded},
		"busy for too long": {takes: time.Hour, fault: kill, want: refunded},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			service := &painter{takes: tt.takes, fails: tt.fails, ready: map[string]time.Time{}}
			tb := simbot.Start(t, func() *botnode.Bot { return paintingBot(service) },
				botnodetest.Nodes(3), botnodetest.Shards(1), botnodetest.Timeout(10*time.Minute))
			user := tb.Member(0)
			coins := "coins/" + user.ID.String()
			tb.PutKV(coins, "25")
			var orders []*botnodetest.Sent
			for range 5 {
				orders = append(orders, user.Command("draw", map[string]any{"prompt": "tea"}))
			}
			for _, o := range orders {
				o.Callback()
			}
			tb.Wait("the service works", func() bool { return service.paidCalls() > 0 })
			if tt.fault != nil {
				tt.fault(tb)
			}
			tb.Settle()
			shown := map[string]int{}
			for _, text := range tb.History(user.Channel) {
				shown[text]++
			}
			left := tb.KV(coins)
			wantLeft := map[string]string{"picture": "5", refunded: "25"}[tt.want]
			if shown[tt.want] != 2 || shown["Drawing…"] != 2 || left != wantLeft || service.paidCalls() != 2 {
				t.Errorf("%d paid calls leave %s coins, and the user sees %v", service.paidCalls(), left, shown)
			}
		})
	}
}

func TestPictureThatCannotBePostedIsRefunded(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		service := &painter{takes: time.Second, ready: map[string]time.Time{}}
		tb := simbot.Start(t, func() *botnode.Bot { return paintingBot(service) },
			botnodetest.Permissions(dgo.PermissionViewChannel))
		user := tb.Member(0)
		coins := "coins/" + user.ID.String()
		tb.Deny(user.Channel, dgo.PermissionSendMessages)
		tb.PutKV(coins, "25")
		user.Command("draw", map[string]any{"prompt": "tea"}).Callback()
		tb.Wait("the service works", func() bool { return service.paidCalls() == 1 })
		refused := tb.DeadLetters() // the notice of the refund can't be posted either
		if left := tb.KV(coins); left != "25" || len(refused) != 1 {
			t.Errorf("%s coins are left; dead letters: %q", left, refused)
		}
	})
}

// IsFinal must be true in the last run of a handler that keeps failing, and in no other.
func TestIsFinalForetellsTheLastRun(t *testing.T) {
	fail := func(err error) func(*botnode.Context) error { return func(*botnode.Context) error { return err } }
	timeOut := func(c *botnode.Context) error { return pause.For(c, time.Hour) }
	refused := func(c *botnode.Context) error { return c.SendMessage(1, botnode.Text("no such channel")) }
	conflict := func(c *botnode.Context) error {
		_, _ = c.KV().Get("changing")
		_ = pause.For(c, 2*time.Second)
		return botnode.Final(errOnceMore)
	}
	retries := []botnode.Option{botnode.Retries(2, time.Second), botnode.Timeout(3 * time.Second)}
	// The reply to a UserError quotes the question.
	noReplies := botnode.Filter(func(raw []byte) bool { return !strings.Contains(string(raw), `"content":"no"`) })
	for name, tt := range map[string]struct {
		handle func(*botnode.Context) error
		opts   []botnode.Option
		fault  func(*cluster)
		runs   int
	}{
		"error":            {handle: fail(errOnceMore), runs: 5},
		"error, Retries":   {handle: fail(errOnceMore), opts: retries, runs: 3},
		"Final":            {handle: fail(botnode.Final(errOnceMore)), opts: retries, runs: 1},
		"UserError":        {handle: fail(botnode.UserError("no")), opts: []botnode.Option{noReplies}, runs: 1},
		"refusal":          {handle: refused, runs: 1},
		"refusal, Retries": {handle: refused, opts: retries, runs: 3},
		"timeout":          {handle: timeOut, runs: 1},
		"timeout, Retries": {handle: timeOut, opts: retries, runs: 3},
		"conflict": {handle: conflict, runs: 2, fault: func(c *cluster) {
			must(c.t, c.PutKV(c.ctx, "changing", []byte("now")))
		}},
		"stop": {handle: timeOut, runs: 2, fault: func(c *cluster) {
			must(c.t, c.Stop(c.ctx, "joe"))
			must(c.t, c.Restart(c.ctx, "joe"))
		}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var begun atomic.Bool
			answers := make(chan bool, 100)
			c := start(t, askedBy(func(c *botnode.Context) error {
				begun.Store(true)
				err := tt.handle(c)
				answers <- c.IsFinal(err) && !c.IsFinal(nil)
				return err
			}, tt.opts...), setup{tune: func(o *node.Options) { o.HandlerDrainTimeout = time.Second }})
			c.ask()
			wait.Until(t, "the handler runs", begun.Load)
			if tt.fault != nil {
				tt.fault(c)
			}
			wait.Until(t, "all runs are over", func() bool { return len(answers) >= tt.runs })
			c.settle()
			if len(answers) != tt.runs {
				t.Fatalf("%d runs, want %d", len(answers), tt.runs)
			}
			for run := 1; run <= tt.runs; run++ {
				if final := <-answers; final != (run == tt.runs) {
					t.Errorf("IsFinal is %v in run %d of %d", final, run, tt.runs)
				}
			}
		})
	}
}

func TestRetryAfter(t *testing.T) {
	for name, tt := range map[string]struct {
		opts        []botnode.StepOption
		after       time.Duration
		calls       int64
		deadBecause string
	}{
		"it costs no attempt": {after: time.Second, calls: 20},
		"AtMostOnce":          {[]botnode.StepOption{botnode.AtMostOnce()}, time.Second, 1, "isn't repeated"},
		"the time is up":      {nil, 7 * time.Second, 5, "while it waited to try again after: wrapped: 409"},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var calls atomic.Int64
			c := start(t, askedBy(func(c *botnode.Context) error {
				err := inStep(c, "pay", func() error {
					if err := c.Reply("paying"); err != nil || calls.Add(1) == 20 {
						return err
					}
					return fmt.Errorf("wrapped: %w", botnode.RetryAfter(errConflict, tt.after))
				}, tt.opts...)
				if err != nil {
					return err
				}
				return c.Replyf("paid in attempt %d", c.Attempt())
			}), setup{})
			c.ask()
			c.settle()
			if calls.Load() != tt.calls {
				t.Errorf("%d calls, want %d", calls.Load(), tt.calls)
			}
			if tt.deadBecause == "" {
				c.wantPosted("paying", "paid in attempt 1")
			} else if dead := c.deadLetters(); len(dead) != 1 || !strings.Contains(dead[0].Err, tt.deadBecause) {
				t.Errorf("dead letters: %+v", dead)
			}
		})
	}
}

// The user sees the first answer once, and the text of the call that succeeds.
func TestRetryAfterInACommand(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		busyTwice := func(calls *int) error {
			if *calls++; *calls <= 2 {
				return botnode.RetryAfter(errConflict, 2*time.Second)
			}
			return nil
		}
		step := func(i *botnode.Interaction) error {
			calls := 0
			return inStep(i, "draw", func() error { return errors.Join(i.Reply("drawing"), busyTwice(&calls)) })
		}
		stream := func(i *botnode.Interaction) error {
			calls := 0
			_, err := botnode.Stream(i, "text", func(ctx context.Context, _ string, w io.Writer) error {
				_, err := fmt.Fprint(w, "call ", calls+1)
				return errors.Join(err, pause.For(ctx, time.Second), busyTwice(&calls))
			})
			return err
		}
		scenes := map[string]scene{
			"step":   {false, []act{step, replying("receipt")}, []string{"drawing", "receipt"}},
			"stream": {false, []act{stream, replying("receipt")}, []string{"call 3", "receipt"}},
		}
		tb := startScenes(t, scenes, func(*botnode.Bot) {})
		checkScenes(t, tb, scenes, playAll(tb, scenes))
	})
}
