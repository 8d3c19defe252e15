package tracing

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"

	"go.opentelemetry.io/otel/trace"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

// eventKey is the key of the event whose own span is being started.
type eventKey struct{}

// ids derives the ids of an event's span from the event, and draws all others at random.
type ids struct{}

// NewIDs implements the SDK's IDGenerator.
func (g ids) NewIDs(ctx context.Context) (id trace.TraceID, span trace.SpanID) {
	e, ok := ctx.Value(eventKey{}).(*story.Event)
	if !ok {
		_, _ = rand.Read(id[:]) // it never fails
		return id, g.NewSpanID(ctx, id)
	}
	// The id isn't derived from the event's position, because an arrival may be recorded before the event has a
	// position. The guild is included because the events that are derived from one READY share its sequence number.
	name := fmt.Appendf(nil, "%q %d %q %d %d", e.Bot, e.Shard, e.Session, e.Seq, e.Guild)
	if e.Session == "" {
		name = fmt.Appendf(nil, "%q %d %d %d", e.Bot, e.Generation, e.Pos, e.At.UnixMilli())
	}
	sum := sha256.Sum256(name)
	return trace.TraceID(sum[:16]), trace.SpanID(sum[16:24])
}

// NewSpanID implements the SDK's IDGenerator.
func (ids) NewSpanID(context.Context, trace.TraceID) (span trace.SpanID) {
	_, _ = rand.Read(span[:]) // it never fails
	return span
}
