//go:build unix

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// savingBot takes some time after a SIGTERM, and then saves a file and exits.
func savingBot(takes time.Duration) testworker.Script {
	return func(p *testworker.Process) {
		p.OnSIGTERM(func() {
			p.Sleep(takes)
			p.Do(func() { _ = os.WriteFile(filepath.Join(p.Dir, "state.json"), []byte("saved"), 0o600) })
			p.Exit(0)
		})
		idleBot(p)
	}
}

// clusterThatSaves returns a cluster whose savingBot runs on joe.
func clusterThatSaves(t *testing.T, takes time.Duration) *cluster {
	t.Helper()
	c := clusterWithWorker(t, savingBot(takes), []string{"--files", "state.json"})
	if node := c.Bot().Worker.Node; node != "joe" {
		t.Fatalf("the bot runs on %s", node)
	}
	return c
}

// stop sends nodes a SIGTERM with a pause between two, and returns how long after that the last of them has ended.
func (c *cluster) stop(apart time.Duration, ids ...string) time.Duration {
	c.T.Helper()
	for i, id := range ids {
		if i > 0 {
			time.Sleep(apart) // on the virtual clock
		}
		c.Signal(id, syscall.SIGTERM)
	}
	signalled := time.Now()
	for _, id := range ids {
		if code := c.WaitExit(id); code != 0 {
			c.T.Errorf("%s has ended with the exit code %d", id, code)
		}
	}
	return time.Since(signalled)
}

// TestSaveAtExitOutlastsAStopOfAllNodes: the bot's machine doesn't come back, so the others must have the file.
func TestSaveAtExitOutlastsAStopOfAllNodes(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		order        []string
		apart, takes time.Duration
		leader       string
		// othersLackWorker starts mike and robert without a command.
		othersLackWorker bool
	}{
		"at once":             {order: []string{"joe", "mike", "robert"}, takes: 2 * time.Second, leader: "joe"},
		"a slow save":         {order: []string{"joe", "mike", "robert"}, takes: 9 * time.Second, leader: "mike"},
		"the bot's node last": {order: []string{"mike", "robert", "joe"}, apart: 3 * time.Second, leader: "mike"},
		"the bot's node first": {
			order: []string{"joe", "mike", "robert"}, apart: time.Second, takes: 6 * time.Second, leader: "robert",
		},
		"nodes that only vote": {
			order: []string{"mike", "robert", "joe"}, takes: 6 * time.Second, leader: "joe", othersLackWorker: true,
		},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := clusterThatSaves(t, tt.takes)
			if tt.othersLackWorker {
				for _, id := range []string{"mike", "robert"} {
					c.stop(0, id)
					c.Nodes[id].Args = nil
					c.Restart(id)
					c.WaitReady()
				}
			}
			c.Lead(tt.leader)
			c.AtMost("the stop", c.stop(tt.apart, tt.order...), tt.takes+6*time.Second)
			c.Restart("mike")
			c.Restart("robert")
			c.Leader()
			out := filepath.Join(t.TempDir(), "state.json")
			c.OK("mike", "files", "get", "state.json", "--out", out)
			if got, err := os.ReadFile(out); string(got) != "saved" {
				t.Errorf("the cluster has %q, %v", got, err)
			}
		})
	}
}

func TestNodeStaysOnlyWhileItIsNeeded(t *testing.T) {
	t.Parallel()
	simtest.Sub(t, "the others are a majority", func(t *testing.T) {
		c := clusterThatSaves(t, 9*time.Second)
		c.AtMost("the stop of one node", c.stop(0, "mike"), 400*time.Millisecond)
		c.Restart("mike")
		c.WaitReady()
		var restart sync.WaitGroup
		defer restart.Wait()
		restart.Go(func() { c.CLI("joe", "restart", "--now") })
		wait.Until(t, "the bot is saving", func() bool {
			return slices.ContainsFunc(c.Bot().Worker.Copies, func(cp api.WorkerCopy) bool { return cp.State == "stopping" })
		})
		c.AtMost("the stop of one node during a restart", c.stop(0, "mike"), 400*time.Millisecond)
	})
	simtest.Sub(t, "the bot is stopped", func(t *testing.T) {
		c := clusterThatSaves(t, 0)
		c.OK("joe", "stop")
		c.AtMost("the stop of all nodes", c.stop(0, c.IDs()...), 4500*time.Millisecond) // the shard can't move
	})
	simtest.Sub(t, "the bot's node goes on", func(t *testing.T) {
		c := clusterThatSaves(t, 0)
		c.AtMost("the stop of two nodes", c.stop(0, "mike", "robert"), 10*time.Second)
	})
	simtest.Sub(t, "the bot's node dies", func(t *testing.T) {
		c := clusterThatSaves(t, 9*time.Second)
		c.stop(0, "robert")
		c.Signal("joe", syscall.SIGTERM)
		c.Signal("mike", syscall.SIGTERM)
		wait.Until(t, "mike stays", func() bool { return c.Nodes["mike"].Proc.Logged("the quorum needs this node") })
		c.Kill9("joe")
		killed := time.Now()
		c.WaitExit("mike")
		c.AtMost("the stop without a majority", time.Since(killed), 10*time.Second)
	})
}
