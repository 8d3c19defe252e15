package pause

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// TestPauses: each waits for as long as it says, and no longer than its context.
func TestPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if err := For(t.Context(), time.Minute); err != nil || time.Since(begun) != time.Minute {
			t.Errorf("a minute took %v: %v", time.Since(begun), err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun = time.Now()
		if err := Until(ctx, func() bool { return false }); !errors.Is(err, context.DeadlineExceeded) || time.Since(begun) != time.Second {
			t.Errorf("what doesn't come took %v: %v", time.Since(begun), err)
		}
		asked := 0
		if err := Until(t.Context(), func() bool { asked++; return asked == 3 }); err != nil {
			t.Error(err)
		}
		ctx, cancel = context.WithTimeout(t.Context(), time.Minute+time.Second/2)
		defer cancel()
		tries := 0
		try := func() error { tries++; return fmt.Errorf("try %d", tries) }
		if err := Try(ctx, time.Second, try); err == nil || err.Error() != "try 61" {
			t.Errorf("each second of a minute: %v", err)
		}
		if err := Try(ctx, time.Second, func() error { return nil }); err != nil {
			t.Error(err)
		}
		ctx, cancel = context.WithTimeout(t.Context(), time.Hour+time.Minute/2)
		defer cancel()
		times := 0
		Every(ctx, time.Minute, func(time.Time) { times++ })
		if times != 60 {
			t.Errorf("each minute of an hour: %d times", times)
		}
	})
}

func TestAbandon(t *testing.T) {
	for work, want := range map[time.Duration]time.Duration{1: 1, 15: 15, 100: 20} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10)
			defer cancel()
			begun := time.Now()
			Abandon(ctx, 10, func(context.Context) { time.Sleep(work) })
			if took := time.Since(begun); took != want {
				t.Errorf("work of %v is waited for %v, want %v", work, took, want)
			}
			time.Sleep(work) // what was abandoned goes on
		})
	}
}
