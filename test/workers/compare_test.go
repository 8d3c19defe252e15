//go:build workers && linux

package workers

import (
	"cmp"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The ways in which a test ends the bot's process. Any other is a message that has the bot end itself.
const (
	byDeploy = "deploy"
	byKill   = "kill"
	byCtrlC  = "stop"
	// byNodeLoss kills the process's node, which is one of three. Under a plain supervisor it is byKill.
	byNodeLoss = "lose-node"
	// byItself is for a harm in which the bot ends without the test's help.
	byItself = "itself"
)

// TestNoWorseThanAPlainSupervisor runs each kind of bot under both. The short form makes only a kind's first stop.
func TestNoWorseThanAPlainSupervisor(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		for _, k := range slices.Concat(botKinds, drainKinds, absenceHarms()) {
			line := strings.Join(withProgram(command, cmp.Or(k.program, "kinds")), " ")
			for i, how := range k.stops {
				if !testing.Short() || i == 0 && !k.long {
					t.Run(k.title()+"/"+how, func(t *testing.T) { compareHarm(t, k, line, how) })
				}
			}
		}
	})
}

// discord.js closes a connection if a heartbeat is due before it has read the answer to the last one. With Discord it
// then resumes its session, and the process goes on.
func TestProcessOutlivesAnUnreadHeartbeatAnswer(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the program is blocked for 45 s")
	}
	useRateLimits(t)
	harm := func(x *botRun) int {
		x.write("!unacknowledged")
		wait.Within(x.T, "the event loop runs again", 3*wait.Patience, func() error {
			return wait.That(len(x.records("unblocked")) > 0, "not yet")
		})
		x.ping("second")
		x.ping("third")
		return len(x.records("started"))
	}
	line := strings.Join(withProgram(discordJS.command(t), "kinds"), " ")
	compareHarm(t, kind{name: "unacknowledged", harm: harm, counts: "processes"}, line, "none")
}

func compareHarm(t *testing.T, k kind, line, how string) {
	t.Parallel()
	command := strings.Fields(line)
	if strings.HasPrefix(k.name, "setup") {
		command = []string{"sh", "-c", line + " setup && exec " + line}
	}
	var plain, botnode int
	if k.mostlyWaits {
		together(t,
			subtest{"plain", func(t *testing.T) { plain = k.harm(newBotRun(t, k, command, how, false)) }},
			subtest{"botnode", func(t *testing.T) { botnode = k.harm(newBotRun(t, k, command, how, true)) }},
		)
	} else {
		plain = k.harm(newBotRun(t, k, command, how, false))
		botnode = k.harm(newBotRun(t, k, command, how, true))
	}
	wantNoWorse(t, k.counts, plain, botnode)
}

func wantNoWorse(t *testing.T, counts string, plain, botnode int) {
	t.Helper()
	t.Logf("FIGURE %s: %d under a plain supervisor, %d under botnode", counts, plain, botnode)
	if botnode > plain {
		t.Errorf("%s: %d, and at most %d are allowed", counts, botnode, plain)
	}
}

// botRun is a bot under botnode, or under a plain supervisor: that sends SIGINT, as pm2 does, and starts the bot again
// when it has ended.
type botRun struct {
	*site
	node   *cluster // nil under the plain supervisor
	calls  *recording
	how    string
	start  func() // of the plain supervisor
	pid    int    // of the first process, or the one that findProcess has found
	orders int    // counts the commands of the shop
}

func newBotRun(t *testing.T, k kind, command []string, how string, botnode bool) *botRun {
	s := newSite(t, 4) // a channel takes only one message a second
	x := &botRun{site: s, how: how}
	s.File("settings.json", "[]")
	s.Env = slices.Concat(s.Env, k.env, []string{"KIND=" + k.name})
	if botnode {
		limit := []string{"--worker-drain-timeout", "3s"} // held commands never end
		flags := slices.Concat(limit, k.flags)
		if k.overlap {
			flags = append(flags, workerOverlap, "--worker-linger", "1s")
		}
		if k.reruns {
			flags = append(flags, withReruns)
		}
		if k.noAddon {
			command = withoutAddon(command)
		}
		o := setup{command: command, flags: flags, standby: k.standby, oneNode: how != byNodeLoss && !k.standby}
		if k.onTrial {
			x.deployTwice(o)
		} else {
			x.startNodes(o)
		}
	} else {
		x.startPlain(command)
	}
	x.await("ready", 1)
	ready := x.records("ready")
	x.pid = ready[len(ready)-1].pid
	if botnode && !x.node.setup.oneNode {
		wait.For(t, "the cluster is well", x.node.well)
		x.node.awaitStandby()
	}
	x.ping("first")
	return x
}

