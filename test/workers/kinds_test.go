//go:build workers && linux

package workers

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// kind is a bot of testdata/kinds.js and kinds.py, and the harm that a restart can do to it.
type kind struct {
	name   string
	stops  []string
	harm   func(*botRun) int
	counts string // what harm returns
	flags  []string
	long   bool // the short form leaves it out
	// overlap runs the bot with --worker-overlap. Such a bot has no file of its own, and loads nothing.
	overlap bool
	// reruns runs the bot with --worker-reruns crash.
	reruns bool
	// onTrial has botnode run the bot as a release that has just been deployed.
	onTrial bool
	// program is the bot that runs in place of "kinds", or of "starts" in underBoth.
	program string
	env     []string
	// standby gives the bot three nodes and a standby, and noAddon keeps the add-on out of its process.
	standby, noAddon bool
	// mostlyWaits has the bot run under both supervisors at the same time.
	mostlyWaits bool
}

var (
	deployFirst = []string{byDeploy, byKill, byCtrlC}
	killFirst   = []string{byKill, byDeploy, byCtrlC}
	onlyDeploy  = []string{byDeploy}
	onlyKill    = []string{byKill}
	planned     = []string{byDeploy, byCtrlC}
	crashes     = []string{byNodeLoss, byKill}
	itself      = []string{byItself}
	exits       = []string{"!restart", "!logout"}
)

var (
	neverReruns = []string{"--worker-reruns=never"}
	noReplay    = []string{"--worker-replay=none"}
	noDeferrals = []string{"--worker-defer=false"}
)

const wrongRows = "rows that are marked, and not sent once"

var botKinds = []kind{
	{name: "settings", stops: deployFirst, harm: setAllTheTime, counts: "lost settings", long: true},
	{name: "quiet-settings", stops: deployFirst, harm: setDuringTheStart, counts: "lost settings"},
	{name: "saves-in-handler", stops: deployFirst, harm: setInMemory, counts: "lost settings", long: true},
	{name: "saves-at-exit", stops: deployFirst, harm: setInMemory, counts: "lost settings"},
	{name: "port", stops: deployFirst, harm: usePort, counts: "failures of the port", long: true},
	{name: "timer", stops: deployFirst, harm: tick, counts: "double ticks", long: true},
	{name: "bet", stops: killFirst, harm: bet, counts: "charges"},
	{name: "form", stops: killFirst, harm: fillForm, counts: "wrong fields", long: true},
	{name: "rows", stops: killFirst, harm: sendRows, counts: wrongRows, long: true},
	{name: "nonce", stops: slices.Concat(crashes, planned), harm: greetTwice, counts: "messages", long: true},
	{name: "exit", stops: exits, harm: interrupt, counts: "charges"},
	{name: "error", stops: []string{"!fail"}, harm: restartAndCount, counts: "charges", long: true},
	{name: "slow", stops: deployFirst, harm: interrupt, counts: "charges", long: true},
	{name: "no-reruns", stops: killFirst, harm: interrupt, counts: "charges", flags: neverReruns, long: true},
	{name: "setup", stops: killFirst, harm: runSetup, counts: "runs of the script", long: true},
	{name: "setup-with-listeners", stops: killFirst, harm: runSetup, counts: "runs of the script"},
	{name: "blocked-deploy", stops: onlyDeploy, harm: interruptBlock, counts: "charges", long: true},
	{name: "blocked", stops: []string{"none"}, harm: block, counts: "charges", long: true},
	{name: "oversized", stops: []string{"none"}, harm: outlive("!oversized"), counts: "processes", long: true},
	{name: "presences", stops: []string{"none"}, harm: outlive("!presences"), counts: "processes", long: true},
	{name: "prints", stops: []string{"none"}, harm: outlive("!prints"), counts: "processes", long: true},

	// The commands of shop.js and shop.py.
	{name: "economy", stops: crashes, harm: deposit, counts: doubleDeposits, long: true},
	{name: "chat", stops: crashes, harm: chatAndCrash, counts: doubleQuestions},
	{name: "deadly-command", stops: itself, harm: crashAmongOthers("die"), counts: furtherCrashes, long: true},
	{name: "deadly-callback", stops: itself, harm: crashAmongOthers("emit"), counts: furtherCrashes},
	{name: "late-reply", onTrial: true, stops: itself, harm: replyTooLate, counts: furtherPayments, long: true},
	{name: "tickets", stops: []string{byKill, byNodeLoss, byDeploy}, harm: closeTicket, counts: reopenedTickets},
	{name: "tickets", reruns: true, stops: []string{byKill}, harm: closeTicket, counts: reopenedTickets, long: true},

	// The events that are sent after the new process's login.
	catchUpKind("slow-ready", onlyKill, chatDuringTheLoad, "messages that the bot has left alone"),
	catchUpKind("slow-ready-without-replay", onlyKill, chatDuringTheLoad, "messages left alone", noReplay...),
	catchUpKind("slow-chat", onlyDeploy, askAllTheTime, "questions that were dropped or late"),
	catchUpKind("transactions", onlyKill, payDuringARestart, "late commands", replayAll),
	catchUpKind("job-queue", onlyKill, restartAndAsk, "late commands", replayAll),
	catchUpKind("limit-timer", onlyKill, killAfterAClick, "false reports of an interruption"),
	catchUpKind("expired", onlyKill, expireInAnOutage, "interactions that aren't listed once", noDeferrals...),

	// With reruns, a listener that waits for a user, or has ended the process, still runs only once.
	{name: "bet", reruns: true, stops: killFirst, harm: bet, counts: "charges", long: true},
	{name: "form", reruns: true, stops: killFirst, harm: fillForm, counts: "wrong fields", long: true},
	{name: "rows", reruns: true, stops: killFirst, harm: sendRows, counts: wrongRows},
	{name: "nonce", reruns: true, stops: deployFirst, harm: greetTwice, counts: "messages", long: true},
	{name: "exit", reruns: true, stops: exits, harm: interrupt, counts: "charges", long: true},
	{name: "error", reruns: true, stops: []string{"!fail"}, harm: restartAndCount, counts: "charges", long: true},
	{name: "slow", reruns: true, stops: planned, harm: interrupt, counts: "charges", long: true},
	{name: "blocked-deploy", reruns: true, stops: onlyDeploy, harm: interruptBlock, counts: "charges", long: true},

	{name: "port", overlap: true, stops: onlyDeploy, harm: usePort, counts: "failures of the port"},
	{name: "timer", overlap: true, stops: onlyDeploy, harm: tick, counts: "double ticks"},
	{name: "bet", overlap: true, stops: onlyDeploy, harm: bet, counts: "charges", long: true},
	{name: "form", overlap: true, stops: onlyDeploy, harm: fillForm, counts: "wrong fields", long: true},
	{name: "slow", overlap: true, stops: onlyDeploy, harm: interrupt, counts: "charges", long: true},
	{name: "setup", overlap: true, stops: onlyDeploy, harm: runSetup, counts: "runs of the script", long: true},
}

