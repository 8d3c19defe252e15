package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/network/outbound"
)

// exporter sends spans by OTLP over HTTP.
type exporter struct {
	settings
	client *http.Client
	log    *zap.Logger
	// lines throttles the log. Its key is one of the counters below, or nil for the collector's warnings.
	lines  logthrottle.Log[*atomic.Int64]
	ctx    context.Context //nolint:containedctx // it ends with giveUp
	giveUp context.CancelFunc

	waiting atomic.Int64 // spans in the queue
	// These count the spans that were lost since the last log line about them: because their batch failed, because the
	// collector rejected them, or because the queue was full.
	failed, rejected, dropped atomic.Int64
}

func newExporter(s settings, log *zap.Logger) *exporter {
	connections := outbound.Defaults(nil)
	connections.TLSClientConfig = s.tls
	e := &exporter{settings: s, log: log, client: &http.Client{
		Transport: outbound.NewTransport(connections),
		Timeout:   s.timeout,
		// A redirect would take the headers to another host.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	e.header.Set("Content-Type", "application/x-protobuf")
	if e.gzip {
		e.header.Set("Content-Encoding", "gzip")
	}
	e.ctx, e.giveUp = context.WithCancel(context.Background())
	return e
}

// ExportSpans implements the SDK's SpanExporter. It logs its errors, since the SDK would print each to standard error.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.ctx, cancel)()
	e.waiting.Add(-int64(len(spans)))
	partial, err := e.send(ctx, spans)
	rejected := partial.GetRejectedSpans()
	why := partial.GetErrorMessage()
	switch {
	case err != nil:
		e.lose(&e.failed, int64(len(spans)), err)
	case rejected > 0:
		e.lose(&e.rejected, rejected, fmt.Errorf("the collector rejected a part of a batch: %.*s", maxQuoted, why))
	case why != "":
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

// send delivers a batch. The result is nil if the collector has taken all of it without remark.
func (e *exporter) send(ctx context.Context, spans []sdk.ReadOnlySpan) (partial *partialSuccess, err error) {
	body, err := proto.Marshal(encode(spans))
	if err != nil {
		return nil, err
	}
	if e.gzip {
		body = compress(body)
	}
	err = retry(ctx, func(ctx context.Context) (err error) {
		partial, err = e.post(ctx, body)
		return err
	})
	return partial, err
}

func (e *exporter) post(ctx context.Context, body []byte) (*partialSuccess, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, bytes.NewReader(body))
	if err != nil {
		return nil, withoutURL(err)
	}
	req.Header = e.header.Clone()
	res, err := e.client.Do(req)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return nil, withoutURL(err)
	}
	if err != nil {
		return nil, temporaryError{error: withoutURL(err)}
	}
	defer func() { _ = res.Body.Close() }()
	return readResponse(res)
}

// withoutURL leaves the URL out of an error: some services take their key in it.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

func compress(body []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(body) // a buffer takes everything
	_ = w.Close()
	return out.Bytes()
}

// Shutdown implements the SDK's SpanExporter.
func (e *exporter) Shutdown(context.Context) error {
	e.giveUp()
	e.client.CloseIdleConnections()
	e.lines.Close()
	return nil
}
