//go:build linux

package manual

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var roundsFlag = flag.Int("rounds", 3, "how many times something happens to a machine; three rounds run each line once")

// TestMain makes the test binary the pages' botnode, and their mybot.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "mybot" {
		testbot.Main()
	}
	os.Exit(testcluster.Main(m))
}

// TestTheLineThatMadeTheCluster: the first machine keeps a line with --bootstrap, loses its
// disk, and is started with that line by its supervisor.
func TestTheLineThatMadeTheCluster(t *testing.T) {
	t.Parallel()
	m := newMachines(t, false)
	first, second, third := m.all[0], m.all[1], m.all[2]
	for _, a := range m.all {
		a.write("token", m.sim.Token())
	}
	first.line = "botnode start --bootstrap --cluster-addr 10.177.0.1:7101 --token-file token"
	first.start()
	wait.For(t, "the first node has a cluster", func() error {
		out, ok := first.run("botnode join-token create --out join-token")
		return wait.That(ok, "%s", out)
	})
	for i, a := range m.all[1:] {
		first.copyFile("join-token", a)
		a.line = fmt.Sprintf("botnode start --join 10.177.0.1:7101 --join-token-file join-token --cluster-addr 10.177.0.%d:7101 --token-file token", i+2)
		a.start()
	}
	third.must("botnode wait --for nodes=3")
	third.must("botnode wait --for ready")
	m.ping()
	cluster := clusterOf(t, second)
	first.loseDisk()
	first.write("token", m.sim.Token())
	first.start()
	for range 5 {
		m.ping()
	}
	wait.For(t, "the first node wants to join its cluster", func() error {
		first.supervise()
		m.ping()
		out, _ := first.run("botnode status")
		return wait.That(strings.Contains(out, "join-token create"), "%s", out)
	})
	second.must("botnode join-token create --out join-token")
	second.copyFile("join-token", first)
	first.must("botnode join --join-token-file join-token 10.177.0.2:7101")
	first.must("botnode wait --for nodes=3")
	if now := clusterOf(t, first); now != cluster {
		t.Errorf("the first node is in cluster %s, not in %s", now, cluster)
	}
	m.ping()
	m.answeredOnce()
}

func clusterOf(t *testing.T, a *machine) string {
	t.Helper()
	st, err := a.status("")
	if err != nil || st.ClusterID == "" {
		t.Fatalf("%s has no cluster: %v", a.id, err)
	}
	return st.ClusterID
}

// TestInitEverywhere: a tool runs the line that makes the cluster on all machines at once.
func TestInitEverywhere(t *testing.T) {
	t.Parallel()
	m := newMachines(t, false)
	kept, _ := take(linesOf(t, false), regexp.MustCompile(`--cluster-addr 10\.0\.0\.1:`))
	var inits sync.WaitGroup
	for _, a := range m.all {
		a.write("token", m.sim.Token())
		a.line = own(a, kept[0]) + " --token-file token"
		a.start()
	}
	for _, a := range m.all {
		a.awaitAPI()
	}
	for _, a := range m.all {
		inits.Go(func() { a.run("botnode init") })
	}
	inits.Wait()
	var winner *machine
	wait.For(t, "one cluster is left", func() error {
		var have []*machine
		for _, a := range m.all {
			a.supervise()
			st, err := a.status("")
			if err != nil {
				return err
			}
			if st.ClusterID != "" {
				have = append(have, a)
			}
		}
		if len(have) != 1 {
			return fmt.Errorf("%d clusters", len(have))
		}
		winner = have[0]
		return nil
	})
	winner.must("botnode join-token create --out join-token")
	for _, a := range m.all {
		if a != winner {
			winner.copyFile("join-token", a)
		}
	}
	winner.must("botnode wait --for nodes=3")
	winner.must("botnode wait --for ready")
	m.ping()
	m.answeredOnce()
}
