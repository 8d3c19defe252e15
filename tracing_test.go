package botnode

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/disgoorg/disgo/gateway"
	"go.opentelemetry.io/otel/trace"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/tracingtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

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
