package tracing

import (
	"errors"

	sdk "go.opentelemetry.io/otel/sdk/trace"
)

var errQueueFull = errors.New("the queue of spans is full: " +
	"if the collector is up, sample fewer events or raise OTEL_BSP_MAX_QUEUE_SIZE")

// queue is the SDK's batcher, but drops itself what wouldn't fit: the SDK would do so in silence.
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
	switch e := q.exporter; {
	case !span.SpanContext().IsSampled():
	case e.waiting.Add(1) > q.size:
		e.waiting.Add(-1)
		e.lose(&e.dropped, 1, errQueueFull)
	default:
		q.SpanProcessor.OnEnd(span)
	}
}
