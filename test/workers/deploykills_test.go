//go:build workers && linux

package workers

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// phase is a part of a deploy.
type phase struct {
	name string
	// reach begins a deploy through a node, and returns in the phase. That lasts until the version's gate is open.
	reach func(p *project, through, version string) testcluster.Process
}

var phases = []phase{
	{"install", func(p *project, through, version string) testcluster.Process {
		script := fmt.Sprintf("touch %[1]s.reached; until [ -e %[1]s.open ]; do sleep 0.1; done", p.path(version))
		defer p.awaitGate(version)
		return p.begin(through, "deploy", "--install", script)
	}},
	{"start", func(p *project, through, version string) testcluster.Process {
		defer p.awaitGate(version)
		return p.begin(through, "deploy")
	}},
	{"drain", func(p *project, through, version string) testcluster.Process {
		_, err := p.say(sim.Say{Content: "!wait " + version})
		p.Must(err)
		p.awaitGate(version)
		defer p.awaitWorker("the old release drains", func(w api.Worker) bool {
			return slices.ContainsFunc(w.Copies, func(cp api.WorkerCopy) bool { return cp.State == "draining" })
		})
		return p.begin(through, "deploy")
	}},
	{"upload", func(p *project, through, _ string) testcluster.Process {
		noise := make([]byte, 24<<20)
		_, _ = rand.Read(noise) // it never fails
		p.write("noise", string(noise))
		before, command := p.logBytes(through), p.begin(through, "deploy")
		wait.Until(p.T, "a part is in the log", func() bool { return p.logBytes(through) > before+1<<20 })
		p.Must(os.Remove(filepath.Join(p.dir, "noise")))
		return command
	}},
}

func (p *project) awaitGate(name string) {
	p.T.Helper()
	wait.For(p.T, "the gate is reached", func() error {
		_, err := os.Stat(p.path(name + ".reached"))
		return err
	})
}

// victims choose the nodes that are killed, and the one that the command talks to.
var victims = []func(*project) (killed []string, through string){
	func(p *project) ([]string, string) { return []string{p.host()}, p.Other(p.host()) },
	func(p *project) ([]string, string) { return []string{p.Leader()}, p.Follower() },
	func(p *project) ([]string, string) { return []string{p.Other(p.host())}, p.Other(p.host()) },
	func(*project) ([]string, string) { return nodes, nodes[0] },
}

func TestDeployEndsOnOneReleaseWhenNodesAreKilled(t *testing.T) {
	t.Parallel()
	underEachPolicy(t, testDeployWithKills)
}

func testDeployWithKills(t *testing.T, flags []string) {
	p, serving := newProject(t, append(flags, replayAll, "--files", "data")...), "first"
	p.deploy(serving)
	p.serving()
	// An answer with the version would be sent again if the next release repeats its event. At ten messages a second the
	// bot would always be working on one, and the pace wouldn't let it catch up between these restarts.
	l := p.numbered(50, "ping")
	for round, choose := range victims {
		for _, ph := range phases {
			before, version := p.settled(), fmt.Sprint(ph.name, round)
			killed, through := choose(p)
			t.Logf("%s: through %s, killing %v", version, through, killed)
			p.setVersion(version)
			command := ph.reach(p, through, version)
			p.kill(killed...)
			p.File(version+".open", "")
			p.launch(killed...)

			code, cutOff := p.exitCode(command), slices.Contains(killed, through)
			deployed := p.settled() != before
			t.Logf("%s: exit code %d, deployed: %t", version, code, deployed)
			if code != 0 && !cutOff || !deployed && (code == 0 || ph.name != "upload") {
				t.Fatalf("only an upload that is cut off may fail a deploy:\n%s", command.Log())
			}
			if deployed {
				serving = version
			}
			p.serves(serving)
			wait.For(t, "the cluster is well", p.well)
			if !testing.Short() {
				p.servesEverywhere(serving)
			}
		}
		if testing.Short() {
			break
		}
	}
	p.finishAfterCrashes(l)
	p.noDeadLetters()
}

func (p *project) servesEverywhere(version string) {
	p.T.Helper()
	for _, id := range nodes {
		p.moveTo(id)
		p.serves(version)
	}
	p.OK("joe", "config", "set", "placement=spread")
}
