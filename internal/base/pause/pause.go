// Package pause waits without outliving a context.
package pause

import (
	"context"
	"time"
)

// For waits for d, or returns why ctx has ended.
func For(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// look is the polling interval of Until.
const look = 5 * time.Millisecond

// Until polls until ok returns true, or returns why ctx has ended. It is for conditions that have
// no notification.
func Until(ctx context.Context, ok func() bool) error { return Poll(ctx, look, ok) }

// Poll is Until with the given polling interval.
func Poll(ctx context.Context, period time.Duration, ok func() bool) error {
	for !ok() {
		if err := For(ctx, Next(period)); err != nil {
			return err
		}
	}
	return nil
}

// Try calls f once per period until f returns nil. If ctx ends first, it returns f's last error.
func Try(ctx context.Context, period time.Duration, f func() error) (err error) {
	_ = Poll(ctx, period, func() bool { // err is more informative than ctx's error
		err = f()
		return err == nil
	})
	return err
}

// Abandon runs f(ctx), and stops waiting for it once ctx has been over for grace. It is for work that
// can't be interrupted, and that the end of the process may cut off.
func Abandon(ctx context.Context, grace time.Duration, f func(context.Context)) {
	running, done := context.WithCancel(context.Background())
	go func() {
		defer done()
		f(ctx)
	}()
	select {
	case <-running.Done():
	case <-ctx.Done():
		_ = For(running, grace) // either way the wait is over
	}
}