// deployTwice starts the nodes, and deploys a release that is on trial, and has an earlier one to go back to.
func (x *botRun) deployTwice(o setup) {
	x.T.Helper()
	o.homes = true
	o.flags = append(o.flags, acceptDeploys)
	x.startNodes(o)
	p := &project{dir: x.T.TempDir(), cluster: x.node}
	p.createTokens()
	p.include("kinds.js", "kinds.py", "shop.js", "shop.py")
	p.deploy("first")
	p.deploy("second", "--now")
}

func (x *botRun) startNodes(o setup) {
	x.T.Helper()
	x.node = newCluster(x.site, o)
	x.calls = x.node.calls
}

func (x *botRun) startPlain(command []string) {
	x.calls = &recording{path: x.path("worker.calls")}
	env := x.directEnv(command, x.calls)
	// A script's background job ignores SIGINT. The bot would inherit that, but doesn't inherit a caught signal.
	if signal.Ignored(syscall.SIGINT) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGINT)
	}
	x.start = func() {
		x.spawn("plain", testcluster.Discord, testproc.Options{Path: command[0], Args: command[1:], Env: env})
	}
	x.start()
}

func (x *botRun) hasReruns() bool { return x.node != nil && x.node.hasReruns() }

// restart ends the bot's process, and returns when the next one answers.
func (x *botRun) restart() {
	x.T.Helper()
	x.beginRestart()
	x.awaitRestart()
}

func (x *botRun) beginRestart() {
	x.T.Helper()
	switch {
	case x.how == byKill:
		x.Must(syscall.Kill(x.pid, syscall.SIGKILL))
	case x.how != byDeploy && x.how != byCtrlC:
		x.write(x.how)
	case x.node == nil:
		x.Must(syscall.Kill(x.pid, syscall.SIGINT))
	case x.how == byCtrlC:
		x.node.restart(syscall.SIGINT, "joe")
	default:
		_, err := x.Client("joe").Worker().RestartWithin(x.T.Context(), 0) // the deploy is to interrupt what is open
		x.Must(err)
	}
	if x.node == nil {
		wait.For(x.T, "the process has ended", func() error { return ended(x.pid) })
		x.start()
	}
}

func (x *botRun) awaitRestart() {
	x.T.Helper()
	wait.For(x.T, "the process has ended", func() error { return ended(x.pid) })
	x.await("ready", 2)
	x.ping("second")
	if x.node == nil {
		return
	}
	if letters := x.OK("joe", "dead-letter", "list"); strings.Contains(letters, "MESSAGE_CREATE") {
		x.T.Errorf("dead letters:\n%s", letters)
	}
	w, err := x.node.worker()
	x.Must(err)
	if crashed := x.how == byKill || x.how == "!fail"; crashed != (w.Crashes > 0) {
		x.T.Errorf("%d crashes: %s", w.Crashes, w.Why)
	}
}

func (x *botRun) write(text string) {
	x.T.Helper()
	_, err := x.say(sim.Say{Channel: x.channels[0], Content: text})
	x.Must(err)
}

// ping returns when the bot has begun all earlier messages.
func (x *botRun) ping(id string) {
	x.T.Helper()
	x.write("!ping " + id)
	x.awaitMessage("pong " + id)
}

func (x *botRun) awaitMessage(prefix string) {
	x.T.Helper()
	wait.Until(x.T, "the bot says "+prefix, func() bool { return len(x.Visible(prefix)) > 0 })
}

// records returns what the bot has stored of a kind.
func (x *botRun) records(kind string) []call {
	return slices.DeleteFunc(slices.Clone(x.calls.read()), func(c call) bool { return c.kind != kind })
}

func (x *botRun) await(kind string, n int) {
	x.T.Helper()
	wait.Until(x.T, fmt.Sprint(n, " records of ", kind), func() bool { return len(x.records(kind)) >= n })
}

// hold keeps the slow commands of a process, or with "start" every login, from going on.
func (x *botRun) hold(who any) (release func()) {
	file := x.File(fmt.Sprint("hold-", who, ".log"), "")
	return func() { x.Must(os.Remove(file)) }
}
