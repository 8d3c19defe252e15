package tracing

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"go.uber.org/goleak"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/tracingtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// env is an environment. A name without "OTEL_" is one of the exporter's.
type env map[string]string

func (e env) get(name string) string { return e[strings.TrimPrefix(name, general)] }

type counter struct{ records int }

func (c *counter) Record(*story.Record) { c.records++ }

func start(t *testing.T, node string, e env) (*Tracer, *observer.ObservedLogs) {
	t.Helper()
	if e["TIMEOUT"] == "" {
		e["TIMEOUT"] = "0"
	}
	core, logs := observer.New(zap.DebugLevel)
	tracer, err := New(Options{Getenv: e.get, Node: node, Version: "v1", Next: &counter{}, Logger: zap.New(core)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tracer.Close() })
	return tracer, logs
}

func flush(t *testing.T, tracers ...*Tracer) {
	t.Helper()
	for _, tracer := range tracers {
		if err := tracer.provider.ForceFlush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func message(seq int64) story.Event {
	return story.Event{
		Bot: "default", Pos: uint64(seq), Session: "s", Seq: seq, Type: "MESSAGE_CREATE", At: noon,
		Guild: 1, Channel: 2, User: 3, Message: 4, Text: "what the user wrote",
	}
}

func arrival(e story.Event) *story.Record {
	return &story.Record{Event: e, Arrival: &story.Arrival{Wanted: []string{"greet"}}}
}

func skip(e story.Event, handler string, why story.Reason) *story.Record {
	return &story.Record{Event: e, Arrival: &story.Arrival{Skipped: []story.Skip{{Handler: handler, Reason: why}}}}
}

func ran(e story.Event, run story.Run) *story.Record {
	return &story.Record{Event: e, Runs: []story.Run{run}}
}

func TestRunsOnTwoNodesAreOneTrace(t *testing.T) {
	t.Setenv("OTEL_SERVICE_NAME", "greeter")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "stage=test")
	collector := tracingtest.New(t)
	ann, _ := start(t, "ann", env{"ENDPOINT": collector.URL + "/otlp/", "HEADERS": "x-key=a%20b, other=c=d"})
	bob, _ := start(t, "bob", env{"TRACES_ENDPOINT": collector.URL + "/spans", "COMPRESSION": "gzip"})

	e := message(7)
	ann.Record(arrival(e))
	ann.Record(skip(message(8), "", story.NoHandler))
	ann.Record(ran(e, story.Run{
		Handler: "log", Began: noon, End: story.Failed, Err: "broken \xff", Release: 3, Commit: "abc",
	}))
	bob.Record(skip(e, "x", story.TooOld))

	run := story.Run{Handler: "greet", Attempt: 2, Began: noon.Add(time.Second), End: story.Running}
	ctx := story.Trace(t.Context(), bob, &e, &run)
	span := trace.SpanFromContext(ctx)
	span.SetAttributes(attribute.Int64Slice("own", []int64{1, 2}))
	_, query := span.TracerProvider().Tracer("sql").Start(ctx, "SELECT")
	query.End()
	bob.Record(ran(e, run))
	run.End, run.Took, run.Timers = story.Done, time.Minute, []story.Timer{{Name: "remind/3", Due: noon}}
	run.Requests = []story.Request{
		{Method: "POST", Route: "/x", Began: noon, Waited: time.Second, Status: 403, Code: 50013},
	}
	bob.Record(ran(e, run))
	bob.Record(ran(e, story.Run{End: story.Late, Requests: []story.Request{{Method: "PUT", Route: "/y", Began: noon}}}))
	flush(t, ann, bob)

	const root, greet = "MESSAGE_CREATE", "MESSAGE_CREATE > run greet"
	want := map[string]map[string]string{
		root: {
			"discord.user.id": "3", "botnode.wanted": "[greet]",
			"service.instance.id": "ann", "service.name": "greeter", "stage": "test",
		},
		root + " > run log": {
			"botnode.end": "failed", "error.type": "failed", "botnode.release": "3", "botnode.commit": "abc",
		},
		root + " > skip":    {"botnode.skipped": "[x: too_old]"},
		root + " > PUT /y":  {"error.type": "no_response"},
		greet:               {"botnode.attempt": "2", "botnode.wait_ms": "1000", "own": "[1 2]", "error.type": ""},
		greet + " > SELECT": {"service.instance.id": "bob"},
		greet + " > POST /x": {
			"http.response.status_code": "403", "discord.code": "50013", "botnode.limit_wait_ms": "1000",
		},
		greet + " > set timer": {"botnode.name": "remind/3", "botnode.due": "2026-01-01T12:00:00Z"},
	}
	spans := collector.Spans()
	got := collector.Paths()
	if len(spans) != len(want) || strings.Contains(fmt.Sprint(spans), e.Text) {
		t.Errorf("spans: %+v", spans)
	}
	for path, attributes := range want {
		for key, value := range attributes {
			if got[path].Attributes[key] != value {
				t.Errorf("%s has %s=%q, want %q", path, key, got[path].Attributes[key], value)
			}
		}
	}
	if s := got[root+" > run log"]; s.Error != "broken \uFFFD" || s.Path != "/otlp/v1/traces" ||
		s.Header.Get("X-Key") != "a b" || s.Header.Get("Other") != "c=d" {
		t.Errorf("%+v", s)
	}
	if s := got[greet]; s.Took != time.Minute || s.Path != "/spans" {
		t.Errorf("%+v", s)
	}
}

func TestNodesSampleTheSameEvents(t *testing.T) {
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0.25")
	collector := tracingtest.New(t)
	ann, _ := start(t, "ann", env{"ENDPOINT": collector.URL})
	bob, _ := start(t, "bob", env{"ENDPOINT": collector.URL})
	for seq := range int64(200) {
		ann.Record(arrival(message(seq)))
		bob.Record(ran(message(seq), story.Run{Handler: "greet", Began: noon, End: story.Done}))
	}
	flush(t, ann, bob)
	sizes := map[string]int{}
	for _, s := range collector.Spans() {
		sizes[s.Trace]++
	}
	if len(sizes) < 25 || len(sizes) > 75 {
		t.Errorf("%d of 200 events were sampled, want about 50", len(sizes))
	}
	for id, size := range sizes {
		if size != 2 {
			t.Errorf("trace %s has %d spans, want 2", id, size)
		}
	}
}

// TestHungCollectorHoldsNothingUp would never end if Record or Close waited for the collector.
func TestHungCollectorHoldsNothingUp(t *testing.T) {
	asked := make(chan struct{})
	ask := sync.OnceFunc(func() { close(asked) })
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		ask()
		<-r.Context().Done()
	}))
	defer server.Close()
	tracer, logs := start(t, "ann", env{"ENDPOINT": server.URL + "?key=secret1", "HEADERS": "key=secret2"})
	const events = 3000 // more than the queue holds
	for range 2 {
		for seq := range int64(events) {
			tracer.Record(arrival(message(seq)))
		}
		<-asked
	}
	if err := tracer.Close(); err != nil {
		t.Error(err)
	}
	if n := tracer.next.(*counter).records; n != 2*events {
		t.Errorf("the store got %d records", n)
	}
	if lost := lostSpans(logs); lost != 2*events {
		t.Errorf("the log counts %d lost spans of %d", lost, 2*events)
	}
	lines := logs.FilterField(zap.String("code", "spans_lost")).All()
	for _, line := range lines {
		if strings.Contains(fmt.Sprint(line.ContextMap()), "secret") {
			t.Errorf("log: %+v", line)
		}
	}
}

