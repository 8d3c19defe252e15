package rest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// InProgress is a set of locks, one for each name. It lets only one request of a name be in progress at a time, so that
// a repeat waits for the first one's answer. Its zero value is ready for use.
type InProgress struct {
	mu    sync.Mutex               // guards ended
	ended map[string]chan struct{} // closed when the request of that name has ended
}

// Enter waits until no request of that name is in progress. From then on the caller's request is in progress, until the
// caller calls release.
func (u *InProgress) Enter(ctx context.Context, name string) (release func(), err error) {
	own := make(chan struct{})
	for {
		other := u.claim(name, own)
		if other == nil {
			return func() { u.release(name) }, nil
		}
		select {
		case <-other:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// reportWaitAfter is the time after which a warning is logged if a repeat still waits for the earlier call of its name.
const reportWaitAfter = 10 * time.Second

// enter calls u.Enter, and logs a warning if that takes long. what names the call in the log, and event is the position
// of its event, or 0.
func (t *RoundTripper) enter(
	ctx context.Context, u *InProgress, name, what string, event uint64,
) (release func(), err error) {
	report := time.AfterFunc(reportWaitAfter, func() {
		at := logthrottle.Now()
		t.waiting.Add(what, func(times int) {
			t.opts.Logger.Warn("a call waits for the same call of an earlier run to end",
				zap.String("code", "handler_waits"), zap.String("for", what), zap.Uint64("pos", event),
				zap.Int("times", times), at)
		})
	})
	defer report.Stop()
	return u.Enter(ctx, name)
}

// claim takes a name and returns nil if the name is free. Otherwise it returns the channel of the request that has it.
func (u *InProgress) claim(name string, own chan struct{}) (other chan struct{}) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ended == nil {
		u.ended = map[string]chan struct{}{}
	}
	other = u.ended[name]
	if other == nil {
		u.ended[name] = own
	}
	return other
}

// Finish waits until the requests that create something and are in progress now have their answers stored, or ctx
// has ended.
func (t *RoundTripper) Finish(ctx context.Context) {
	t.underway.mu.Lock()
	all := slices.Collect(maps.Values(t.underway.ended))
	t.underway.mu.Unlock()
	for _, ended := range all {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

func (u *InProgress) release(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	close(u.ended[name])
	delete(u.ended, name)
}
