//go:build workers && linux

package workers

import (
	"strings"
	"sync"
	"testing"
)

// globalLimit is how many requests Discord allows a bot in a second.
const globalLimit = 50

// limitedTests has the names of the top-level tests that have called useRateLimits.
var limitedTests sync.Map

// useRateLimits turns Discord's rate limits on, at the simulator and at the nodes, for all sites that the top-level
// test starts from now on. It is a property of the test, so that the two sides of a comparison can't differ in it.
func useRateLimits(t *testing.T) { limitedTests.Store(topLevelName(t), true) }

func usesRateLimits(t *testing.T) bool {
	_, uses := limitedTests.Load(topLevelName(t))
	return uses
}

func topLevelName(t *testing.T) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	return name
}
