package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/botnode/botnode/internal/logthrottle"
)

// maxResponse bounds what is read of a collector's response, so that its connection can be used again.
const maxResponse = 64 << 10

// exporter sends spans by OTLP over HTTP. It tries each batch once.
type exporter struct {
	settings
	client   *http.Client
	log      *zap.Logger
	failures logthrottle.Log[struct{}]
	ctx      context.Context //nolint:containedctx // it ends with giveUp
	giveUp   context.CancelFunc
}

func newExporter(s settings, log *zap.Logger) *exporter {
	e := &exporter{settings: s, log: log, client: &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: s.tls, ForceAttemptHTTP2: true},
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
	if err := e.send(ctx, spans); err != nil {
		at := logthrottle.Now()
		e.failures.Add(struct{}{}, func(times int) {
			e.log.Warn("failed to export spans; check the collector and OTEL_EXPORTER_OTLP_ENDPOINT",
				zap.String("code", "spans_lost"), zap.Int("batches", times), at, zap.Error(err))
		})
	}
	return nil
}

func (e *exporter) send(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	body, err := proto.Marshal(encode(spans))
	if err != nil {
		return err
	}
	if e.gzip {
		body = compress(body)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url, bytes.NewReader(body))
	if err != nil {
		return withoutURL(err)
	}
	req.Header = e.header.Clone()
	res, err := e.client.Do(req)
	if err != nil {
		return withoutURL(err)
	}
	defer func() { _ = res.Body.Close() }()
	_, _ = io.CopyN(io.Discard, res.Body, maxResponse)
	if res.StatusCode/100 != 2 {
		return fmt.Errorf("the collector returned HTTP status %d", res.StatusCode)
	}
	return nil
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
	e.failures.Close()
	return nil
}
