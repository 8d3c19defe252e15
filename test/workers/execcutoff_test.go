//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// steadyWriter appends to a file that stands for a database outside of the cluster, and to a replicated one.
const steadyWriter = `import os, signal, sys, time
signal.signal(signal.SIGHUP, signal.SIG_IGN)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
files = [open(name, "ab", buffering=0) for name in (sys.argv[1] + ".writes", "data/writes")]
with open(sys.argv[1] + ".reached", "w") as reached:
    print(os.getpid(), file=reached)
while True:
    for file in files:
        file.write(b".")
    time.sleep(0.001)
`

const inTerminal = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"

// cutOffWriter is a steadyWriter whose node is cut off, and which the cluster has given up.
type cutOffWriter struct {
	*project
	name, node string
	pid        int
	writes     int64
	heal       func()
}

func TestCommandThatWasGivenUpNeverResumes(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: package execs tests each order of events")
	}
	t.Parallel()
	p := projectWithDatabase(t)
	p.write("writer.py", steadyWriter)
	p.deploy("two")
	for round := range 8 {
		w := p.cutOffMigration(fmt.Sprint("healed", round))
		w.heal()
		w.wantNoWrite()
	}

	w := p.cutOffMigration("frozen")
	p.Signal(w.node, syscall.SIGSTOP)
	w.heal()
	p.serves("two")
	p.Signal(w.node, syscall.SIGCONT)
	w.wantNoWrite()

	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		w = p.cutOffMigration(fmt.Sprint("restarted", int(signal)))
		p.Signal(w.node, signal)
		w.heal()
		p.WaitExit(w.node)
		p.launch(w.node)
		w.wantNoWrite()
	}

	w = p.cutOffExecInATerminal()
	p.awaitGone(w.pid) // its user is lost
	w.heal()
	w.wantNoWrite()
}

func (p *project) cutOffMigration(name string) *cutOffWriter {
	host := p.host()
	script := fmt.Sprintf("%s writer.py %s; true", discordPy.runtime, p.path(name))
	command := p.begin(p.Other(host), "deploy", "--now", "--migrate", script)
	w := p.cutOff(name, host)
	p.ends(command, 7, host+": interrupted")
	w.writes = w.countWrites()
	return w
}

func (p *project) cutOffExecInATerminal() *cutOffWriter {
	host := p.host()
	n := p.Nodes[p.Other(host)]
	p.spawn("terminal", n.Machine, testproc.Options{
		Path: discordPy.runtime,
		Args: []string{
			"-c", inTerminal, testcluster.Self, "exec", "--stop", "--", discordPy.runtime, "writer.py", p.path("exec"),
		},
		Env: []string{"BOTNODE_HTTP=http://" + n.HTTP, "BOTNODE_ADMIN_TOKEN=" + p.token, "TERM=dumb"},
	})
	w := p.cutOff("exec", host)
	wait.For(p.T, "the bot has moved", func() error {
		worker, err := p.Client(n.ID).Worker().Status(p.T.Context())
		return wait.That(err == nil && worker.Node != "" && worker.Node != host, "%+v, %v", worker, err)
	})
	w.writes = w.countWrites()
	return w
}

// cutOff waits until a writer runs, and cuts its node off.
func (p *project) cutOff(name, node string) *cutOffWriter {
	w := &cutOffWriter{project: p, name: name, node: node, pid: p.atGate(name)}
	wait.Until(p.T, name+" writes", func() bool { return w.countWrites() > 0 })
	w.heal = p.Unplug(node)
	return w
}

func (w *cutOffWriter) countWrites() int64 {
	info, err := os.Stat(w.path(w.name + ".writes"))
	w.Must(err)
	return info.Size()
}

// wantNoWrite waits for the writer's end, and until its node is in contact again.
func (w *cutOffWriter) wantNoWrite() {
	w.T.Helper()
	w.awaitGone(w.pid)
	if more := w.countWrites() - w.writes; more > 0 {
		w.T.Errorf("%s: %d writes after the cluster has given the command up", w.name, more)
	}
	wait.For(w.T, w.node+" is back", func() error {
		st, err := w.status(w.node)
		return wait.That(err == nil && !st.Stale && st.Quorum.Have == len(nodes), "%+v, %v", st.Quorum, err)
	})
}
