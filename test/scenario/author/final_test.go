package author

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func withCommand(f func(*botnode.Interaction) error, opts ...botnode.Option) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := botnode.New()
		botnode.Slash(b, "do", "do it", func(i *botnode.Interaction, _ struct{}) error { return f(i) }, opts...)
		return b
	}
}

func refundIfFinal(c *botnode.Context, err error) error {
	if c.IsFinal(err) {
		return c.KV().Add("refund", 1)
	}
	return err
}

func TestRefundCommitsWhileARequestIsInFlight(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var returned atomic.Bool
		c := start(t, withCommand(func(i *botnode.Interaction) error {
			defer returned.Store(true)
			_ = i.Reply("drawing")
			return refundIfFinal(i.Context, inStep(i, "pay", func() error {
				deadline, _ := i.Deadline()
				_ = pause.For(i, time.Until(deadline)-100*time.Millisecond)
				_, err := i.FollowUp(botnode.Text("picture"))
				return err
			}))
		}, botnode.Timeout(10*time.Second)), setup{discord: sim.Options{Latency: 400 * time.Millisecond}})
		c.interact(sim.Interact{Name: "do"})
		wait.Until(t, "the handler returns", returned.Load)
		c.settle()
		c.wantValue("refund", "1")
	})
}

func TestRefundAfterATimeoutSurvivesAConflict(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int64
		c := start(t, askedBy(func(c *botnode.Context) error {
			_, _ = c.KV().Get("settings")
			runs.Add(1)
			return refundIfFinal(c, inStep(c, "pay", func() error { return pause.For(c, time.Hour) }))
		}, botnode.Retries(1, time.Second), botnode.Timeout(5*time.Second)), setup{})
		c.ask()
		wait.Until(t, "the last attempt", func() bool { return runs.Load() == 2 })
		time.Sleep(time.Second)
		must(t, c.PutKV(c.ctx, "settings", []byte("new")))
		c.settle()
		c.wantValue("refund", "1")
	})
}

func TestFailureThatWasNotFinalIsRetriedThoughItsTimeRunsOut(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, askedBy(func(c *botnode.Context) error {
			if c.Attempt() > 1 {
				return c.Reply("again")
			}
			err := refundIfFinal(c, errOnceMore)
			<-c.Done()
			return err
		}), setup{})
		c.ask()
		c.wantPosted("again")
	})
}

func TestCommandLearnsThatItsTimeoutHasInterruptedAStep(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		got := make(chan error, 1)
		c := start(t, withCommand(func(i *botnode.Interaction) error {
			_ = i.Defer(false)
			got <- inStep(i, "pay", func() error { return pause.For(i, time.Hour) }, botnode.AtMostOnce())
			return nil
		}, botnode.Timeout(10*time.Second)), setup{})
		c.interact(sim.Interact{Name: "do"})
		if err := <-got; !errors.Is(err, botnode.ErrInterrupted) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		c.settle()
	})
}

func TestRetryAfterKeepsTheResultOfAnInnerStep(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var submits, polls atomic.Int64
		submit := func() error {
			submits.Add(1)
			return nil
		}
		c := start(t, askedBy(func(c *botnode.Context) error {
			err := inStep(c, "outer", func() error {
				if err := inStep(c, "submit", submit); err != nil || polls.Add(1) == 3 {
					return err
				}
				return botnode.RetryAfter(errConflict, time.Second)
			})
			if err != nil {
				return err
			}
			return c.Replyf("%d submits, %d polls, attempt %d", submits.Load(), polls.Load(), c.Attempt())
		}), setup{})
		c.ask()
		c.wantPosted("1 submits, 3 polls, attempt 1")
	})
}