func catchUpKind(name string, stops []string, harm func(*botRun) int, counts string, flags ...string) kind {
	return kind{name: name, stops: stops, harm: harm, counts: counts, flags: flags, program: "catchup", long: true}
}

func (k kind) title() string {
	if k.overlap {
		return k.name + "-with-overlap"
	}
	if k.reruns {
		return k.name + "-with-reruns"
	}
	return k.name
}

// lostSettings counts those that the bot has confirmed, and that its file lacks.
func (x *botRun) lostSettings() (lost int) {
	confirmed := x.Visible("set ")
	text, err := os.ReadFile(x.path("settings.json"))
	x.Must(err)
	var stored []string
	x.Must(json.Unmarshal(text, &stored))
	for _, p := range confirmed {
		if !slices.Contains(stored, strings.TrimPrefix(p.Content, "set ")) {
			lost++
		}
	}
	return lost
}

func (x *botRun) set(key string) {
	x.write("!set " + key)
	x.awaitMessage("set " + key)
}

func setAllTheTime(x *botRun) int {
	channels := x.channels[1:] // each stays below its rate limit
	stop := x.repeat(20, func(i int) error {
		_, err := x.say(sim.Say{Channel: channels[i%len(channels)], Content: fmt.Sprint("!set ", i)})
		return err
	})
	x.awaitMessage("set ")
	x.restart()
	stop()
	x.set("last")
	return x.lostSettings()
}

// setDuringTheStart asks for the bot's first write when the next process has read the file.
func setDuringTheStart(x *botRun) int {
	release := x.hold("start")
	x.beginRestart()
	x.await("started", 2)
	x.write("!set early")
	wait.Until(x.T, "the old process answers or is gone", func() bool {
		return len(x.Visible("set early")) > 0 || ended(x.pid) == nil
	})
	release()
	x.awaitRestart()
	x.set("last")
	return x.lostSettings()
}

