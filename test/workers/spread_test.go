//go:build workers && linux

package workers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// spreadBot is a deployed bot whose parts run on three nodes.
type spreadBot struct {
	*project
	total, parts int
	hasManager   bool
	deploys      int
}

// newSpreadBot deploys shard.js or shard.py with a value of worker_parts, and returns when all its parts serve.
func newSpreadBot(t *testing.T, command []string, setting string, total, parts int, flags ...string) *spreadBot {
	t.Helper()
	discordJS.command(t)
	s := newShardedSite(t)
	flags = append(flags, acceptDeploys, shardIntents, "--worker-parts="+setting)
	p := &project{dir: t.TempDir(), cluster: newCluster(s, setup{
		command: command, homes: true, flags: flags,
		env: []string{fmt.Sprint("TOTAL=", total), "PORT=8080"},
	})}
	p.createTokens()
	p.include("shard.js", "shard.py", "shards.js", "shop.js", "shop.py")
	p.deploy("first")
	b := &spreadBot{project: p, total: total, parts: parts, hasManager: setting == "manager"}
	b.awaitBalance()
	return b
}

// awaitBalance returns when all nodes see that all parts serve, and that no node has more than its share.
func (b *spreadBot) awaitBalance() (w api.Worker) {
	b.T.Helper()
	wait.Within(b.T, "all parts serve, on all nodes", 3*wait.Patience, func() (err error) {
		w, err = b.worker()
		loads := make([]int, len(nodes))
		for _, part := range w.Parts {
			if i := slices.Index(nodes, part.Node); i >= 0 {
				loads[i]++
			}
		}
		isBalanced := len(w.Parts) == b.parts && slices.Max(loads)-slices.Min(loads) <= 1 && w.Restart == nil
		return cmp.Or(err, wait.That(isBalanced && allPartsServe(&w), "%+v, %+v", w.Parts, w.Restart), b.well())
	})
	return w
}

func allPartsServe(w *api.Worker) bool {
	return !slices.ContainsFunc(w.Parts, func(part api.WorkerPart) bool { return part.State != api.WorkerActive })
}

// countsAllGuilds asks the manager for all processes' guilds.
func (b *spreadBot) countsAllGuilds() {
	b.T.Helper()
	if !b.hasManager {
		return
	}
	const answer = "count guilds "
	before := len(b.Visible(answer))
	_, err := b.say(sim.Say{Content: "!count guilds"})
	b.Must(err)
	wait.Until(b.T, "the bot counts its guilds", func() bool { return len(b.Visible(answer)) > before })
	if got, want := b.Visible(answer)[before].Content, fmt.Sprint(answer, len(b.Sim.GuildIDs())); got != want {
		b.T.Fatalf("the answer is %q, want %q", got, want)
	}
}

// spreadFault is something that happens to a spread bot. It returns the node whose parts may pause, or the shard.
type spreadFault struct {
	name string
	// losesNode means that Discord's answers to the requests in flight go with a node.
	losesNode bool
	do        func(b *spreadBot, round int, l *load) (mayPause func(api.WorkerPart) bool)
}

func onNode(id string) func(api.WorkerPart) bool {
	return func(part api.WorkerPart) bool { return part.Node == id }
}

// servedInAllShards waits until each shard has answered a question that was asked from now on.
func (b *spreadBot) servedInAllShards(l *load) {
	b.T.Helper()
	from := time.Now()
	wait.Within(b.T, "each shard answers", 2*wait.Patience, func() error {
		answered := map[int]bool{}
		for _, q := range l.askedAfter(from) {
			if len(q.answers) > 0 {
				answered[b.shardOf(q.channel, b.total)] = true
			}
		}
		return wait.That(len(answered) == b.total, "only %v", answered)
	})
}

