package tracing

import (
	"errors"

	sdk "go.opentelemetry.io/otel/sdk/trace"
)

var errQueueFull = errors.New("the queue of spans is full: " +
	"if the collector is up, sample fewer events or raise OTEL_BSP_MAX_QUEUE_SIZE")

// queue wraps the SDK's batching span processor. When the queue is full, the wrapper drops the span and counts the
// loss, because the SDK would drop the span silently.
type queue struct {
	sdk.SpanProcessor
	exporter *exporter
	size     int64
}

func newQueue(e *exporter) *queue {
	q := &queue{exporter: e}
	readSize := func(o *sdk.BatchSpanProcessorOptions) { q.size = int64(o.MaxQueueSize) }
	q.SpanProcessor = sdk.NewBatchSpanProcessor(e, readSize)
	return q
}

// OnEnd implements the SDK's SpanProcessor.
func (q *queue) OnEnd(span sdk.ReadOnlySpan) {
	if !span.SpanContext().IsSampled() {
		return
	}
	e := q.exporter
	if e.waiting.Add(1) > q.size {
		e.waiting.Add(-1)
		e.lose(&e.dropped, 1, errQueueFull)
		return
	}
	q.SpanProcessor.OnEnd(span)
}
