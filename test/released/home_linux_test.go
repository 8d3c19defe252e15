package released

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestReleasedWorkerAwayFromHomeRuns: a process of today's program runs the worker on joe, and knows why not at home.
func TestReleasedWorkerAwayFromHomeRuns(t *testing.T) {
	t.Parallel()
	for _, folder := range foldersNamed(t, "home") {
		t.Run(releaseOf(folder), func(t *testing.T) {
			t.Parallel()
			c := newMachine(t)
			c.startOnDirectoryOf(t, folder)
			c.serves(1, "one", "before, after")
			wait.For(t, "the status names the home", func() error {
				failed := c.Problem("joe", "worker_home_failed")
				return wait.That(strings.Contains(failed.Message, "mike"), "%+v", failed)
			})
		})
	}
}
