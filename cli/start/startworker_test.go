//go:build unix

package start

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

// A signal within a second of the one before is the same wish.
func TestSignalsWhileAWorkerLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals := make(chan os.Signal)
		begun := time.Now()
		var got []string
		note := func(what string) { got = append(got, fmt.Sprint(what, " ", time.Since(begun))) }
		go func() {
			for range 4 {
				time.Sleep(600 * time.Millisecond)
				signals <- syscall.SIGTERM
			}
		}()
		err := awaitLeave(func() { <-t.Context().Done() }, func() { note("hurry") }, signals, nil, zap.NewNop())
		note(fmt.Sprint(err))
		if want := []string{"hurry 1.2s", "exit code 1 2.4s"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}
