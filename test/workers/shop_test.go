//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// This file has the harms that a second call of a listener would do to the bots with shop.js or shop.py. They take
// place in the first channel's shard, and so in one process of a sharded bot.

// requestTime is how long Discord takes for a request, which is where a listener spends most of its time.
const requestTime = 100 * time.Millisecond

// order writes a command of the shop with a new number, and returns that number followed by a full stop.
func (x *botRun) order(verb string) string {
	x.T.Helper()
	x.orders++
	id := fmt.Sprint(x.orders, ".")
	x.write(fmt.Sprint("?", verb, " ", id))
	return id
}

// findProcess sets x.pid. It returns when that process has begun all earlier messages.
func (x *botRun) findProcess() {
	x.T.Helper()
	prefix := "who " + x.order("who") + " "
	x.awaitMessage(prefix)
	pid, err := strconv.Atoi(strings.TrimPrefix(x.Visible(prefix)[0].Content, prefix))
	x.Must(err)
	x.pid = pid
}

func (x *botRun) awaitStored(what string) {
	x.T.Helper()
	wait.For(x.T, "the bot has stored "+what, func() error { return x.calls.mentions("stored 0 " + what) })
}

// storedAgain counts the writes of some kinds that repeat an earlier one.
func (x *botRun) storedAgain(kinds ...string) (repeats int) {
	seen := map[string]bool{}
	for _, c := range x.records("stored") {
		if seen[c.text] && slices.Contains(kinds, strings.Fields(c.text)[2]) {
			repeats++
		}
		seen[c.text] = true
	}
	return repeats
}

// outlive calls end, which has to end the process x.pid, and returns when the next process answers.
func (x *botRun) outlive(end func()) {
	x.T.Helper()
	ready := len(x.records("ready"))
	end()
	wait.For(x.T, "the process has ended", func() error { return ended(x.pid) })
	if x.start != nil {
		x.start()
	}
	x.await("ready", ready+1)
	x.findProcess()
}

func (x *botRun) killOnlyProcess() { x.Must(syscall.Kill(x.pid, syscall.SIGKILL)) }

// crash kills the process x.pid, or with byNodeLoss its node, which then stays away.
func (x *botRun) crash() {
	x.T.Helper()
	if x.how != byNodeLoss || x.node == nil {
		x.killOnlyProcess()
		return
	}
	i := slices.IndexFunc(nodes, func(id string) bool {
		return slices.Contains(descendants(x.Nodes[id].Proc.PID()), x.pid)
	})
	x.node.kill(nodes[i])
}

// besideTheFirstChannel returns the other channels of the first channel's shard, for a bot of one, two or four shards.
func (s *site) besideTheFirstChannel() []sim.ID {
	const total = 4
	return s.channelsOf(s.shardOf(s.channels[0], total), total)[1:]
}

// deposit kills a bot that gets three deposits a second, each time just after it has stored one.
func deposit(x *botRun) int {
	kills := 2
	if !testing.Short() {
		kills = 8
	}
	x.findProcess()
	x.Sim.SetLatency(requestTime, requestTime)
	defer x.Sim.SetLatency(0, 0)
	channels := x.besideTheFirstChannel() // each stays below its rate limit
	stop := x.repeat(3, func(i int) error {
		_, err := x.say(sim.Say{Channel: channels[i%len(channels)], Content: fmt.Sprint("?deposit ", i)})
		return err
	})
	for left := kills; left > 0; left-- {
		x.await("stored", len(x.records("stored"))+1)
		if left > 1 {
			x.outlive(x.killOnlyProcess)
		} else {
			x.outlive(x.crash)
		}
	}
	stop()
	x.findProcess()
	return x.storedAgain("deposit")
}

// chatAndCrash kills a bot that has paid for an answer, and has shown its beginning.
func chatAndCrash(x *botRun) int {
	x.findProcess()
	x.hold(x.pid)
	x.awaitMessage("answer " + x.order("ask"))
	x.outlive(x.crash)
	return x.storedAgain("question")
}

// crashAmongOthers returns a harm in which a command ends the process while three others have saved and wait.
func crashAmongOthers(verb string) func(*botRun) int {
	return func(x *botRun) int {
		x.findProcess()
		x.hold(x.pid)
		for range 3 {
			x.awaitStored("save " + x.order("save"))
		}
		x.outlive(func() { x.order(verb) })
		return x.storedAgain("crash", "save")
	}
}

// replyTooLate has Discord refuse a reply, at which the bot ends. Under botnode its release is on trial.
func replyTooLate(x *botRun) int {
	const tooLate = 3100 // milliseconds
	x.findProcess()
	release := x.release()
	x.outlive(func() {
		x.Inject(sim.Fault{Kind: "rest_delay", MS: tooLate})
		defer x.Inject(sim.Fault{Kind: "rest_delay"})
		used, err := x.Sim.Interact(sim.Interact{Channel: x.channels[0], Name: "pay"})
		x.Must(err)
		wait.Until(x.T, "Discord has refused a reply", func() bool { return !x.interaction(used.ID).Answered.IsZero() })
	})
	x.awaitStored("payment")
	x.awaitIdle()
	harm := x.storedAgain("payment")
	if x.release() != release {
		harm++
	}
	return harm
}

// release returns the number of the release that serves; 0 under a plain supervisor.
func (x *botRun) release() uint64 {
	x.T.Helper()
	if x.node == nil {
		return 0
	}
	return x.node.awaitWorker("a release serves", func(w api.Worker) bool { return w.Release != nil }).Release.Number
}

// awaitIdle waits until botnode, if it runs the bot, counts all events as finished.
func (x *botRun) awaitIdle() {
	x.T.Helper()
	if x.node != nil {
		x.node.awaitWorker("all events are finished", func(w api.Worker) bool { return w.Unfinished == 0 })
	}
}

// closeTicket ends a bot that has opened and closed a ticket, whose task still waits for messages to relay.
func closeTicket(x *botRun) int {
	x.findProcess()
	id := x.order("open")
	x.awaitMessage("@here ticket " + id)
	x.write("?close " + id)
	x.awaitMessage("closed " + id)
	x.awaitIdle() // or each restart would wait out the drain
	if x.how == byDeploy {
		x.restart()
	} else {
		x.outlive(x.crash)
	}
	return x.storedAgain("ticket") + len(x.Visible("@here ticket "+id)) - 1
}

// What the harms above count.
const (
	doubleDeposits  = "deposits that are stored twice"
	doubleQuestions = "questions that are paid for twice"
	furtherCrashes  = "further crashes and writes"
	furtherPayments = "further payments, and rollbacks"
	reopenedTickets = "reopened tickets and further pings"
)
