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

// look is how often Until asks.
const look = 5 * time.Millisecond

// Until waits until ok returns true, or returns why ctx has ended. It is for what nobody
// announces.
func Until(ctx context.Context, ok func() bool) error { return Asking(ctx, look, ok) }

// Asking is Until for what shouldn't be asked that often.
func Asking(ctx context.Context, period time.Duration, ok func() bool) error {
	for !ok() {
		if err := For(ctx, period); err != nil {
			return err
		}
	}
	return nil
}

// Try calls f every so often until it returns nil. When ctx has ended it returns f's last
// error.
func Try(ctx context.Context, period time.Duration, f func() error) (err error) {
	_ = Asking(ctx, period, func() bool { // err says more than that ctx has ended
		err = f()
		return err == nil
	})
	return err
}

// Every calls f every so often until ctx ends.
func Every(ctx context.Context, period time.Duration, f func(now time.Time)) {
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			f(now)
		}
	}
}