func TestRedirectIsNotFollowed(t *testing.T) {
	other := tracingtest.New(t)
	server := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer server.Close()
	tracer, logs := start(t, "ann", env{"ENDPOINT": server.URL})
	tracer.Record(arrival(message(1)))
	flush(t, tracer)
	if len(other.Spans()) > 0 || logs.Len() != 1 || !strings.Contains(fmt.Sprint(logs.All()[0].ContextMap()), "307") {
		t.Errorf("spans: %v, log: %+v", other.Spans(), logs.All())
	}
}

func TestKeysInTheURLAreSentAndNotLogged(t *testing.T) {
	got := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		got <- password + " " + r.RequestURI
		http.Error(w, "invalid key in "+r.RequestURI, http.StatusForbidden)
	}))
	defer server.Close()
	endpoint := strings.Replace(server.URL, "//", "//me:secret1@", 1) + "/secret2?key=secret3"
	tracer, logs := start(t, "ann", env{"ENDPOINT": endpoint})
	tracer.Record(arrival(message(1)))
	flush(t, tracer)
	if sent := <-got; sent != "secret1 /secret2/v1/traces?key=secret3" {
		t.Errorf("the collector got %q", sent)
	}
	if line := fmt.Sprint(logs.All()[0].ContextMap()); strings.Contains(line, "secret") || !strings.Contains(line, "403") {
		t.Errorf("log: %s", line)
	}
}

func TestSettings(t *testing.T) {
	const url = "http://127.0.0.1:1"
	for _, off := range []env{
		{}, {"PROTOCOL": "grpc"}, {"ENDPOINT": url, "OTEL_SDK_DISABLED": "TRUE"},
		{"TRACES_ENDPOINT": url, "OTEL_TRACES_EXPORTER": "none"},
	} {
		if _, err := readSettings(off.get); !errors.Is(err, ErrOff) {
			t.Errorf("%v: %v", off, err)
		}
	}
	for want, e := range map[string]env{
		`OTLP_PROTOCOL: unsupported protocol "grpc": use http/protobuf`: {"PROTOCOL": "grpc"},
		`unsupported exporter "zipkin"`:                                 {"OTEL_TRACES_EXPORTER": "zipkin"},
		`unsupported compression "zstd"`:                                {"COMPRESSION": "zstd"},
		"OTLP_TRACES_ENDPOINT: invalid URL":                             {"TRACES_ENDPOINT": "me:secret@localhost:4318"},
		"header 2 is invalid":                                           {"HEADERS": "a=b,Bearer secret"},
		"header 1 is invalid":                                           {"HEADERS": "a=secret%0A"},
		`invalid timeout "5s"`:                                          {"TIMEOUT": "5s"},
		"has no certificate":                                            {"CERTIFICATE": "tracing.go"},
		"OTLP_CLIENT_KEY":                                               {"CLIENT_CERTIFICATE": "tracing.go"},
		"<nil>":                                                         {"PROTOCOL": "grpc", "TRACES_PROTOCOL": protocol},
	} {
		e["ENDPOINT"] = url
		_, err := readSettings(e.get)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "secret") {
			t.Errorf("%v: %v, want %s", e, err, want)
		}
	}
}

func BenchmarkEventWithAnswer(b *testing.B) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
	}))
	defer server.Close()
	tracer, _ := New(Options{Getenv: env{"ENDPOINT": server.URL}.get, Logger: zap.NewNop()})
	defer func() { _ = tracer.Close() }()
	run := story.Run{Began: noon, End: story.Done, Requests: []story.Request{{Began: noon, Status: 200}}}
	for seq := int64(1); b.Loop(); seq++ {
		tracer.Record(arrival(message(seq)))
		tracer.Record(ran(message(seq), run))
		if seq%150 == 0 { // or the queue would drop spans, and with them their cost
			_ = tracer.provider.ForceFlush(b.Context())
		}
	}
}
