//go:build unix

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// powerOff kills nodes, and waits for their end.
func (c *cluster) powerOff(ids ...string) {
	c.T.Helper()
	for _, id := range ids {
		c.Kill9(id)
		c.WaitExit(id)
	}
}

// purge has the living nodes take a snapshot, and delete the log that it covers.
func (c *cluster) purge() {
	c.T.Helper()
	newest := func(id string) string {
		found, _ := filepath.Glob(filepath.Join(c.Nodes[id].Dir, "snapshots", "*[0-9]"))
		return strings.Join(found, " ")
	}
	before := make(map[string]string)
	for _, id := range c.Alive() {
		before[id] = newest(id)
	}
	c.CLI(c.Leader(), "forget", "--user", "1234567890123456789", "--yes") // it fails while a node is away
	for id, old := range before {
		wait.Until(c.T, id+" has one snapshot, a new one", func() bool {
			now := newest(id)
			return now != old && now != "" && !strings.Contains(now, " ")
		})
	}
}

// loseWrites leaves joe with the only copy of 100 writes: mike is away during them, and robert's machine is then
// restored from an earlier image. mike and robert go on without joe. After the writes, the leadership goes to each of
// laterLeaders.
func (c *cluster) loseWrites(firstLeader string, laterLeaders ...string) {
	c.T.Helper()
	c.Three()
	c.OK("joe", "kv", "put", "early", "1")
	image := filepath.Join(c.Dir, "image")
	c.powerOff("robert")
	must(c.T, os.CopyFS(image, os.DirFS(c.Nodes["robert"].Dir)))
	c.Restart("robert")
	c.WaitReady()
	c.Lead(firstLeader)
	c.powerOff("mike")
	c.Leader()
	for i := range 100 {
		c.OK("joe", "kv", "put", fmt.Sprint("k", i), "v")
	}
	for _, id := range laterLeaders {
		c.Lead(id)
	}
	c.powerOff("joe", "robert")
	c.Nodes["robert"].Dir = image
	c.Restart("mike")
	c.Restart("robert")
	c.Leader()
}

// joeKeepsItsLog starts joe twice.
func (c *cluster) joeKeepsItsLog() {
	c.T.Helper()
	for _, when := range []string{"when it meets the leader", "at its next start"} {
		code, log := c.Exits(c.Nodes["joe"])
		c.Wants(when, code, 2, log, `"log_contradicted"`, "image", "botnode recover", "move")
	}
}

// rejoin starts a node with an empty directory, and has it join.
func (c *cluster) rejoin(id, peer string) {
	c.T.Helper()
	must(c.T, os.Rename(c.Nodes[id].Dir, c.Nodes[id].Dir+".aside"))
	c.Restart(id)
	c.Join(id, peer)
}

// recoverFromJoe takes the way that keeps the writes of loseWrites.
func (c *cluster) recoverFromJoe() {
	c.T.Helper()
	c.powerOff(c.Alive()...)
	code, said := c.recover("joe", "--yes")
	c.Wants("recover", code, 0, said, "101 keys")
	c.Restart("joe")
	c.rejoin("mike", "joe")
	c.rejoin("robert", "joe")
	c.WaitReady()
	c.KeyIs("k99", "v")
	c.SameDigests()
}

func TestLastCopyOfWritesIsKept(t *testing.T) {
	t.Parallel()
	goOn := func(c *cluster) {
		// A node that has just started knows its leader before it has applied its log, and refuses writes until then.
		c.WaitAll("the bot is known", func(st api.Status) error { return wait.That(len(st.Bots) > 0, "no bot yet") })
		for i := range 150 {
			c.OK("mike", "kv", "put", fmt.Sprint("other", i), "v")
		}
	}
	for name, tt := range map[string]struct {
		// If mike has led, then the lost writes are of the next term, and mike and robert use that term again.
		firstLeader string
		meanwhile   func(*cluster)
	}{
		"a shorter log":                 {"joe", func(*cluster) {}},
		"a longer log of the same term": {"mike", goOn},
		"a snapshot": {"joe", func(c *cluster) {
			goOn(c)
			c.purge()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				c := newCluster(t, testcluster.FewGuilds(1))
				c.loseWrites(tt.firstLeader)
				tt.meanwhile(c)
				c.joeKeepsItsLog()
				c.recoverFromJoe()
			})
		})
	}
}

// TestLastCopyOfWritesHasALaterTerm: joe deposes the others' leader, and may be elected. They then lose nothing either.
func TestLastCopyOfWritesHasALaterTerm(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.loseWrites("mike", "robert", "joe", "robert")
		c.OK("mike", "kv", "put", "other", "v")
		c.Launch(c.Nodes["joe"])
		wait.Until(t, "one side has stopped", func() bool {
			return !c.Nodes["joe"].Proc.Alive() || len(c.Alive()) == 1
		})
		if c.Logged("log_contradicted") == 0 || c.Logged("state_diverged") > 0 {
			t.Error("the cause isn't named")
		}
		c.recoverFromJoe()
	})
}

func TestLastCopyOfWritesIsGivenUp(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.loseWrites("joe")
		c.joeKeepsItsLog()
		c.rejoin("joe", "mike")
		c.WaitReady()
		c.KeyIs("early", "1")
		c.KeyIs("k0", "")
		c.SameDigests()
	})
}

// TestImageOfTheOnlyNodeIsRecovered: joe's image is from before the others joined, so it has led and written alone.
func TestImageOfTheOnlyNodeIsRecovered(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Start("joe", "--bootstrap")
		c.WaitReady()
		image := filepath.Join(c.Dir, "image")
		c.powerOff("joe")
		must(t, os.CopyFS(image, os.DirFS(c.Nodes["joe"].Dir)))
		c.Restart("joe")
		for _, id := range []string{"mike", "robert"} {
			c.Start(id)
			c.Join(id, "joe")
		}
		c.WaitReady()
		c.powerOff("joe", "mike", "robert")
		c.Nodes["joe"].Dir = image
		c.Restart("joe")
		c.Leader()
		c.OK("joe", "kv", "put", "alone", "1")
		c.Restart("mike")
		c.Restart("robert")
		if code := c.WaitExit("joe"); code != 2 || c.Logged("log_contradicted") == 0 {
			t.Fatalf("joe has ended with the exit code %d, or without the cause", code)
		}
		c.powerOff(c.Alive()...)
		code, said := c.recover("joe", "--yes")
		c.Wants("recover", code, 0, said, "1 key")
		c.Restart("joe")
		c.WaitReady()
		c.KeyIs("alone", "1")
	})
}

// TestNodeThatIsMerelyBehindReturns: what a node has committed is in the leader's past, however that has changed since.
func TestNodeThatIsMerelyBehindReturns(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Three()
		backup := filepath.Join(c.Dir, "state.backup")
		c.OK("joe", "backup", "save", backup)
		for _, meanwhile := range []func(){
			func() { c.Lead("robert") },
			c.purge,
			func() { c.OK("mike", "backup", "restore", "--yes", backup) },
			c.purge,
		} {
			c.Lead("joe")
			c.OK("joe", "kv", "put", "a", "1")
			c.powerOff("joe")
			c.Leader()
			meanwhile()
			c.Restart("joe")
			c.WaitReady()
			c.SameDigests()
		}
	})
}
