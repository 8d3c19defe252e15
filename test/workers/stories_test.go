//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/tracingtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestStoriesAndSpans: `botnode why` and a collector learn what a listener has done with each event.
func TestStoriesAndSpans(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		underEachPolicy(t, func(t *testing.T, flags []string) { testStoriesAndSpans(t, command, flags) })
	})
}

func testStoriesAndSpans(t *testing.T, command, flags []string) {
	s := newHTTP2Site(t, 1)
	ln, err := s.System.Listen(1) // the machine of the nodes
	s.Must(err)
	collector := tracingtest.Serve(t, ln)
	env := []string{"OTEL_EXPORTER_OTLP_ENDPOINT=" + collector.URL, "OTEL_BSP_SCHEDULE_DELAY=100"}
	c := newCluster(s, setup{command: command, flags: flags, oneHost: true, env: env})
	c.serving()
	channel := fmt.Sprintf("https://discord.com/channels/%d/%d/", s.Sim.GuildIDs()[0], s.channels[0])
	const send = "POST /channels/{id}/messages"
	endOfCrash := "the event was interrupted, and doesn't run again"
	if c.hasReruns() {
		endOfCrash = "dead letter"
	}
	for _, tc := range []struct{ content, span, why string }{
		{"!echo 1", send, "answered"},
		{"!later", send, "answered"},
		{"!throw", "Error: on purpose", "on purpose"},
		{"!crash", "the worker's process ended", endOfCrash},
	} {
		said, err := c.say(sim.Say{Channel: s.channels[0], Content: tc.content})
		s.Must(err)
		wait.For(c.T, tc.content+" has its spans", func() error { return traceHas(collector, said, tc.span) })
		link := fmt.Sprint(channel, said)
		wait.For(c.T, tc.content+" has its story", func() error { return c.says(tc.why, "why", link) })
	}
}

// traceHas returns nil if the trace of a message has a span with a text in its name or its error.
func traceHas(collector *tracingtest.Collector, message sim.ID, text string) error {
	spans := collector.Spans()
	root := slices.IndexFunc(spans, func(s tracingtest.Span) bool {
		return s.Parent == "" && s.Attributes["discord.message.id"] == fmt.Sprint(message)
	})
	if root < 0 || !slices.ContainsFunc(spans, func(s tracingtest.Span) bool {
		return s.Trace == spans[root].Trace && strings.Contains(s.Name+s.Error, text)
	}) {
		return fmt.Errorf("no span with %q in the trace of %d", text, message)
	}
	return nil
}
