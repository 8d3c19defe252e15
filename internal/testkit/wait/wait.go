// Package wait polls a test's conditions, on the wall clock or on a virtual one.
package wait

import (
	"errors"
	"fmt"
	"time"
)

// Patience bounds the waits that say nothing about speed. Only a failure uses it up.
const Patience = time.Minute

// The pause between two tries is a tenth of the time waited so far, within these bounds.
const (
	leastPause = time.Millisecond
	mostPause  = 50 * time.Millisecond
)

// ErrNotYet is the error for a condition that isn't met and has no details to report.
var ErrNotYet = errors.New("not yet")

// T is a test, or one run of a property.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Until waits until ok returns true, and ends the test after Patience.
func Until(t T, what string, ok func() bool) {
	t.Helper()
	For(t, what, func() error {
		if ok() {
			return nil
		}
		return ErrNotYet
	})
}

// For waits until cond returns nil, and ends the test with its last error after Patience.
func For(t T, what string, cond func() error) {
	t.Helper()
	Within(t, what, Patience, cond)
}

// Within is For with a limit of its own.
func Within(t T, what string, limit time.Duration, cond func() error) {
	t.Helper()
	if err := Try(limit, cond); err != nil {
		t.Fatalf("%s: not within %v: %v", what, limit, err)
	}
}

// Try is Within for a caller that goes on after a failure: it returns cond's last error.
func Try(limit time.Duration, cond func() error) error {
	for begun := time.Now(); ; {
		err := cond()
		waited := time.Since(begun)
		if err == nil || waited >= limit {
			return err
		}
		time.Sleep(min(max(waited/10, leastPause), mostPause, limit-waited))
	}
}

// That makes the result of a condition: nil if ok is true, and otherwise an error with the text.
func That(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
