// Package leak finds goroutines that tests with real nodes have left behind.
package leak

import (
	"fmt"
	"os"
	"time"

	"go.uber.org/goleak"
)

// Check returns the tests' exit code, or 1 if goroutines stay. It waits longer than goleak's 0.4 s: memberlist can't
// interrupt a probe, which outlasts its node by up to 2.4 s.
func Check(code int) int {
	err := goleak.Find()
	for begun := time.Now(); err != nil && time.Since(begun) < 5*time.Second; {
		err = goleak.Find()
	}
	if err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}
