package released

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// TestReleasedManagerOpens: the directory says how each child of a spread manager is started, and each child still
// awaits the events that it hadn't finished.
func TestReleasedManagerOpens(t *testing.T) {
	eachDirectory(t, "manager", func(t *testing.T, n joe, folder string) {
		holdsChildren(t, n, folder)
		n.partsAwait(t, map[string][]string{
			"0": {"!hang before 0", "!hang after 0"},
			"1": {"!hang before 1", "!hang after 1"},
		})
	})
}

// TestReleasedManagerIsRestored: the backup has the children too, and each loses its one unfinished event.
func TestReleasedManagerIsRestored(t *testing.T) {
	eachBackup(t, "manager", func(t *testing.T, n joe, folder string) {
		holdsChildren(t, n, folder)
		n.partsHaveLost(t, 2)
	})
}

// holdsChildren checks the parts, and what testdata/manager.js has asked to start them with.
func holdsChildren(t *testing.T, n joe, folder string) {
	t.Helper()
	holdsParts(t, n, folder, fsm.PartsOfManager, fsm.FromManager)
	launches := map[string]string{}
	n.View(func(s *fsm.State) {
		s.Bot("default").WorkerConsumers(func(c *fsm.Consumer) { launches[c.Shards.String()] = c.Launch })
	})
	for _, shard := range []string{"0", "1"} {
		var launch struct{ Command, Env []string }
		must(t, json.Unmarshal([]byte(launches[shard]), &launch))
		for _, want := range []string{"node", "argument", "SHARDS=" + shard, "FROM_MANAGER=variable"} {
			if !slices.Contains(slices.Concat(launch.Command, launch.Env), want) {
				t.Errorf("child %s is started without %s: %s", shard, want, launches[shard])
			}
		}
	}
}
