// Package tracingtest has an OpenTelemetry collector on loopback, for tests.
package tracingtest

import (
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a span as it has arrived. Its ids are in hex.
type Span struct {
	Trace, ID, Parent string
	Name              string
	Took              time.Duration
	// Error is the description of an error status.
	Error string
	// Attributes include those of the resource.
	Attributes map[string]string
	// Path and Header are those of the request that brought it.
	Path   string
	Header http.Header
}

// Collector keeps the spans that it is sent.
type Collector struct {
	URL string

	mu    sync.Mutex // guards spans
	spans []Span
}

// New starts a collector that ends with the test.
func New(t testing.TB) *Collector {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return Serve(t, ln)
}

// Serve is New for a listener in another network namespace.
func Serve(t testing.TB, ln net.Listener) *Collector {
	c := &Collector{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := c.take(r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	c.URL = server.URL
	return c
}

// Spans returns the spans so far.
func (c *Collector) Spans() []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

// Paths returns the spans so far by their names, which follow those of their ancestors: "parent > child". A parent
// that hasn't come is "?". Of several spans with one path, it returns the last.
func (c *Collector) Paths() map[string]Span {
	spans := c.Spans()
	out := map[string]Span{}
	for _, s := range spans {
		path := s.Name
		for at := s; at.Parent != ""; path = at.Name + " > " + path {
			i := slices.IndexFunc(spans, func(p Span) bool { return p.ID == at.Parent && p.Trace == at.Trace })
			at = (Span{Name: "?"})
			if i >= 0 {
				at = spans[i]
			}
		}
		out[path] = s
	}
	return out
}

func (c *Collector) take(r *http.Request) (err error) {
	if kind := r.Header.Get("Content-Type"); kind != "application/x-protobuf" {
		return fmt.Errorf("unsupported content type %q", kind)
	}
	body := r.Body
	if r.Header.Get("Content-Encoding") == "gzip" {
		if body, err = gzip.NewReader(body); err != nil {
			return err
		}
	}
	raw, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	var data collectorpb.ExportTraceServiceRequest
	if err := proto.Unmarshal(raw, &data); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, process := range data.GetResourceSpans() {
		for _, scope := range process.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				c.spans = append(c.spans, decode(r, s, process.GetResource().GetAttributes()))
			}
		}
	}
	return nil
}

func decode(r *http.Request, s *tracepb.Span, resource []*commonpb.KeyValue) Span {
	out := Span{
		Trace: fmt.Sprintf("%x", s.GetTraceId()), ID: fmt.Sprintf("%x", s.GetSpanId()),
		Parent: fmt.Sprintf("%x", s.GetParentSpanId()), Name: s.GetName(),
		Took:       time.Duration(s.GetEndTimeUnixNano() - s.GetStartTimeUnixNano()),
		Attributes: map[string]string{}, Path: r.URL.Path, Header: r.Header,
	}
	if s.GetStatus().GetCode() == tracepb.Status_STATUS_CODE_ERROR {
		out.Error = s.GetStatus().GetMessage()
	}
	for _, a := range slices.Concat(resource, s.GetAttributes()) {
		out.Attributes[a.GetKey()] = fmt.Sprint(plain(a.GetValue()))
	}
	return out
}

func plain(v *commonpb.AnyValue) any {
	switch v := v.GetValue().(type) {
	case *commonpb.AnyValue_BoolValue:
		return v.BoolValue
	case *commonpb.AnyValue_IntValue:
		return v.IntValue
	case *commonpb.AnyValue_DoubleValue:
		return v.DoubleValue
	case *commonpb.AnyValue_ArrayValue:
		var elements []any
		for _, e := range v.ArrayValue.GetValues() {
			elements = append(elements, plain(e))
		}
		return elements
	}
	return v.GetStringValue()
}
