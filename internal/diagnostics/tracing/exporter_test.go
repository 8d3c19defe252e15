package tracing

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/protobuf/proto"
)

// response is a collector's. The status 0 stands for a connection that breaks.
type response struct {
	status     int
	retryAfter string
	body       []byte
	kind       string
}

// scripted gives its responses in turn, and the last one from then on.
type scripted struct {
	responses []response
	requests  int
}

func (s *scripted) RoundTrip(*http.Request) (*http.Response, error) {
	r := s.responses[min(s.requests, len(s.responses)-1)]
	s.requests++
	if r.status == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	header := http.Header{"Retry-After": {r.retryAfter}, "Content-Type": {cmp.Or(r.kind, "application/x-protobuf")}}
	return &http.Response{StatusCode: r.status, Header: header, Body: io.NopCloser(bytes.NewReader(r.body))}, nil
}

func lostSpans(logs *observer.ObservedLogs) (n int64) {
	for _, line := range logs.FilterField(zap.String("code", "spans_lost")).All() {
		n += line.ContextMap()["spans"].(int64)
	}
	return n
}

func TestCollectorsResponses(t *testing.T) {
	partly := func(rejected int64) []response {
		body, _ := proto.Marshal(&collectorpb.ExportTraceServiceResponse{
			PartialSuccess: &collectorpb.ExportTracePartialSuccess{RejectedSpans: rejected, ErrorMessage: "too old"},
		})
		return []response{{status: 200, body: body}}
	}
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "3600000") // an export by the timer would wait for a mutex, and stop the clock
	ok := response{status: 200}
	for name, tt := range map[string]struct {
		responses   []response
		least, most float64 // seconds until the batch is through
		lost        int64   // of three spans
		logged      string
	}{
		"busy":            {[]response{{status: 429}, {status: 502}, {status: 503}, {status: 504}, ok}, 4, 12.2, 0, ""},
		"disconnected":    {[]response{{}, ok}, 0.5, 1.5, 0, ""},
		"wait in seconds": {[]response{{status: 503, retryAfter: "7"}, ok}, 7, 7, 0, ""},
		"wait for a date": {[]response{{status: 429, retryAfter: "Sat, 01 Jan 2000 00:00:09 GMT"}, ok}, 9, 9, 0, ""},
		"endless wait":    {[]response{{status: 503, retryAfter: "999999999999999999"}, ok}, 30, 30, 3, "503"},
		"down":            {[]response{{status: 503}}, 30, 30, 3, "503"},
		"bad data":        {[]response{{status: 400}, ok}, 0, 0, 3, "400"},
		"server error":    {[]response{{status: 500}, ok}, 0, 0, 3, "500"},
		"huge":            {[]response{{status: 200, body: make([]byte, maxResponse+1)}, ok}, 0, 0, 3, "too large"},
		"some rejected":   {partly(2), 0, 0, 2, "too old"},
		"warning":         {partly(0), 0, 0, 0, "too old"},
		"JSON":            {[]response{{status: 200, body: []byte("{}"), kind: "application/json"}}, 0, 0, 0, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			tracer, logs := start(t, "ann", env{"ENDPOINT": "http://collector.invalid"})
			tracer.exporter.transport.next = &scripted{responses: tt.responses}
			for seq := range int64(3) {
				tracer.Record(arrival(message(seq)))
			}
			began := time.Now()
			flush(t, tracer)
			took, logged := time.Since(began).Seconds(), ""
			for _, line := range logs.All() {
				logged += fmt.Sprint(line.ContextMap())
			}
			if took < tt.least || took > tt.most || lostSpans(logs) != tt.lost || !strings.Contains(logged, tt.logged) {
				t.Errorf("%s: after %.1f s the log has %q", name, took, logged)
			}
		})
	}
}
