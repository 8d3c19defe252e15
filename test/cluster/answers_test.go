package cluster

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	disgorest "github.com/disgoorg/disgo/rest"
	"go.uber.org/zap/zaptest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/metrics"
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

// turns runs a handler of interactions on a node and one interaction, and
// returns the score when the handler has ended well.
func turns(t *testing.T, prepare func(*sim.Server), handle func(c *botnode.Context, turn int, e gateway.EventInteractionCreate) error) (int, sim.InteractionSummary) {
	t.Helper()
	s := smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var count atomic.Int64
	done := make(chan int, 1)
	b := botnode.New()
	botnode.On(b, "answer", func(c *botnode.Context, e gateway.EventInteractionCreate) error {
		turn := int(count.Add(1))
		err := handle(c, turn, e)
		if err == nil {
			done <- turn
		}
		return err
	})
	n := startBot(t, s, b, "joe", t.TempDir(), zaptest.NewLogger(t), node.Options{Bootstrap: true})
	defer kill(t, n)
	waitGuilds(t, ctx, n, s)
	prepare(s)
	if _, err := s.Interact(sim.Interact{Name: "ping"}); err != nil {
		t.Fatal(err)
	}
	select {
	case turn := <-done:
		sum := s.Ledger().Summary().Interactions
		t.Logf("%d turns; %+v", turn, sum)
		return turn, sum
	case <-ctx.Done():
		t.Fatalf("not handled after %d turns: %+v", count.Load(), s.Ledger().Summary().Interactions)
	}
	return 0, sim.InteractionSummary{}
}

// A handler that runs again has its answer accepted, and doesn't send it.
func TestSecondTurnsAnswerSucceeds(t *testing.T) {
	t.Parallel()
	turn, sum := turns(t, func(*sim.Server) {}, func(c *botnode.Context, turn int, e gateway.EventInteractionCreate) error {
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
}

// An answer whose connection breaks is repeated within the turn.
func TestAnswerOfUnknownOutcomeIsRepeated(t *testing.T) {
	t.Parallel()
	turn, sum := turns(t, func(s *sim.Server) {
		if err := s.Inject(sim.Fault{Kind: "rest_cut", Bucket: "interactions.callback", After: true}); err != nil {
			t.Fatal(err)
		}
	}, func(c *botnode.Context, _ int, e gateway.EventInteractionCreate) error {
		return answerWith(c, e, "hello")
	})
	if turn != 1 || sum.Acked != 1 || sum.Again != 1 {
		t.Errorf("%d turns, %+v", turn, sum)
	}
}

// A handler that answers twice hears of it.
func TestSecondAnswerOfATurnFails(t *testing.T) {
	t.Parallel()
	var second error
	_, sum := turns(t, func(*sim.Server) {}, func(c *botnode.Context, _ int, e gateway.EventInteractionCreate) error {
		if err := answerWith(c, e, "hello"); err != nil {
			return err
		}
		second = answerWith(c, e, "hello again")
		return nil
	})
	var refused *disgorest.Error
	if !errors.As(second, &refused) || refused.Response.StatusCode != http.StatusBadRequest || int(refused.Code) != 40060 {
		t.Errorf("the second answer: %v", second)
	}
	if sum.Acked != 1 || sum.Again != 1 {
		t.Errorf("%+v", sum)
	}
}

// A handler that fails since Discord finds the interaction too old is not run
// again: it would hold up its guild.
func TestHandlerThatCameTooLateIsNotRepeated(t *testing.T) {
	t.Parallel()
	s := sim.New(sim.Options{GlobalLimit: -1, NoRouteLimits: true, AckWindow: time.Nanosecond})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var runs atomic.Int64
	b := botnode.New()
	botnode.On(b, "answer", func(c *botnode.Context, e gateway.EventInteractionCreate) error {
		runs.Add(1)
		return answerWith(c, e, "hello")
	})
	skips := &skipCounter{Meter: metrics.NewMeter()}
	n := startBot(t, s, b, "joe", t.TempDir(), zaptest.NewLogger(t), node.Options{Bootstrap: true, Metrics: skips})
	defer kill(t, n)
	waitGuilds(t, ctx, n, s)
	for range 3 {
		if _, err := s.Interact(sim.Interact{Name: "ping"}); err != nil {
			t.Fatal(err)
		}
	}
	until(t, ctx, "three are skipped", func() bool { return skips.n.Load() == 3 })
	if sum := s.Ledger().Summary().Interactions; sum.Late != 3 || runs.Load() != 3 {
		t.Errorf("%d runs, %+v", runs.Load(), sum)
	}
}

// skipCounter counts the interactions that were skipped.
type skipCounter struct {
	*metrics.Meter
	n atomic.Int64
}

func (s *skipCounter) InteractionSkipped(string, string) { s.n.Add(1) }
