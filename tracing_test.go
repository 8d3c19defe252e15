package botnode

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"
	"go.opentelemetry.io/otel/trace"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/testkit/tracingtest"
	"github.com/botnode/botnode/node"
)

func TestHandlersContextCarriesItsSpan(t *testing.T) {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20")
	collector := tracingtest.New(t)
	env := map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector.URL}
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
	complete := func() bool {
		got := collector.Paths()
		return !slices.ContainsFunc(want, func(path string) bool { return got[path].Name == "" })
	}
	for !complete() { // a starved node may lose its shard, and with it an arrival
		if n.ctx.Err() != nil {
			t.Fatalf("want the spans %q, got %+v", want, collector.Paths())
		}
		n.say(text)
		ctx, cancel := context.WithTimeout(n.ctx, 10*time.Second)
		_ = pause.Until(ctx, complete)
		cancel()
	}
	if spans := fmt.Sprint(collector.Spans()); strings.Contains(spans, text) {
		t.Errorf("a span has the message's text: %s", spans)
	}
}
