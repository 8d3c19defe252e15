//go:build unix

package scenario

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// recover runs `botnode recover` on a node's directory.
func (c *cluster) recover(id string, args ...string) (code int, said string) {
	c.T.Helper()
	res := c.CLI(id, append([]string{"recover", "--data-dir", c.Nodes[id].Dir}, args...)...)
	return res.Code, res.Stdout + res.Stderr
}

// TestRecoverFromALostMajority: two of three nodes are gone with their disks. The
// third becomes a cluster, to which new nodes are joined. A survivor that comes
// back later is refused and told what to do.
func TestRecoverFromALostMajority(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		for i := range 20 {
			c.OK("joe", "kv", "put", fmt.Sprint("k", i), "v")
		}
		c.Answers(c.PingRate)
		c.SameDigests()
		old := c.Status().ClusterID
		code, said := c.recover("mike", "--dry-run")
		c.Wants("a directory in use", code, 2, said, "in use by another process")
		for _, id := range []string{"joe", "mike", "robert"} {
			c.Kill9(id)
			c.WaitExit(id)
		}
		must(t, os.RemoveAll(c.Nodes["joe"].Dir))

		damaged := c.Dir + "/damaged"
		must(t, os.CopyFS(damaged, os.DirFS(c.Nodes["robert"].Dir)))
		flip(t, newestLog(t, damaged), 20, 1)
		c.Nodes["robert"].Dir, damaged = damaged, c.Nodes["robert"].Dir
		code, said = c.recover("robert", "--dry-run")
		c.Wants("a damaged directory", code, 2, said, "missing at the end", "another surviving node")
		c.Nodes["robert"].Dir = damaged

		code, said = c.recover("mike", "--dry-run")
		c.Wants("dry run", code, 0, said, "cluster", old+" of joe, mike, robert", "last entry", "term", "20 keys",
			"3 shards", "are lost")
		code, said = c.recover("mike")
		c.Wants("without a confirmation", code, 2, said, "confirmation")
		code, said = c.recover("mike", "--yes")
		c.Wants("recover", code, 0, said, "node mike as cluster", "generation 2")
		code, said = c.recover("mike", "--yes")
		c.Wants("again", code, 1, said, "has been recovered already", old, "start this node")

		c.Restart("mike")
		c.WaitAll("mike serves alone", func(st api.Status) error {
			ready := 0
			for _, s := range st.Shards {
				if s.State == "ready" && s.Owner == "mike" {
					ready++
				}
			}
			return wait.That(ready == 3 && len(st.Nodes) == 1, "%d shards, %d nodes", ready, len(st.Nodes))
		})
		if st := c.Status(); st.ClusterID == old {
			t.Errorf("the cluster is still %s", old)
		}
		c.KeyIs("k19", "v")

		// Robert's disk turns up again.
		c.Restart("robert")
		wait.For(t, "robert is told what to do", func() error {
			log := c.Nodes["robert"].Proc.Log()
			return wait.That(strings.Contains(log, `"other_cluster"`) &&
				strings.Contains(log, "start the node with an empty --data-dir"), "nothing yet")
		})
		if st, err := c.StatusAt("robert"); err != nil || st.Leader != nil {
			t.Errorf("robert alone: %+v, %v", st.Leader, err)
		}
		c.Kill9("robert")
		c.WaitExit("robert")
		must(t, os.RemoveAll(c.Nodes["robert"].Dir))

		c.Restart("robert")
		c.Join("robert", "mike")
		c.Start("anna")
		c.Join("anna", "robert")
		c.WaitReady()
		c.Answers(c.PingRate)
		for i := range 20 {
			c.KeyIs(fmt.Sprint("k", i), "v")
		}
		c.SameDigests()
		c.Kill9("mike")
		c.Answers(c.PingRate)
	})
}
