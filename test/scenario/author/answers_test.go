package author

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// answerWith answers an interaction as a handler of the raw event would.
func answerWith(c *botnode.Context, e gateway.EventInteractionCreate, content string) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	return client.CreateInteractionResponse(e.ID(), e.Token(), dgo.InteractionResponse{
		Type: dgo.InteractionResponseTypeCreateMessage, Data: dgo.MessageCreate{Content: content},
	})
}

// turns has a handler answer one interaction after these faults, and returns the score when it has ended well.
func turns(
	t *testing.T, handle func(*botnode.Context, int, gateway.EventInteractionCreate) error, faults ...sim.Fault,
) (turn int, _ sim.InteractionSummary) {
	t.Helper()
	var ended atomic.Bool
	b := botnode.New()
	botnode.On(b, "answer", func(c *botnode.Context, e gateway.EventInteractionCreate) error {
		turn++
		err := handle(c, turn, e)
		ended.Store(err == nil)
		return err
	})
	c := start(t, just(b), setup{})
	for _, f := range faults {
		c.inject(f)
	}
	c.interact(sim.Interact{Name: "ping"})
	wait.Until(t, "the handler has ended well", ended.Load)
	return turn, c.sim.Ledger().Summary().Interactions
}

// A handler that runs again has its answer accepted, and doesn't send it.
func TestSecondTurnsAnswerSucceeds(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		turn, sum := turns(t, func(c *botnode.Context, turn int, e gateway.EventInteractionCreate) error {
			if err := answerWith(c, e, "hello"); err != nil {
				return err
			}
			if turn == 1 {
				return errors.New("fails after its answer")
			}
			return nil
		})
		if turn != 2 || sum.Acked != 1 || sum.Again != 0 {
			t.Errorf("%d turns, %+v", turn, sum)
		}
	})
}

// An answer whose connection breaks is repeated within the turn.
func TestAnswerOfUnknownOutcomeIsRepeated(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		turn, sum := turns(t, func(c *botnode.Context, _ int, e gateway.EventInteractionCreate) error {
			return answerWith(c, e, "hello")
		}, sim.Fault{Kind: "rest_cut", Bucket: "interactions.callback", After: true})
		if turn != 1 || sum.Acked != 1 || sum.Again != 1 {
			t.Errorf("%d turns, %+v", turn, sum)
		}
	})
}

// A handler that answers twice hears of it.
func TestSecondAnswerOfATurnFails(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var second error
		_, sum := turns(t, func(c *botnode.Context, _ int, e gateway.EventInteractionCreate) error {
			if err := answerWith(c, e, "hello"); err != nil {
				return err
			}
			second = answerWith(c, e, "hello again")
			return nil
		})
		var refused *disgorest.Error
		if !errors.As(second, &refused) || refused.Response.StatusCode != http.StatusBadRequest ||
			int(refused.Code) != 40060 {
			t.Errorf("the second answer: %v", second)
		}
		if sum.Acked != 1 || sum.Again != 1 {
			t.Errorf("%+v", sum)
		}
	})
}

// A handler that fails since Discord finds the interaction too old is not run
// again: it would hold up its guild.
func TestHandlerThatCameTooLateIsNotRepeated(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int64
		b := botnode.New()
		botnode.On(b, "answer", func(c *botnode.Context, e gateway.EventInteractionCreate) error {
			runs.Add(1)
			return answerWith(c, e, "hello")
		})
		skips := &skipCounter{Meter: metrics.NewMeter()}
		c := start(t, just(b), setup{discord: sim.Options{AckWindow: time.Nanosecond}, tune: skips.use})
		for range 3 {
			c.interact(sim.Interact{Name: "ping"})
		}
		wait.Until(t, "three are skipped", func() bool { return skips.n.Load() == 3 })
		if sum := c.sim.Ledger().Summary().Interactions; sum.Late != 3 || runs.Load() != 3 {
			t.Errorf("%d runs, %+v", runs.Load(), sum)
		}
	})
}

// skipCounter counts the interactions that were skipped.
type skipCounter struct {
	*metrics.Meter
	n atomic.Int64
}

func (s *skipCounter) InteractionSkipped(string, string) { s.n.Add(1) }

func (s *skipCounter) use(o *node.Options) { o.Metrics = s }
