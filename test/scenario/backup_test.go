//go:build unix

package scenario

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// watchEpochs begins to watch the shards' epochs by the word of every node. The
// function that it returns ends that.
func (c *cluster) watchEpochs() (stop func()) {
	ctx, cancel := context.WithCancel(c.T.Context())
	done := make(chan struct{})
	ids := c.Alive()
	go func() {
		defer close(done)
		highest := map[string]map[int]uint64{}
		for pause.For(ctx, 20*time.Millisecond) == nil {
			for _, id := range ids {
				st, err := c.StatusAt(id)
				if err != nil {
					continue
				}
				if highest[id] == nil {
					highest[id] = map[int]uint64{}
				}
				for _, s := range st.Shards {
					if s.Epoch < highest[id][s.ID] {
						c.T.Errorf("%s: the epoch of shard %d went from %d to %d", id, s.ID, highest[id][s.ID], s.Epoch)
					}
					highest[id][s.ID] = s.Epoch
				}
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// TestRestoreUnderLoad restores a backup at a follower while the bot is busy: the
// state is the file's on every node, the bot goes on, and so it does after all
// nodes were killed.
func TestRestoreUnderLoad(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(3))
		c.Three()
		c.OK("joe", "kv", "put", "a", "1")
		load := c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: float64(c.PingRate)})
		c.WaitPosted(0, c.PingRate/2)
		at, file := c.Follower(), filepath.Join(c.Dir, "state.backup")
		c.OK(at, "snapshot", "save", file)
		shown := c.OK(at, "snapshot", "inspect", file)
		for _, words := range []string{"generation", "encryption", "none", "3 shards, 12 guilds, 1 key",
			"all checksums are valid"} {
			if !strings.Contains(shown, words) {
				t.Errorf("no %q in:\n%s", words, shown)
			}
		}
		c.OK("joe", "kv", "put", "a", "2")
		c.OK("joe", "kv", "put", "b", "1")
		c.Refused(at, 2, []string{"confirmation", "--yes"}, "snapshot", "restore", file)
		damaged := filepath.Join(c.Dir, "damaged.backup")
		b, err := os.ReadFile(file)
		must(t, err)
		b[len(b)/2] ^= 1
		must(t, os.WriteFile(damaged, b, 0o600))
		c.Refused(at, 2, []string{"damaged"}, "snapshot", "inspect", damaged)
		c.Refused(at, 2, []string{"damaged"}, "snapshot", "restore", "--yes", damaged)
		c.KeyIs("a", "2")

		away := c.Other(at) // it is down meanwhile
		c.Kill9(away)
		c.OK(at, "snapshot", "restore", "--yes", file)
		stop := c.watchEpochs()
		t.Cleanup(stop)
		c.KeyIs("a", "1")
		c.KeyIs("b", "")
		c.Restart(away)
		c.WaitReady()
		c.KeyIs("a", "1")
		c.KeyIs("b", "")
		must(t, load.Stop())
		c.Answers(c.PingRate)
		stop()
		c.SameDigests()

		c.RestartAll(0)
		c.WaitReady()
		c.KeyIs("a", "1")
		c.Answers(c.PingRate)
		c.SameDigests()
	})
}

// TestRestoreOntoAFreshCluster restores onto nodes of other ids, and then lets
// the leader die.
func TestRestoreOntoAFreshCluster(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		c.OK("joe", "kv", "put", "a", "1")
		file := filepath.Join(c.Dir, "state.backup")
		c.OK("mike", "snapshot", "save", file)
		old := c.Status().ClusterID
		for _, id := range c.Alive() {
			c.Kill9(id)
		}
		for _, id := range []string{"anna", "bert", "carl"} {
			c.Start(id)
		}
		c.Refused("anna", 1, []string{"--bootstrap"}, "snapshot", "restore", "--yes", file)
		c.Join("bert", "anna")
		c.Join("carl", "anna")
		fresh := c.Status().ClusterID
		c.OK("bert", "snapshot", "restore", "--yes", file)
		c.WaitReady()
		st := c.Status()
		if st.ClusterID != fresh || fresh == old || len(st.Nodes) != 3 {
			t.Errorf("cluster %s with %d nodes, want %s (the backup is of %s)", st.ClusterID, len(st.Nodes), fresh, old)
		}
		c.KeyIs("a", "1")
		c.Answers(c.PingRate)
		leader := c.Leader()
		c.Kill9(leader)
		c.Answers(c.PingRate)
		c.Restart(leader)
		c.WaitReady()
		c.KeyIs("a", "1")
		c.SameDigests()
	})
}

// TestBackupsAreSaved runs nodes with one folder for backups: the leader saves, and
// the node after it goes on in the same folder.
func TestBackupsAreSaved(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		folder := filepath.Join(c.Dir, "backups")
		c.Trio("--backup-dir", folder, "--backup-every", "1s", "--backup-keep", "3")
		saved := func() (files []string) {
			files, err := filepath.Glob(filepath.Join(folder, "botnode-"+c.Status().ClusterID+"-*.backup"))
			must(t, err)
			return files
		}
		wait.For(t, "three backups", func() error { return wait.That(len(saved()) == 3, "%v", saved()) })
		c.Kill9(c.Leader())
		before := slices.Max(saved())
		wait.For(t, "a backup by the next leader", func() error {
			return wait.That(!slices.Contains(saved(), before), "%v", saved())
		})
		files := saved()
		newest := files[len(files)-1]
		at := c.Alive()[0]
		if shown := c.OK(at, "snapshot", "inspect", newest); !strings.Contains(shown, "all checksums are valid") {
			t.Error(shown)
		}
		if len(files) > 4 { // one too many for a moment
			t.Errorf("%d files, want 3: %v", len(files), files)
		}
	})
}
