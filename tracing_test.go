package botnode

import (
	"fmt"
	"strings"
	"testing"

	"github.com/disgoorg/disgo/gateway"
	"go.opentelemetry.io/otel/trace"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/tracing/tracingtest"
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
	n.say(text)
	const run = "MESSAGE_CREATE > run greet > "
	for _, path := range []string{
		run + "SELECT", run + "POST /channels/{id}/messages", run + "set timer", "BOTNODE_TIMER > run later",
	} {
		if pause.Until(n.ctx, func() bool { return collector.Paths()[path].Name != "" }) != nil {
			t.Fatalf("no span %q among %+v", path, collector.Paths())
		}
	}
	if spans := fmt.Sprint(collector.Spans()); strings.Contains(spans, text) {
		t.Errorf("a span has the message's text: %s", spans)
	}
}
