//go:build workers && linux

package workers

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// finish stops a load of messages, and waits until each has its one answer.
func (l *load) finish() {
	l.T.Helper()
	l.stop()
	wait.For(l.T, "each message has one answer", func() error { return shown(l.read(), 1) })
}

func TestBrokenVersionLeavesTheOldOneRunningWithOverlap(t *testing.T) {
	t.Parallel()
	c := newCluster(newSite(t, 4), setup{command: discordJS.command(t), flags: []string{workerOverlap}, oneHost: true})
	c.serving()
	l, old := c.messages(), c.active()

	good, err := os.ReadFile(c.path("bot.js"))
	c.Must(err)
	c.File("bot.js", "process.exit(7);\n")
	if res := c.CLI("joe", "worker", "restart"); res.Code == 0 || !strings.Contains(res.Stderr, "exit status 7") {
		t.Errorf("the command ends with %+v", res)
	}
	l.served(time.Second)
	l.finish()
	if now := c.active(); now != old {
		t.Errorf("process %d has taken over from %d", now.pid, old.pid)
	}
	if res := c.CLI("joe", "doctor"); res.Code == 0 || !strings.Contains(res.Stdout, "failed to start") {
		t.Errorf("one crash from an outage, doctor ends with %+v", res)
	}
	c.File("bot.js", string(good))
	c.OK("joe", "worker", "restart")
	wait.For(c.T, "the cluster is well", c.well)
}

// sendDeadlyMessage sends one among other messages. It returns those, and how many processes it has killed.
func sendDeadlyMessage(t *testing.T, flags ...string) (c *cluster, others *load, killed int) {
	t.Helper()
	c = newCluster(newSite(t, 4), setup{command: discordJS.command(t), flags: replayingAll(flags...), oneHost: true})
	c.serving()
	others = c.messages()
	others.served(0)

	_, err := c.say(sim.Say{Content: "!crash"})
	c.Must(err)
	others.served(time.Second)
	c.finishAfterCrashes(others)
	calls := slices.DeleteFunc(slices.Clone(c.calls.read()), func(c call) bool {
		return !strings.Contains(c.text, "!crash")
	})
	return c, others, len(calls)
}

func TestEventKillsOnlyOneProcess(t *testing.T) {
	t.Parallel()
	c, others, killed := sendDeadlyMessage(t)
	if killed != 1 {
		t.Errorf("the event has killed %d processes", killed)
	}
	c.noDeadLetters()
	c.whyNamesTheLost(others, "interrupted")
	wait.For(t, "the list of errors has the events", func() error { return c.says("interrupted at", "errors") })
}

func TestEventThatKillsThreeProcessesIsADeadLetter(t *testing.T) {
	t.Parallel()
	c, _, killed := sendDeadlyMessage(t, withReruns)
	if killed != 3 {
		t.Errorf("the event has killed %d processes", killed)
	}
	if letters := c.OK("joe", "dead-letter", "list"); strings.Count(letters, "MESSAGE_CREATE") != 1 {
		t.Errorf("want one dead letter, and none of the messages around it:\n%s", letters)
	}
}

func TestShardThatExitsOnPurposeIsNoCrash(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	c := newCluster(s, setup{command: []string{discordJS.command(t)[0], "manager.js"}, oneNode: true})
	x := &botRun{site: s, calls: c.calls}
	x.await("ready", 2)
	x.write("!echo before")
	x.awaitMessage("echo before")
	x.write("!exit")
	x.await("ready", 3)
	x.write("!echo after")
	x.awaitMessage("echo after")
	exits := slices.DeleteFunc(x.records("message"), func(c call) bool { return !strings.Contains(c.text, "!exit") })
	if w, err := c.worker(); err != nil || w.Crashes != 0 || len(exits) != 1 {
		t.Errorf("%d exits; %+v, %v", len(exits), w, err)
	}
}

