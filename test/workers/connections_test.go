//go:build workers && linux

package workers

import (
	"testing"
	"time"
)

func TestWorkerAnswersOnceWhenConnectionsToDiscordAreDropped(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it waits for TCP's probes on the real clock")
	}
	t.Parallel()
	for protocol, newSite := range map[string]func(*testing.T, int) *site{"HTTP1": newSite, "HTTP2": newHTTP2Site} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			inEachLibrary(t, func(t *testing.T, command []string) {
				t.Parallel()
				c := newCluster(newSite(t, 4), setup{command: command, oneHost: true})
				c.serving()
				// The shards follow the worker, and one that is still moving would get a new connection.
				c.WaitPlaced(map[string]int{c.host(): shards})
				l := c.numbered(10, "echo")
				l.served(time.Second)
				dropped := time.Now()
				c.DropDiscordConnections("joe") // its machine has all nodes
				l.served(0)
				l.finish()
				t.Logf("FIGURE the bot was silent for %v", c.Measure(dropped).Whole.Round(time.Millisecond))
			})
		})
	}
}
