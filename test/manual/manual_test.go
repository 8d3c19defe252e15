//go:build linux

package manual

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// programs is the folder with the botnode that the tests run.
var programs string

var roundsFlag = flag.Int("rounds", 3, "how many times something happens to a machine; three rounds run each line once")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(testproc.Main(m, "botnode-manual", func(dir string) { programs = dir }))
}

// built builds the program once.
var built = sync.OnceValue(func() error {
	root, err := filepath.Abs("../..")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if _, err = testproc.Build(ctx, root, "./cmd/botnode", programs); err != nil {
		return err
	}
	return os.Symlink("botnode", filepath.Join(programs, "mybot"))
})

func build(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it runs processes")
	}
	must(t, built())
}

// TestTheLineThatMadeTheCluster: the first machine keeps a line with --bootstrap, loses its
// disk, and is started with that line by its supervisor.
func TestTheLineThatMadeTheCluster(t *testing.T) {
	build(t)
	m := newMachines(t, false)
	first, second, third := m.all[0], m.all[1], m.all[2]
	for _, a := range m.all {
		must(t, os.WriteFile(filepath.Join(a.home, "token"), []byte(m.sim.Token()), 0o600))
	}
	first.line = "botnode start --bootstrap --cluster-addr 10.177.0.1:7101 --token-file token"
	first.start()
	testproc.Poll(t, "the first node has a cluster", 20*time.Second, 50*time.Millisecond, func() error {
		if out, ok := first.run("botnode join-token create --out join-token"); !ok {
			return fmt.Errorf("%s", out)
		}
		return nil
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
	must(t, os.WriteFile(filepath.Join(first.home, "token"), []byte(m.sim.Token()), 0o600))
	first.start()
	for range 5 {
		m.ping()
	}
	testproc.Poll(t, "the first node wants to join its cluster", 30*time.Second, 50*time.Millisecond, func() error {
		first.supervise()
		m.ping()
		if out, _ := first.run("botnode status"); !strings.Contains(out, "join-token create") {
			return fmt.Errorf("%s", out)
		}
		return nil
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
	_, rest, found := strings.Cut(a.must("botnode status --json"), `"cluster_id":`)
	id, _, ended := strings.Cut(strings.TrimSpace(rest), ",")
	if !found || !ended {
		t.Fatal("the status has no cluster")
	}
	return id
}

// TestInitEverywhere: a tool runs the line that makes the cluster on all machines at once.
func TestInitEverywhere(t *testing.T) {
	build(t)
	m := newMachines(t, false)
	kept, _ := take(linesOf(t, false), regexp.MustCompile(`--cluster-addr 10\.0\.0\.1:`))
	var inits sync.WaitGroup
	for _, a := range m.all {
		must(t, os.WriteFile(filepath.Join(a.home, "token"), []byte(m.sim.Token()), 0o600))
		a.line = own(a, kept[0]) + " --token-file token"
		a.start()
	}
	for _, a := range m.all {
		inits.Go(func() {
			for range 100 {
				if out, ok := a.run("botnode init"); ok || !strings.Contains(out, "reached") {
					return
				}
			}
		})
	}
	inits.Wait()
	var winner *machine
	testproc.Poll(t, "one cluster is left", 30*time.Second, 100*time.Millisecond, func() error {
		var have []*machine
		for _, a := range m.all {
			a.supervise()
			if out, ok := a.run("botnode status --json"); ok && !strings.Contains(out, `"cluster_id":""`) && !strings.Contains(out, `"cluster_id": ""`) {
				have = append(have, a)
			} else if !ok {
				return fmt.Errorf("%s", out)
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
