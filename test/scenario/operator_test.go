//go:build unix

package scenario

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestJoinsThatMustFail(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		joe := c.Start("joe", "--bootstrap")
		mike := c.Start("mike")
		dead := c.Addr(mike, true)
		c.Refused("mike", 3, []string{dead}, "join", "--wait", "300ms", dead) // another try may succeed
		c.Refused("mike", 2, []string{"itself"}, "join", mike.Addr)
		c.Refused("joe", 1, []string{"already"}, "join", mike.Addr)
		c.Join("mike", "joe") // none of it is in the way of a join that can be done

		// A node of another cluster.
		c.Start("anna", "--bootstrap")
		c.Refused("anna", 1, []string{"already"}, "join", joe.Addr)
		// A second node of the same name.
		twin := c.New("twin")
		twin.ID = "mike"
		twin.Args = []string{"--builtin", "ping"}
		c.Restart("twin")
		c.Refused("twin", 1, []string{"mike", "in use"}, "join", joe.Addr)
		twin.Proc.Close()
		c.Nodes["anna"].Proc.Close()
		delete(c.Nodes, "twin")
		delete(c.Nodes, "anna")
		c.WaitReady()
		if n := len(c.Status().Nodes); n != 2 {
			t.Errorf("%d nodes, want 2", n)
		}
	})
}

// TestCrossedJoins has two fresh nodes join each other at the same time. There
// must be one cluster in the end, or none and a join that can be repeated.
func TestCrossedJoins(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		joe, mike := c.Start("joe"), c.Start("mike")
		first := make(chan testproc.Result)
		go func() { first <- c.CLI("joe", "join", mike.Addr) }()
		second := c.CLI("mike", "join", joe.Addr)
		res := <-first
		t.Logf("joe joins mike: %d %s; mike joins joe: %d %s", res.Code, res.Stderr, second.Code, second.Stderr)
		a, errA := c.StatusAt("joe")
		b, errB := c.StatusAt("mike")
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		if a.ClusterID != "" && b.ClusterID != "" && a.ClusterID != b.ClusterID {
			t.Fatalf("two clusters: %s and %s", a.ClusterID, b.ClusterID)
		}
		if res.Code != 0 && second.Code != 0 {
			c.Join("mike", "joe")
		}
		c.WaitReady()
		if n := len(c.Status().Nodes); n != 2 {
			t.Errorf("%d nodes, want 2", n)
		}
	})
}

func TestCommandsThatAreRefused(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		c.Refused("mike", 1, []string{"77"}, "shard", "move", "77", "--to", "joe")
		c.Refused("mike", 1, []string{"nobody"}, "shard", "move", "0", "--to", "nobody")
		c.Refused("mike", 1, []string{"nobody"}, "node", "drain", "nobody")
		c.Refused("mike", 1, []string{"nobody"}, "node", "remove", "nobody")
		c.Refused("mike", 2, nil, "shard", "mvoe")
		c.OK("mike", "kv", "put", "color", "blue")
		// A write returns once it is committed, which may be before a follower has applied it.
		c.OK("mike", "kv", "get", "color", "--linearizable")

		c.Kill9("joe")
		c.Kill9("robert")
		wait.For(t, "mike knows that it is alone", func() error {
			st, err := c.StatusAt("mike")
			if err != nil {
				return err
			}
			return wait.That(st.Health == "down" && st.Leader == nil, "health %s, leader %v", st.Health, st.Leader)
		})
		for _, args := range [][]string{
			{"kv", "put", "color", "red"}, {"shard", "move", "0", "--to", "robert"}, {"leader", "transfer"},
		} {
			c.Refused("mike", 3, []string{"no quorum", "botnode status"}, args...)
		}
		c.Refused("joe", 3, nil, "status")
		// What it has it still tells, and says that it may be old.
		if res := c.CLI("mike", "kv", "get", "color"); res.Code != 0 || !strings.Contains(res.Stdout, "blue") {
			t.Errorf("a local read without a quorum: %d %s%s", res.Code, res.Stdout, res.Stderr)
		}
		if err := c.Request(http.MethodGet, "mike", "/livez", nil, nil); err != nil {
			t.Errorf("a node without a quorum is not dead: %v", err)
		}
		if err := c.Request(http.MethodGet, "mike", "/readyz", nil, nil); err == nil {
			t.Error("a node without a quorum is ready")
		}
		c.Restart("joe")
		c.Restart("robert")
		c.WaitReady()
		c.Load(time.Second, func() {})
		c.SameDigests()
		c.Unharmed()
	})
}