var spreadFaults = []spreadFault{
	{"kill-part", false, func(b *spreadBot, round int, l *load) func(api.WorkerPart) bool {
		if round == 0 {
			// A crash in a process's first five seconds counts as a failed start. The part would then start on another
			// node, and start once more to move back.
			l.served(5 * time.Second)
		}
		first := round % b.parts * b.total / b.parts
		pid := pidOf(b.calls, first)
		b.Must(syscall.Kill(pid, syscall.SIGKILL))
		wait.Until(b.T, "the part has another process", func() bool { return pidOf(b.calls, first) != pid })
		return func(part api.WorkerPart) bool { return part.Shards[0] == first }
	}},
	{"kill-manager", false, func(b *spreadBot, _ int, _ *load) func(api.WorkerPart) bool {
		managers := func() []call {
			return slices.DeleteFunc(slices.Clone(b.calls.read()), func(c call) bool { return c.kind != "manager" })
		}
		if before := managers(); b.hasManager {
			b.Must(syscall.Kill(before[len(before)-1].pid, syscall.SIGKILL))
			b.countsAllGuilds() // the question is asked while there is no manager
		}
		return onNode("none")
	}},
	{"kill-node", true, func(b *spreadBot, round int, l *load) func(api.WorkerPart) bool {
		id := nodes[round%len(nodes)]
		b.kill(id)
		b.servedInAllShards(l)
		return onNode(id)
	}},
	{"cut-node", true, func(b *spreadBot, round int, l *load) func(api.WorkerPart) bool {
		id := nodes[round%len(nodes)]
		one, all := []int{b.Nodes[id].Machine}, []int{1, 2, 3}
		defer b.System.Break(netlab.Fault{From: one, To: all, Link: netlab.Link{Cut: true}})()
		defer b.System.Break(netlab.Fault{From: all, To: one, Link: netlab.Link{Cut: true}})()
		l.served(time.Second)
		b.servedInAllShards(l)
		return onNode(id)
	}},
	{"deploy", false, func(b *spreadBot, _ int, _ *load) func(api.WorkerPart) bool {
		b.deploys++
		b.deploy(fmt.Sprint("good-", b.deploys), "--now")
		return func(api.WorkerPart) bool { return true } // oneAtATime judges these pauses
	}},
}

// slowestAnswer returns how long the questions of a span of time have waited at most, in the shards of some parts.
func (b *spreadBot) slowestAnswer(l *load, from, to time.Time, parts []api.WorkerPart) (slowest time.Duration) {
	for _, q := range l.askedAfter(from) {
		shard := b.shardOf(q.channel, b.total)
		counts := slices.ContainsFunc(parts, func(p api.WorkerPart) bool { return slices.Contains(p.Shards, shard) })
		if counts && q.at.Before(to) && len(q.answers) > 0 {
			slowest = max(slowest, q.answers[0].At.Sub(q.at))
		}
	}
	return slowest
}

// restartedSince returns the first shards of the processes that have started after the first n calls, in order. It
// reports an error if one of them has started before the one before it was ready.
func (b *spreadBot) restartedSince(n int, oneAtATime bool) (shards []string) {
	starting := 0
	for _, c := range b.calls.read()[n:] {
		if c.kind == "ready" {
			starting--
		}
		if c.kind != "started" {
			continue
		}
		shards = append(shards, strings.Trim(strings.Fields(c.text)[2], "[]"))
		starting++
		if starting > 1 && oneAtATime {
			b.T.Errorf("%s, while another process was starting", c.text)
		}
	}
	return shards
}

// TestSpreadBot makes each fault as often as -times says. The short form has fewer shards, and only a manager.
// Like TestCanary it can fill two cores, so no other test runs beside it.
func TestSpreadBot(t *testing.T) { underEachPolicy(t, testSpreadBot) }

func testSpreadBot(t *testing.T, flags []string) {
	total := 12
	if testing.Short() {
		total = 3
	}
	flags = append(flags, replayAll, "--worker-canary=1s")
	t.Run("ShardingManager", func(t *testing.T) {
		newSpreadBot(t, []string{"node", "shards.js"}, "manager", total, total, flags...).withstandFaults()
	})
	if testing.Short() {
		return
	}
	t.Run("hybrid", func(t *testing.T) {
		newSpreadBot(t, []string{"node", "shards.js", "hybrid"}, "manager", total, total/2, flags...).withstandFaults()
	})
	t.Run("ranges", func(t *testing.T) {
		newSpreadBot(t, []string{"node", "shard.js"}, "3/12", total, 3, flags...).withstandFaults()
	})
}