// setInMemory has the second process save too, which shows whether it has read what the first one saved.
func setInMemory(x *botRun) int {
	x.set("first")
	x.restart()
	x.set("second")
	started := x.records("started")
	x.pid, x.how = started[len(started)-1].pid, byCtrlC
	x.beginRestart()
	return x.lostSettings()
}

func usePort(x *botRun) int {
	x.restart()
	machine := testcluster.Discord
	if x.node != nil {
		machine = x.Nodes["joe"].Machine
		x.node.awaitWorker("the status knows the port", func(w api.Worker) bool { return w.Home.Port == 8080 })
	}
	if x.node != nil && slices.Contains(x.node.setup.flags, workerOverlap) {
		x.Must(x.node.says("the program listens on port 8080", "worker", "status"))
	}
	conn, err := x.System.Dial(x.T.Context(), machine, "127.0.0.1:8080")
	x.Must(err)
	x.Must(conn.Close())
	return len(x.records("no-port"))
}

// tick counts the old process's ticks after the new one's first, while a slow command keeps it draining.
func tick(x *botRun) (double int) {
	interrupt(x)
	replaced := false
	for _, c := range x.records("tick") {
		replaced = replaced || c.pid != x.pid
		if replaced && c.pid == x.pid {
			double++
		}
	}
	return double
}

func bet(x *botRun) int {
	x.write("!bet")
	x.await("waits", 1)
	return restartAndCount(x)
}

func interrupt(x *botRun) int {
	x.hold(x.pid)
	x.write("!slow")
	x.await("charge", 1)
	return restartAndCount(x)
}

func restartAndCount(x *botRun) int {
	x.restart()
	return len(x.records("charge"))
}

func fillForm(x *botRun) int {
	x.write("!form")
	x.await("waits", 1)
	x.write("Ann")
	x.await("waits", 2)
	x.restart()
	x.write("25")
	x.ping("last")
	return len(x.records("name=25"))
}

func sendRows(x *botRun) (wrong int) {
	x.hold(x.pid)
	x.write("!rows")
	x.await("marked2", 1)
	x.restart()
	if !x.hasReruns() || x.how != byKill { // else the listener runs again by itself
		x.write("!rows")
	}
	x.await("marked4", 1)
	for row := 1; row <= 4; row++ {
		if len(x.Visible(fmt.Sprint("row ", row))) != 1 {
			wrong++
		}
	}
	return wrong
}

func greetTwice(x *botRun) int {
	x.write("!greet")
	x.await("greeted", 1)
	if x.how == byNodeLoss && x.node != nil {
		x.crash()
		x.await("ready", 2)
		x.ping("second")
	} else {
		x.how = strings.Replace(x.how, byNodeLoss, byKill, 1)
		x.restart()
	}
	before := len(x.records("greeted"))
	x.write("!greet")
	x.await("greeted", before+1)
	return len(x.Visible("welcome"))
}

func runSetup(x *botRun) int {
	release := x.hold("start")
	x.beginRestart()
	x.await("setup", 2)
	x.useAs(0, x.channels[0], sim.Interact{Name: "pay"})
	release()
	x.awaitRestart()
	if x.node != nil {
		x.awaitMessage("paid")
	}
	return len(x.records("setup"))
}

func interruptBlock(x *botRun) int {
	x.write("!block")
	x.await("charge", 1)
	if x.node == nil {
		x.how = byKill // what a supervisor does when its signal has no effect
	}
	return restartAndCount(x)
}

func block(x *botRun) int {
	x.write("!block")
	x.await("charge", 1)
	x.write("!ping meanwhile")
	wait.Within(x.T, "the command is answered", 3*wait.Patience, func() error {
		return wait.That(len(x.Visible("done")) > 0, "not yet")
	})
	if x.node != nil {
		x.awaitMessage("pong meanwhile")
		if n := x.Logged("worker_blocked"); n != 1 || ended(x.pid) == nil {
			x.T.Errorf("%d warnings; the process: %v", n, ended(x.pid))
		}
		x.Must(x.node.says("the event loop has been blocked for", "logs"))
	}
	return len(x.records("charge"))
}

// outlive has the bot run a command that reaches one of botnode's limits, and counts the bot's processes.
func outlive(command string) func(*botRun) int {
	return func(x *botRun) int {
		x.write(command)
		x.await("sent", 1)
		x.ping("second")
		x.ping("third")
		return len(x.records("started"))
	}
}
