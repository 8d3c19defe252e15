//go:build unix

package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// firstBuild is the commit from which on versions are to work together.
const firstBuild = "f7ff0241ad706f55f4f992e7c7e16ed3ba34ac72"

// firstRules are the newest that it knows. Its own leader brings them into force, within a second.
const firstRules = 2

// olderPrograms are built once: two tests would unpack a source over each other.
var olderPrograms = struct {
	sync.Mutex
	paths map[string]string
}{paths: map[string]string{}}

// older returns the stock program as it was at a commit. BOTNODE_BINS may have it as botnode-COMMIT.
func older(t *testing.T, rev string) string {
	t.Helper()
	if dir := os.Getenv("BOTNODE_BINS"); dir != "" {
		if path, err := exec.LookPath(filepath.Join(dir, "botnode-"+rev)); err == nil {
			return path
		}
	}
	olderPrograms.Lock()
	defer olderPrograms.Unlock()
	if olderPrograms.paths[rev] == "" {
		olderPrograms.paths[rev] = buildOlder(t, rev)
	}
	return olderPrograms.paths[rev]
}

func buildOlder(t *testing.T, rev string) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if err := exec.CommandContext(ctx, "git", "-C", root, "cat-file", "-e", rev+"^{commit}").Run(); err != nil {
		t.Skipf("commit %s isn't here (a shallow clone, or no git): %v", rev, err)
	}
	src, dir := filepath.Join(programs.dir, rev+"-src"), filepath.Join(programs.dir, rev)
	must(t, os.MkdirAll(src, 0o755))
	archive := exec.CommandContext(ctx, "sh", "-c", `git -C "$1" archive "$2" | tar -x -C "$3"`, "sh", root, rev, src)
	if out, err := archive.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	// No cache has these packages. Without inlining and what debuggers read, they take a quarter less time.
	path, err := testproc.Build(ctx, src, "./cmd/botnode", dir, "-gcflags=./...=-dwarf=false -l")
	must(t, err)
	return path
}

// rulesAt is the number of the rules that a node has in force; 0 if it is of a
// version that doesn't tell.
func (c *cluster) rulesAt(id string) uint64 {
	c.t.Helper()
	client := &api.Client{BaseURL: "http://" + c.nodes[id].http}
	st, err := client.Status(c.t.Context(), false)
	must(c.t, err)
	return st.Rules
}

// TestUpgradeFromTheFirstBuild replaces the program of each node by the present
// one, under load: nothing is lost, newer rules come into force once all know
// them and not before, and from then on the older program refuses to go on. Until then
// one that joins is admitted, from then on it is refused.
func TestUpgradeFromTheFirstBuild(t *testing.T) {
	parallel(t)
	old := older(t, firstBuild)
	c := newCluster(t, simOptions(3))
	present := c.bin
	c.bin = old
	c.Three()
	c.bin = present
	r := c.While(func() {
		for _, id := range []string{"robert", "mike", "anna", "joe"} {
			if code := c.Term(id); code != 0 {
				t.Errorf("SIGTERM of %s: exit code %d", id, code)
			}
			c.Launch(c.nodes[id], present)
			c.WaitServing(id)
			c.WaitReady()
			if n := c.rulesAt(id); id != "joe" && n > firstRules {
				t.Errorf("rules %d are in force while a node of the older version is there", n)
			}
			if id == "robert" {
				c.Launch(c.New("anna", "--builtin", "ping"), old)
				c.WaitServing("anna")
				c.Join("anna", "robert")
				c.WaitReady()
			}
		}
	})
	c.poll("the rules of this version are in force", 20*time.Second, func() error {
		for id := range c.nodes {
			if n := c.rulesAt(id); n != fsm.KnownRules {
				return fmt.Errorf("%s has rules %d", id, n)
			}
		}
		return nil
	})
	c.Unharmed()
	c.Emptied()
	c.SameDigests()
	t.Logf("an upgrade of four nodes: longest silence %s", r.worst)

	c.Launch(c.New("paul", "--builtin", "ping"), old)
	c.WaitServing("paul")
	r2 := c.CLI("paul", "join", c.nodes["robert"].cluster)
	if said := r2.Stdout + r2.Stderr; r2.Code != 1 || !strings.Contains(said, "runs an older version than the cluster") || !strings.Contains(said, "a newer one") {
		t.Errorf("an older node that joins: exit code %d: %s", r2.Code, said)
	}
	if st := c.status(); len(st.Nodes) != 4 {
		t.Errorf("the nodes after that: %+v", st.Nodes)
	}
	if code := c.Term("paul"); code != 0 {
		t.Errorf("SIGTERM of one that was refused: exit code %d", code)
	}
	delete(c.nodes, "paul")
	// Back is no way once newer rules are in force.
	if code := c.Term("robert"); code != 0 {
		t.Errorf("SIGTERM: exit code %d", code)
	}
	c.Launch(c.nodes["robert"], old)
	if code := c.WaitExit("robert", 20*time.Second); code == 0 {
		t.Error("the older program ended as if all were well")
	}
	logs, err := os.ReadFile(c.nodes["robert"].log)
	must(t, err)
	if !refusesAsOlder(string(logs)) {
		t.Error("its log doesn't say why")
	}
	c.Launch(c.nodes["robert"], present)
	c.WaitServing("robert")
	c.WaitReady()
	c.SameDigests()
}

// refusesAsOlder reports whether an older program's log says why it can't use a directory. It stops at node.json if the
// directory is encrypted by now, and else at the rules in the log.
func refusesAsOlder(log string) bool {
	return strings.Contains(log, "a newer version") && strings.Contains(log, "encrypted_under") ||
		strings.Contains(log, "runs an older version than the cluster")
}

// TestAnnouncementsDuringAnUpgrade: a new program announces while a node is of the first version,
// which has no announcements, and after it.
func TestAnnouncementsDuringAnUpgrade(t *testing.T) {
	parallel(t)
	old, present := older(t, firstBuild), program(t, "./test/integration/testbot")
	c := newCluster(t, fewGuilds(1))
	c.bin = old
	c.Start("joe")
	c.Launch(c.New("mike"), present)
	c.WaitServing("mike")
	c.Join("mike", "joe")
	c.WaitReady()
	c.OK("mike", "shard", "move", "0", "--to", "mike")
	announces := func(n string) {
		t.Helper()
		_, err := c.sim.Say(sim.Say{Content: "!announce " + n})
		must(t, err)
		c.poll("announcement "+n, 10*time.Second, func() error {
			if !slices.ContainsFunc(c.sim.Ledger().Posted(), func(p sim.Posted) bool { return p.Content == "announced "+n }) {
				return errors.New("it isn't there")
			}
			return nil
		})
	}
	if n := c.rulesAt("mike"); n >= fsm.KnownRules {
		t.Fatalf("rules %d are in force with a node of the first version", n)
	}
	announces("1")
	if code := c.Term("joe"); code != 0 {
		t.Errorf("SIGTERM: exit code %d", code)
	}
	c.Launch(c.nodes["joe"], present)
	c.poll("the rules of this version are in force", 20*time.Second, func() error {
		if n := c.rulesAt("mike"); n != fsm.KnownRules {
			return fmt.Errorf("rules %d", n)
		}
		return nil
	})
	announces("2")
}
