package tracing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	collectorpb "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/botnode/botnode/internal/base/pause"
)

// The rules are those of the OTLP specification, from "OTLP/HTTP Response" on.
const (
	// retryFor bounds the time of a batch with all of its attempts, unless OTEL_BSP_EXPORT_TIMEOUT does.
	retryFor = 30 * time.Second
	// The pause between two attempts doubles from firstBackoff to maxBackoff. Up to half of it is left out at random.
	firstBackoff, maxBackoff = time.Second, 8 * time.Second

	maxResponse = 4 << 20
)

type partialSuccess = collectorpb.ExportTracePartialSuccess

// temporaryError is a failure after which the batch may be sent again.
type temporaryError struct {
	error
	after time.Duration // the wait that the collector asks for
}

// retry calls attempt until its error isn't temporary, or the time is over. It returns the last error.
func retry(ctx context.Context, attempt func(context.Context) error) error {
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, retryFor)
		defer cancel()
	}
	for backoff := firstBackoff; ; backoff = min(2*backoff, maxBackoff) {
		err := attempt(ctx)
		temporary, ok := errors.AsType[temporaryError](err)
		// The wait begins even if it will outlast the batch's deadline. Otherwise the next batch would be sent at once,
		// although the collector has asked for a pause.
		if !ok || pause.For(ctx, max(temporary.after, backoff-rand.N(backoff/2))) != nil {
			return err
		}
	}
}

// readResponse returns what a collector says of a batch.
func readResponse(res *http.Response) (*partialSuccess, error) {
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxResponse+1)) // the status holds even if the body is cut off
	if len(body) > maxResponse {
		return nil, fmt.Errorf("the collector's response exceeds %d MiB, and was discarded", maxResponse>>20)
	}
	if res.StatusCode/100 == 2 {
		var answer collectorpb.ExportTraceServiceResponse
		_ = proto.Unmarshal(body, &answer) // a body in another format rejects nothing
		return answer.GetPartialSuccess(), nil
	}
	err := fmt.Errorf("the collector returned HTTP status %d", res.StatusCode)
	switch res.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return nil, temporaryError{err, retryAfter(res.Header.Get("Retry-After"))}
	}
	return nil, err
}

// retryAfter reads seconds or a date, and returns 0 for anything else.
func retryAfter(header string) time.Duration {
	if at, err := http.ParseTime(header); err == nil {
		return time.Until(at)
	}
	seconds, _ := strconv.ParseUint(header, 10, 32)
	return time.Duration(seconds) * time.Second
}
