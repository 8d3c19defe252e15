package story

import "context"

// Tracer is a Recorder that also sends its records as spans.
type Tracer interface {
	Recorder
	// Trace begins the span of a run, sets run.Span, and returns a context that carries it. The span ends when the run
	// is recorded with another end than Running.
	Trace(ctx context.Context, e *Event, run *Run) context.Context
}

// Trace returns the context for a run whose Handler, Attempt and Began are set. That is ctx, unless r is a Tracer.
func Trace(ctx context.Context, r Recorder, e *Event, run *Run) context.Context {
	if t, ok := r.(Tracer); ok {
		return t.Trace(ctx, e, run)
	}
	return ctx
}
