//go:build unix

package scenario

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const cannotRun = "node_cannot_run_bot"

// failsEverywhere waits until each node has a problem with these words, and wants `status --check` and `doctor` to
// fail with them.
func (c *cluster) failsEverywhere(words string) {
	c.T.Helper()
	for _, id := range c.IDs() {
		wait.Within(c.T, id+" says: "+words, 2*time.Minute, func() error {
			st, err := c.StatusAt(id)
			says := slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
				return p.Code == cannotRun && strings.Contains(p.Message, words)
			})
			return cmp.Or(err, wait.That(says && !st.Stale, "%+v", st.Problems))
		})
		check := c.CLI(id, "status", "--check")
		c.Wants("status at "+id, check.Code, 1, check.Stdout, words)
		doctor := c.CLI(id, "doctor")
		c.Wants("doctor at "+id, doctor.Code, 1, doctor.Stdout, "FAIL bot simbot can't run "+words)
	}
}

func (c *cluster) waitHealthy() {
	c.T.Helper()
	c.WaitAll("all is well", func(st api.Status) error { return wait.That(st.Health == "ok", "%+v", st.Problems) })
}

// virtualMachines returns the machines of a scenario that can't run on real processes.
func (c *cluster) virtualMachines() *testcluster.Virtual {
	v, isVirtual := c.System.(*testcluster.Virtual)
	if !isVirtual {
		c.T.Skip("it needs the virtual clock")
	}
	return v
}

// TestSparesWithoutTheToken: the owner has skipped `bot-token set`.
func TestSparesWithoutTheToken(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		token := c.Token
		c.Start("joe", "--bootstrap", "--cluster-tls")
		c.WaitServed()
		c.Token = ""
		joinToken := c.File("join-token", c.OK("joe", "join-token", "create"))
		c.StartAll([]string{"mike", "robert"}, "--join", c.Nodes["joe"].Addr, "--join-token-file", joinToken)
		c.failsEverywhere("on mike, robert: the bot's token is missing")
		c.OK("mike", "bot-token", "set", "--file", c.File("token", token))
		c.waitHealthy()

		// A node that joins now gets the token from the cluster, and is never said to lack it.
		c.Launch(c.New("ann", "--builtin", "ping", "--join", c.Nodes["joe"].Addr, "--join-token-file", joinToken))
		wait.Until(t, "ann is ready", func() bool {
			st, err := c.StatusAt("joe")
			c.Must(err)
			if slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == cannotRun }) {
				t.Fatalf("a false alarm: %+v", st.Problems)
			}
			return len(st.Nodes) == 4 && st.Nodes[0].Fresh && !st.Nodes[0].CatchingUp
		})
	})
}

func TestSpareWithoutAWayToDiscord(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		machines := c.virtualMachines()
		c.Trio()
		spare := c.Other(c.OwnerOf(0))
		cut := memnet.Fault{
			From: []int{c.Nodes[spare].Machine}, To: []int{testcluster.Discord}, Link: memnet.Link{Cut: true},
		}
		identifies := len(c.Sim.Ledger().Identifies())
		requests := len(c.Sim.Ledger().Requests())
		begun := time.Now()
		must(t, pause.For(t.Context(), 10*time.Second)) // virtual; each node makes its first check

		heal := machines.Break(cut)
		c.failsEverywhere("on " + spare + ": no way to Discord's API")
		c.OK(spare, "drain", spare)
		c.waitHealthy()
		c.OK(spare, "undrain", spare)
		c.failsEverywhere("on " + spare)
		heal()
		c.waitHealthy()

		checks := 0
		for _, r := range c.Sim.Ledger().RequestsFrom(requests) {
			if r.Bucket == "gateway" {
				checks++
			}
		}
		most := 3 * int(time.Since(begun)/time.Minute+1)
		if sessions := len(c.Sim.Ledger().Identifies()) - identifies; checks > most || sessions > 0 {
			t.Errorf("%d checks and %d new sessions in %v", checks, sessions, time.Since(begun))
		}
	})
}

func TestNodeWithoutACommandIsANote(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.virtualMachines().Worker = func(p *testworker.Process) { p.Serve(discord.IntentsDefault, nil) }
		for _, id := range []string{"joe", "mike"} {
			n := c.New(id, "--", "true")
			n.Home = t.TempDir()
			c.Launch(n)
		}
		c.Launch(c.New("robert"))
		for _, id := range c.IDs() {
			c.WaitServing(id)
		}
		c.Join("mike", "joe")
		c.Join("robert", "joe")
		c.OK("joe", "wait", "--for", "worker")
		c.waitForSupervisors("joe", "mike")
		c.waitHealthy()
		for _, id := range c.IDs() {
			check := c.CLI(id, "status", "--check")
			c.Wants("status at "+id, check.Code, 0, check.Stdout, "no command was given to robert")
			c.Wants("doctor at "+id, 0, 0, c.CLI(id, "doctor").Stdout, "note no command was given to robert")
		}
	})
}