// startIdleProgram starts nodes whose program neither logs in nor does any work.
func startIdleProgram(t *testing.T, oneNode bool) *cluster {
	t.Helper()
	c := newCluster(newSite(t, 4), setup{
		command: []string{"sh", "-c", "echo $$ 0 started 0 [] >>$CALLS; exec sleep 600"},
		flags:   []string{"--worker-start-timeout", "2s"},
		oneNode: oneNode,
	})
	wait.For(c.T, "the program has started", func() error { return c.calls.has("started", 0) })
	return c
}

// wantLeftRunning waits for the warning of a slow start, and asserts that further start timeouts end no process.
func (c *cluster) wantLeftRunning() {
	c.T.Helper()
	const twoTimeouts = 4 * time.Second
	wait.Until(c.T, "a node warns", func() bool { return c.Logged("worker_start_slow") > 0 })
	starts := c.calls.read()
	if wait.Try(twoTimeouts, func() error { return ended(starts[len(starts)-1].pid) }) == nil {
		c.T.Fatal("the program was stopped, although nothing else could be tried")
	}
}

func (c *cluster) wantCauseAndCure() {
	c.T.Helper()
	if st, err := c.status("joe"); err != nil || st.Health == "ok" {
		c.T.Errorf("without a worker the cluster is %q: %v", st.Health, err)
	}
	if err := c.says("NODE_OPTIONS", "status"); err != nil {
		c.T.Error(err)
	}
}

func TestProgramThatNeverComesIsTriedOnAnotherNode(t *testing.T) {
	t.Parallel()
	c := startIdleProgram(t, false)
	c.wantLeftRunning()
	if givenUp := len(c.calls.read()) - 1; givenUp == 0 || givenUp > len(nodes) {
		t.Errorf("%d starts were given up, want at least one, and at most one for each node", givenUp)
	}
	c.wantCauseAndCure()
}

func TestProgramThatNeverComesIsLeftRunningOnALoneNode(t *testing.T) {
	t.Parallel()
	c := startIdleProgram(t, true)
	c.wantLeftRunning()
	if w, err := c.worker(); err != nil || w.State != api.WorkerStarting || w.Crashes > 0 {
		t.Errorf("the status is %+v: %v", w, err)
	}
	warning := regexp.MustCompile(`.*"code":"worker_start_slow".*`).FindString(c.Nodes["joe"].Proc.Log())
	c.Wants("the warning", 0, 0, warning, "NODE_OPTIONS")
	c.awaitLogLine("botnode: the process is left running", "NODE_OPTIONS")
	c.wantCauseAndCure()
}

func TestRunLeavesASilentNode(t *testing.T) {
	t.Parallel()
	underEachPolicy(t, testRunLeavesASilentNode)
}

func testRunLeavesASilentNode(t *testing.T, flags []string) {
	command := discordJS.command(t)
	s := newSite(t, 4)
	c := newCluster(s, setup{oneHost: true})
	c.OK("joe", "client-key", "create", "bot", "--rights", "events,rest,catchup", "--out", "key")
	proxies := strings.Join([]string{c.Nodes["joe"].Proxy, c.Nodes["mike"].Proxy, c.Nodes["robert"].Proxy}, ",")
	run := []string{"run", "--proxy", proxies, "--client-key-file", "key"}
	c.supervisorFlags = flags
	c.supervisor = s.spawn("run", c.Nodes["joe"].Machine, testproc.Options{
		Args: slices.Concat(run, flags, []string{replayAll, "--"}, command),
		Env:  []string{"CALLS=" + c.calls.path},
	})
	_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
	c.serving()
	tr := s.begin(undisturbed)
	var noticed []time.Duration
	silentNode := stop{"silent-node", false, func(c *cluster, w worker, l *load) {
		began := time.Now()
		c.Signal(w.node, syscall.SIGSTOP)
		wait.For(t, "the copy has ended", func() error { return ended(w.pid) })
		noticed = append(noticed, time.Since(began))
		l.served(0)
		c.Signal(w.node, syscall.SIGCONT)
	}}
	tr.judge(c, c.disturb(tr.load, silentNode))
	if isChosen(silentNode.name) {
		goal.AtMost(t, "until `botnode run` notices", 2*time.Second, noticed, nil)
	}
}
