package tracing

import (
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"
)

// encode returns the body of an export request for spans that come from one provider. The result is a TracesData, which
// has the same encoding as an ExportTraceServiceRequest. Every part of a span is encoded, even the parts that botnode
// doesn't use, because handlers may make spans of their own with the provider.
func encode(spans []sdk.ReadOnlySpan) *tracepb.TracesData {
	process := &tracepb.ResourceSpans{}
	scopes := map[[2]string]*tracepb.ScopeSpans{}
	for _, s := range spans {
		if process.Resource == nil {
			process.Resource = &resourcepb.Resource{Attributes: encodeAttributes(s.Resource().Attributes())}
		}
		scope := s.InstrumentationScope()
		key := [2]string{scope.Name, scope.Version}
		if scopes[key] == nil {
			scopes[key] = &tracepb.ScopeSpans{
				Scope:     &commonpb.InstrumentationScope{Name: valid(scope.Name), Version: valid(scope.Version)},
				SchemaUrl: valid(scope.SchemaURL),
			}
			process.ScopeSpans = append(process.ScopeSpans, scopes[key])
		}
		scopes[key].Spans = append(scopes[key].Spans, encodeSpan(s))
	}
	return &tracepb.TracesData{ResourceSpans: []*tracepb.ResourceSpans{process}}
}

// statusCodes maps the status codes of OpenTelemetry's Go API to those of its protocol, which numbers them differently.
var statusCodes = map[codes.Code]tracepb.Status_StatusCode{
	codes.Ok: tracepb.Status_STATUS_CODE_OK, codes.Error: tracepb.Status_STATUS_CODE_ERROR,
}

func encodeSpan(s sdk.ReadOnlySpan) *tracepb.Span {
	traceID := s.SpanContext().TraceID()
	spanID := s.SpanContext().SpanID()
	out := &tracepb.Span{
		TraceId: traceID[:], SpanId: spanID[:], TraceState: s.SpanContext().TraceState().String(),
		Name: valid(s.Name()), Kind: tracepb.Span_SpanKind(s.SpanKind()), Attributes: encodeAttributes(s.Attributes()),
		StartTimeUnixNano: uint64(s.StartTime().UnixNano()), EndTimeUnixNano: uint64(s.EndTime().UnixNano()),
		Status: &tracepb.Status{Code: statusCodes[s.Status().Code], Message: valid(s.Status().Description)},
	}
	if parent := s.Parent().SpanID(); parent.IsValid() {
		out.ParentSpanId = parent[:]
	}
	for _, e := range s.Events() {
		out.Events = append(out.Events, &tracepb.Span_Event{
			Name: valid(e.Name), TimeUnixNano: uint64(e.Time.UnixNano()), Attributes: encodeAttributes(e.Attributes),
		})
	}
	for _, l := range s.Links() {
		traceID := l.SpanContext.TraceID()
		spanID := l.SpanContext.SpanID()
		out.Links = append(out.Links, &tracepb.Span_Link{
			TraceId: traceID[:], SpanId: spanID[:], Attributes: encodeAttributes(l.Attributes),
		})
	}
	return out
}

func encodeAttributes(attributes []attribute.KeyValue) []*commonpb.KeyValue {
	out := make([]*commonpb.KeyValue, len(attributes))
	for i, a := range attributes {
		out[i] = &commonpb.KeyValue{Key: valid(string(a.Key)), Value: encodeValue(a.Value)}
	}
	return out
}

func encodeValue(v attribute.Value) *commonpb.AnyValue {
	switch v.Type() {
	case attribute.BOOL:
		return &commonpb.AnyValue{Value: &commonpb.AnyValue_BoolValue{BoolValue: v.AsBool()}}
	case attribute.INT64:
		return &commonpb.AnyValue{Value: &commonpb.AnyValue_IntValue{IntValue: v.AsInt64()}}
	case attribute.FLOAT64:
		return &commonpb.AnyValue{Value: &commonpb.AnyValue_DoubleValue{DoubleValue: v.AsFloat64()}}
	case attribute.BOOLSLICE:
		return encodeArray(v.AsBoolSlice(), attribute.BoolValue)
	case attribute.INT64SLICE:
		return encodeArray(v.AsInt64Slice(), attribute.Int64Value)
	case attribute.FLOAT64SLICE:
		return encodeArray(v.AsFloat64Slice(), attribute.Float64Value)
	case attribute.STRINGSLICE:
		return encodeArray(v.AsStringSlice(), attribute.StringValue)
	default:
		return &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: valid(v.String())}}
	}
}

func encodeArray[T any](elements []T, value func(T) attribute.Value) *commonpb.AnyValue {
	array := &commonpb.ArrayValue{}
	for _, e := range elements {
		array.Values = append(array.Values, encodeValue(value(e)))
	}
	return &commonpb.AnyValue{Value: &commonpb.AnyValue_ArrayValue{ArrayValue: array}}
}

// valid mends a text that isn't UTF-8. One such text would make the whole batch fail.
func valid(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
