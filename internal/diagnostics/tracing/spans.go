package tracing

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// failures are the ends that make a run's span an error.
var failures = []story.End{
	story.Failed, story.Panicked, story.TimedOut, story.Stopped, story.Interrupted, story.DeadLetter,
}

// emit makes the spans of a record.
func (t *Tracer) emit(r *story.Record) {
	arrived := r.Arrival != nil && concernsHandler(r.Arrival)
	if !arrived && len(r.Runs) == 0 {
		return
	}
	ctx, span := t.startEvent(&r.Event)
	if arrived {
		t.emitArrival(ctx, span, r)
	}
	for i := range r.Runs {
		t.emitRun(ctx, &r.Event, &r.Runs[i])
	}
}

// concernsHandler is false for the many events that only feed the caches.
func concernsHandler(a *story.Arrival) bool {
	return len(a.Wanted) > 0 || slices.ContainsFunc(a.Skipped, func(s story.Skip) bool {
		return s.Reason != story.NoHandler
	})
}

// startEvent begins an event's span. Every node that has a part in the event begins this span, to get the ids for its
// child spans and the sampler's decision. Only the node that has recorded the event's arrival ends the span, and
// thereby sends it.
func (t *Tracer) startEvent(e *story.Event) (context.Context, trace.Span) {
	ctx := context.WithValue(context.Background(), eventKey{}, e)
	return t.tracer.Start(ctx, e.Type, trace.WithTimestamp(e.At), trace.WithSpanKind(trace.SpanKindProducer))
}

// emitArrival ends the event's span. An event may have a second arrival, maybe at another node, which only says that a
// handler was skipped when its turn came. A second arrival gets a child span instead.
func (t *Tracer) emitArrival(ctx context.Context, span trace.Span, r *story.Record) {
	a := r.Arrival
	var skipped []string
	for _, s := range a.Skipped {
		skipped = append(skipped, cmp.Or(s.Handler, "all")+": "+string(s.Reason))
	}
	at := r.Event.At
	skippedInItsTurn := false
	if len(a.Skipped) > 0 {
		reason := a.Skipped[0].Reason
		skippedInItsTurn = reason == story.TooOld || reason == story.WorkerDown || reason == story.BotStopped ||
			reason.IsSuperseded()
	}
	hasHadItsTurn := len(r.Runs) > 0 || skippedInItsTurn
	if len(a.Wanted) == 0 && hasHadItsTurn {
		at = time.Now()
		span = t.child(ctx, "skip", trace.SpanKindInternal, at)
	}
	span.SetAttributes(eventAttributes(&r.Event)...)
	span.SetAttributes(attribute.StringSlice("botnode.wanted", a.Wanted))
	span.SetAttributes(attribute.StringSlice("botnode.skipped", skipped))
	if a.NoContent {
		span.SetAttributes(attribute.Bool("botnode.no_content", true))
	}
	span.End(trace.WithTimestamp(at))
}

// eventAttributes returns what a search looks for. The message's text is never among them.
func eventAttributes(e *story.Event) []attribute.KeyValue {
	out := []attribute.KeyValue{
		attribute.String("botnode.bot", e.Bot), attribute.String("discord.event", e.Type),
		attribute.Int("discord.shard", e.Shard),
	}
	if e.Pos != 0 {
		out = append(out, attribute.Int64("botnode.pos", int64(e.Pos)))
	}
	if e.Name != "" {
		out = append(out, attribute.String("botnode.name", e.Name))
	}
	out = appendID(out, "discord.guild.id", e.Guild)
	out = appendID(out, "discord.channel.id", e.Channel)
	out = appendID(out, "discord.user.id", e.User)
	return appendID(out, "discord.message.id", e.Message)
}

func appendID(to []attribute.KeyValue, key string, id discord.Snowflake) []attribute.KeyValue {
	if id == 0 {
		return to
	}
	return append(to, attribute.String(key, id.String()))
}

// child begins a span that the caller ends.
func (t *Tracer) child(
	ctx context.Context, name string, kind trace.SpanKind, began time.Time, attributes ...attribute.KeyValue,
) trace.Span {
	_, span := t.tracer.Start(ctx, name,
		trace.WithSpanKind(kind), trace.WithTimestamp(began), trace.WithAttributes(attributes...))
	return span
}

func (t *Tracer) startRun(ctx context.Context, e *story.Event, run *story.Run) trace.Span {
	return t.child(ctx, "run "+run.Handler, trace.SpanKindConsumer, run.Began, append(eventAttributes(e),
		attribute.String("botnode.handler", run.Handler), attribute.Int("botnode.attempt", run.Attempt),
		milliseconds("botnode.wait_ms", run.Began.Sub(e.At)))...)
}

func (t *Tracer) emitRun(ctx context.Context, e *story.Event, run *story.Run) {
	span, begun := run.Span.(trace.Span)
	run.Span = nil
	switch {
	case run.End == story.Running, run.End == story.Queued:
		return
	case run.End == story.Late, run.End == story.Deferred, run.End.IsNotice():
		t.emitRequests(ctx, run.Requests)
		return
	case !begun:
		span = t.startRun(ctx, e, run)
	}
	ended := run.Began.Add(run.Took)
	ctx = trace.ContextWithSpan(ctx, span)
	t.emitRequests(ctx, run.Requests)
	for _, timer := range run.Timers {
		due := attribute.String("botnode.due", timer.Due.UTC().Format(time.RFC3339Nano))
		name := attribute.String("botnode.name", timer.Name)
		t.child(ctx, "set timer", trace.SpanKindProducer, ended, name, due).End(trace.WithTimestamp(ended))
	}
	span.SetAttributes(attribute.String("botnode.end", string(run.End)), attribute.Int("botnode.writes", run.Writes))
	if run.Release != 0 {
		span.SetAttributes(attribute.Int64("botnode.release", int64(run.Release)))
	}
	if run.Commit != "" {
		span.SetAttributes(attribute.String("botnode.commit", run.Commit))
	}
	if run.ErrorID != "" {
		span.SetAttributes(attribute.String("botnode.error_id", run.ErrorID))
	}
	if slices.Contains(failures, run.End) {
		fail(span, string(run.End), run.Err)
	}
	span.End(trace.WithTimestamp(ended))
}

func (t *Tracer) emitRequests(ctx context.Context, requests []story.Request) {
	for _, r := range requests {
		span := t.child(ctx, r.Method+" "+r.Route, trace.SpanKindClient, r.Began, appendID([]attribute.KeyValue{
			attribute.String("http.request.method", r.Method), attribute.String("url.template", r.Route),
			milliseconds("botnode.limit_wait_ms", r.Waited),
		}, "discord.channel.id", r.Channel)...)
		if r.Status != 0 {
			span.SetAttributes(attribute.Int("http.response.status_code", r.Status))
		}
		if r.Code != 0 {
			span.SetAttributes(attribute.Int("discord.code", r.Code))
		}
		if r.Remembered {
			span.SetAttributes(attribute.Bool("botnode.remembered", true))
		}
		switch {
		case r.Status >= http.StatusBadRequest:
			fail(span, strconv.Itoa(r.Status), r.Err)
		case r.Status == 0:
			fail(span, "no_response", r.Err)
		}
		span.End(trace.WithTimestamp(r.Began.Add(r.Took)))
	}
}

func fail(span trace.Span, kind, text string) {
	span.SetAttributes(attribute.String("error.type", kind))
	span.SetStatus(codes.Error, text)
}

func milliseconds(key string, d time.Duration) attribute.KeyValue {
	return attribute.Float64(key, float64(d)/float64(time.Millisecond))
}