func (b *spreadBot) withstandFaults() {
	// Beyond the cluster's own failover, the other parts may pause for a second. A cut-off node is noticed after 2 s.
	goals := map[string]time.Duration{"kill-node": 1300 * time.Millisecond, "cut-node": 3 * time.Second}
	messages, commands := b.messages(), b.commands(10, "work")
	var lossesOfNodes []outage
	for _, fault := range spreadFaults {
		var pauses, calm []time.Duration
		for round := 0; round < *times && isChosen(fault.name); round++ {
			before := b.awaitBalance()
			b.servedInAllShards(messages) // a part that has just moved may still be catching up
			calls, from := len(b.calls.read()), messages.settle()
			calm = append(calm, b.slowestAnswer(messages, from, time.Now(), before.Parts))
			mayPause := fault.do(b, round, messages)
			b.servedInAllShards(messages)
			to := time.Now()
			others := slices.DeleteFunc(slices.Clone(before.Parts), mayPause)
			restarted := b.restartedSince(calls, fault.name == "deploy")
			if want := b.parts - len(others); len(restarted) != want && fault.name != "cut-node" {
				b.T.Errorf("%s: the processes of shards %v were started, want %d", fault.name, restarted, want)
			}
			if len(b.Alive()) < len(nodes) {
				b.launch(nodes[round%len(nodes)])
			}
			b.awaitBalance()
			b.countsAllGuilds()
			pauses = append(pauses, b.slowestAnswer(messages, from, to, others).Round(time.Millisecond))
			if fault.losesNode {
				lossesOfNodes = append(lossesOfNodes, outage{firstAsked: from, lastAsked: to})
			}
		}
		if len(pauses) == 0 || fault.name == "deploy" {
			continue
		}
		b.T.Logf("FIGURE %s: the slowest answer of the other parts took %v, at most %v",
			fault.name, goal.Median(pauses), slices.Max(pauses))
		what := "the other parts' slowest answer at " + fault.name + "; control: just before"
		goal.AtMost(b.T, what, cmp.Or(goals[fault.name], time.Second), pauses, calm)
	}
	commands.stop()
	b.finishAfterCrashes(messages)
	b.judgeCommands(commands, lossesOfNodes)
	b.noDeadLetters()
}

// judgeCommands checks that each command has one answer, which without reruns may be the notice. One that came while a
// node was lost may have none, since no node may have been connected for its shard within Discord's three seconds.
func (b *spreadBot) judgeCommands(commands *load, lossesOfNodes []outage) {
	b.T.Helper()
	wait.For(b.T, "each command has one answer", func() error {
		var others []question
		notices := 0
		for _, q := range commands.read() {
			q.answers = slices.DeleteFunc(slices.Clone(q.answers), func(p sim.Posted) bool { return p.Content == "" })
			isExcused := slices.ContainsFunc(lossesOfNodes, func(o outage) bool { return o.hits(q) })
			if len(q.answers) > 0 || !isExcused {
				others = append(others, q)
			}
			if slices.ContainsFunc(q.answers, isNotice) {
				notices++
			}
		}
		b.T.Logf("FIGURE %d commands, of which %d got the notice", len(others), notices)
		allowed := b.mayBeMissing()
		return cmp.Or(shown(others, 1), wait.That(notices <= allowed, "%d notices, want at most %d", notices, allowed))
	})
}

// TestMessagesBetweenSpreadProcesses runs both managers' own means of communication across machines.
func TestMessagesBetweenSpreadProcesses(t *testing.T) {
	t.Parallel()
	for _, k := range shardedKinds[:2] {
		if testing.Short() && k.name != "hybrid" {
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			underEachPolicy(t, func(t *testing.T, flags []string) { testSpreadMessages(t, k, flags) })
		})
	}
}

func testSpreadMessages(t *testing.T, k shardedKind, flags []string) {
	const total = 4
	b := newSpreadBot(t, k.manager, "manager", total, total/k.perProcess(), flags...)
	x := &shardedRun{botRun: &botRun{site: b.site, node: b.cluster, calls: b.calls}, kind: k, total: total}
	b.countsAllGuilds()

	const size = 700_000
	x.writeIn(0, fmt.Sprint("!shout ", size))
	x.await("heard", b.parts)
	for _, c := range x.records("heard") {
		if !strings.HasSuffix(c.text, fmt.Sprint(size, "]")) {
			t.Errorf("%s, want %d characters", c.text, size)
		}
	}
	if repeats := crashAfterBroadcast(x); repeats != 0 {
		t.Errorf("a request in broadcastEval was repeated %d times", repeats)
	}
	renewAllProcesses(x)
	b.countsAllGuilds()

	before := len(b.calls.read())
	b.Wants("restart", 0, 0, b.OK("joe", "worker", "restart", "--now", "--part", "2"), "is active")
	if restarted := b.restartedSince(before, true); !slices.Equal(restarted, []string{"2"}) {
		t.Errorf("the processes of shards %v were restarted", restarted)
	}
	for _, command := range [][]string{{"logs"}, {"why"}} {
		wait.For(t, command[0]+" names the part", func() error { return b.says("part ", command...) })
	}
}

// The old processes ask for all guilds while a manager with another number of shards replaces them.
func TestSpreadBotGetsAnotherShard(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: it starts each process three times")
	}
	for _, k := range shardedKinds[:2] {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			const total = 4
			b := newSpreadBot(t, k.manager, "manager", total, total/k.perProcess(),
				"--worker-canary=1s", "--worker-drain-timeout=10m")
			messages, counts := b.messages(), b.numbered(20, "count")
			b.deploy("one-more-shard", "--now")
			b.total++
			b.parts++
			b.awaitBalance()
			counts.stop()
			b.countsAllGuilds()
			b.finishAfterAbsences(messages)
		})
	}
}
