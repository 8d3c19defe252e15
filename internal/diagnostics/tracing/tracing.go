// Package tracing sends the records of package story to an OpenTelemetry collector, as spans. The spans of an event
// form one trace, even if several nodes make them: each node derives the trace's id from the event, so the nodes
// needn't exchange it. docs/design/stories.md lists the spans.
package tracing

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

const (
	scopeName = "github.com/botnode/botnode"
	// closeTimeout is how long the last spans may delay a node's stop.
	closeTimeout = time.Second
)

// Options configure a Tracer.
type Options struct {
	// Getenv reads the exporter's variables. The SDK reads its own from the process's environment.
	Getenv        func(string) string
	Node, Version string
	// Next gets each record too. May be nil.
	Next   story.Recorder
	Logger *zap.Logger
}

// Tracer makes spans of records. It drops them when the collector doesn't keep up.
type Tracer struct {
	next     story.Recorder
	exporter *exporter
	provider *sdk.TracerProvider
	tracer   trace.Tracer
}

var _ story.Tracer = (*Tracer)(nil)

// ErrOff is returned by New if the variables ask for no spans.
var ErrOff = errors.New("tracing is off")

// New starts a tracer. Close ends it.
func New(o Options) (*Tracer, error) {
	s, err := readSettings(o.Getenv)
	if err != nil {
		return nil, err
	}
	// Malformed entries of OTEL_RESOURCE_ATTRIBUTES are left out, and the SDK reports them.
	process, _ := resource.New(context.Background(), resource.WithAttributes(
		attribute.String("service.name", "botnode"),
		attribute.String("service.instance.id", o.Node),
		attribute.String("service.version", o.Version),
	), resource.WithTelemetrySDK(), resource.WithFromEnv())
	t := &Tracer{next: o.Next}
	if t.exporter, err = newExporter(s, o.Logger); err != nil {
		return nil, err
	}
	t.provider = sdk.NewTracerProvider(
		sdk.WithSpanProcessor(newQueue(t.exporter)), sdk.WithResource(process), sdk.WithIDGenerator(ids{}))
	t.tracer = t.provider.Tracer(scopeName)
	return t, nil
}

// Record implements story.Recorder.
func (t *Tracer) Record(r *story.Record) {
	t.emit(r)
	if t.next != nil {
		t.next.Record(r)
	}
}

// Trace implements story.Tracer.
func (t *Tracer) Trace(ctx context.Context, e *story.Event, run *story.Run) context.Context {
	parent, _ := t.startEvent(e)
	span := t.startRun(parent, e, run)
	run.Span = span
	return trace.ContextWithSpan(ctx, span)
}

// Close sends the spans that wait, if the collector takes them at once.
func (t *Tracer) Close() error {
	defer time.AfterFunc(closeTimeout, t.exporter.giveUp).Stop()
	return t.provider.Shutdown(context.Background())
}
