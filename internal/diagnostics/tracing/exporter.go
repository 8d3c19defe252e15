package tracing

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/network/outbound"
)

const (
	// retryFor bounds the time of a batch with all of its attempts, unless OTEL_BSP_EXPORT_TIMEOUT does.
	retryFor = 30 * time.Second
	// The pause between two attempts grows from about firstBackoff to about maxBackoff.
	firstBackoff, maxBackoff = time.Second, 8 * time.Second

	maxResponse = 4 << 20
)

// exporter wraps the official exporter for OTLP over HTTP. It counts and logs the spans that are lost.
type exporter struct {
	official  sdk.SpanExporter
	transport *collectorTransport
	closeIdle func() // closes the connections to the collector
	log       *zap.Logger
	// lines throttles the log. Its key is one of the counters below, or nil for the collector's warnings.
	lines  logthrottle.Log[*atomic.Int64]
	ctx    context.Context //nolint:containedctx // it ends with giveUp
	giveUp context.CancelFunc

	waiting atomic.Int64 // spans in the queue
	// These count the spans that were lost since the last log line about them: because their batch failed, because the
	// collector rejected them, or because the queue was full.
	failed, rejected, dropped atomic.Int64
}

func newExporter(s settings, log *zap.Logger) (*exporter, error) {
	connections := outbound.Defaults(nil)
	connections.TLSClientConfig = s.tls
	pool := outbound.NewTransport(connections)
	transport := &collectorTransport{url: s.url, next: pool}
	client := &http.Client{
		Transport: transport,
		Timeout:   s.timeout,
		// A redirect would send the batch again.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	retries := otlptracehttp.RetryConfig{Enabled: true, InitialInterval: firstBackoff, MaxInterval: maxBackoff}
	official, err := otlptracehttp.New(context.Background(),
		otlptracehttp.WithEndpointURL(placeholderURL),
		otlptracehttp.WithHTTPClient(client),
		otlptracehttp.WithHeaders(s.header),
		otlptracehttp.WithCompression(s.compression),
		otlptracehttp.WithRetry(retries),
		otlptracehttp.WithMaxResponseSize(maxResponse))
	if err != nil {
		return nil, err
	}
	e := &exporter{official: official, transport: transport, closeIdle: pool.CloseIdleConnections, log: log}
	e.ctx, e.giveUp = context.WithCancel(context.Background())
	return e, nil
}

// ExportSpans implements the SDK's SpanExporter. It logs its errors, since the SDK would print each to standard error.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	deadline, isBounded := ctx.Deadline()
	if !isBounded {
		deadline = time.Now().Add(retryFor)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	defer context.AfterFunc(e.ctx, cancel)()
	e.waiting.Add(-int64(len(spans)))
	err := e.official.ExportSpans(ctx, spans)
	if err == nil {
		return nil
	}
	rejected, why, isPartial := partialSuccess(err)
	switch {
	case !isPartial:
		e.lose(&e.failed, int64(len(spans)), withoutURL(err))
	case rejected > 0:
		e.lose(&e.rejected, rejected, fmt.Errorf("the collector rejected a part of a batch: %.*s", maxQuoted, why))
	default:
		e.lines.Add(nil, func(int) {
			e.log.Info("the collector accepted spans with a warning",
				zap.String("warning", fmt.Sprintf("%.*s", maxQuoted, why)))
		})
	}
	return nil
}

// maxQuoted bounds the characters of a collector's message in the log.
const maxQuoted = 300

// lose adds spans to one of the counts of losses, and has that logged.
func (e *exporter) lose(count *atomic.Int64, spans int64, err error) {
	count.Add(spans)
	at := logthrottle.Now()
	e.lines.Add(count, func(batches int) {
		if count == &e.dropped {
			batches = 0 // dropped spans never got into a batch
		}
		e.log.Warn("failed to export spans; check the collector and OTEL_EXPORTER_OTLP_ENDPOINT",
			zap.String("code", "spans_lost"), zap.Int64("spans", count.Swap(0)), zap.Int("batches", batches), at,
			zap.Error(err))
	})
}

// partialText matches the library's error for a batch that the collector has taken with a remark. Its type is internal.
var partialText = regexp.MustCompile(`(?s)OTLP partial success: (.*) \((-?\d+) spans rejected\)$`)

// partialSuccess returns what a collector has said of a batch that it has taken, at least in part.
func partialSuccess(err error) (rejected int64, why string, isPartial bool) {
	match := partialText.FindStringSubmatch(err.Error())
	if match == nil {
		return 0, "", false
	}
	rejected, _ = strconv.ParseInt(match[2], 10, 64) // it was written from an int64
	return rejected, match[1], true
}

// withoutURL leaves placeholderURL out of a connection's error.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// Shutdown implements the SDK's SpanExporter.
func (e *exporter) Shutdown(ctx context.Context) error {
	e.giveUp()
	e.closeIdle()
	e.lines.Close()
	return e.official.Shutdown(ctx)
}
