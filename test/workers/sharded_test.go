//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// shardIntents are those of the sharded bots. A cluster that has them from its start needs no new sessions for them.
const shardIntents = "--intents=guilds,guild_messages,message_content"

// shardedKind is a way to run a bot's shards in several processes.
type shardedKind struct {
	name string
	library
	// manager is the command of a manager. Without one, the bot is a program for each two shards.
	manager []string
	// apart gives each of those programs a `botnode run` of its own. Otherwise one shell starts and restarts them.
	apart bool
	long  bool // the short form leaves it out
}

var shardedKinds = []shardedKind{
	{name: "ShardingManager", library: discordJS, manager: []string{"node", "shards.js"}},
	{name: "hybrid", library: discordJS, manager: []string{"node", "shards.js", "hybrid"}},
	{name: "ranges-discordjs", library: discordJS, apart: true},
	{name: "ranges-discordpy", library: discordPy},
	{name: "ranges-discordjs-in-one-command", library: discordJS, long: true},
	{name: "ranges-discordpy-apart", library: discordPy, apart: true, long: true},
}

// shardedRun is a sharded bot under botnode, or under a plain supervisor.
type shardedRun struct {
	*botRun
	kind  shardedKind
	total int
	pings int
}

// newShardedSite has guilds in each of twelve shards.
func newShardedSite(t *testing.T) *site {
	t.Helper()
	o := discordOptions(1)
	o.Guilds, o.MaxConcurrency = 48, 16
	s := newSiteWith(t, o)
	s.Env = append(s.Env, "GATES="+s.Dir)
	return s
}

// channelOf returns a channel in a shard.
func (s *site) channelOf(shard, total int) sim.ID {
	s.T.Helper()
	return s.channelsOf(shard, total)[0]
}

func (s *site) channelsOf(shard, total int) (channels []sim.ID) {
	s.T.Helper()
	for _, channel := range s.channels {
		if s.shardOf(channel, total) == shard {
			channels = append(channels, channel)
		}
	}
	if len(channels) == 0 {
		s.T.Fatalf("shard %d of %d has no guild", shard, total)
	}
	return channels
}

func (s *site) shardOf(channel sim.ID, total int) int {
	guild, _ := s.Sim.ChannelGuild(channel)
	return discord.ShardOf(discord.Snowflake(guild), total)
}

// perProcess is the number of shards of each process.
func (k shardedKind) perProcess() int {
	if k.name == "ShardingManager" {
		return 1
	}
	return 2
}

// commands returns the programs that a supervisor has to start, each with its variables.
func (k shardedKind) commands(total int, botnode bool) (commands, variables [][]string) {
	if k.manager != nil {
		return [][]string{k.manager}, [][]string{nil}
	}
	program := []string{k.runtime, strings.Replace(k.file, "bot", "shard", 1)}
	script := ""
	for first := 0; first < total; first += 2 {
		shards := fmt.Sprintf("SHARDS=[%d,%d]", first, first+1)
		commands, variables = append(commands, program), append(variables, []string{shards})
		script += fmt.Sprintf("while :; do %s %s; done & ", shards, strings.Join(program, " "))
	}
	if k.apart && botnode {
		return commands, variables
	}
	return [][]string{{"sh", "-c", script + "wait"}}, [][]string{nil}
}

// startSharded starts the bot on a site whose gates the caller has set.
func startSharded(s *site, k shardedKind, total int, botnode bool, flags ...string) *shardedRun {
	x := &shardedRun{botRun: &botRun{site: s}, kind: k, total: total}
	s.Env = append(s.Env, fmt.Sprint("TOTAL=", total), fmt.Sprint("SHARD_COUNT=", total))
	commands, variables := k.commands(total, botnode)
	switch {
	case !botnode:
		x.calls = &recording{path: s.path("worker.calls")}
		env := s.directEnv(commands[0], x.calls)
		options := testproc.Options{Path: commands[0][0], Args: commands[0][1:], Env: env}
		first := s.spawn("plain", testcluster.Discord, options)
		s.T.Cleanup(func() { killEach(descendants(first.PID())) })
	case !k.apart:
		x.startNodes(setup{command: commands[0], flags: append(flags, shardIntents), oneNode: true})
	default:
		x.startNodes(setup{flags: []string{shardIntents}, oneNode: true})
		x.node.supervisorFlags = flags
		s.OK("joe", "client-key", "create", "bot", "--rights", "events,rest,catchup", "--out", "key")
		for i, command := range commands {
			run := []string{"run", "--proxy", s.Nodes["joe"].Proxy, "--client-key-file", "key"}
			s.spawn(fmt.Sprint("run-", i), s.Nodes["joe"].Machine, testproc.Options{
				Args: slices.Concat(run, flags, []string{"--"}, command),
				Env:  append(variables[i], "CALLS="+x.calls.path),
			})
		}
	}
	return x
}

func killEach(pids []int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
	}
}

func (x *shardedRun) processes() int { return x.total / x.kind.perProcess() }

func (x *shardedRun) writeIn(shard int, text string) {
	x.T.Helper()
	_, err := x.say(sim.Say{Channel: x.channelOf(shard, x.total), Content: text})
	x.Must(err)
}

// ask writes to a shard, and returns how the answer begins.
func (x *shardedRun) ask(shard int) string {
	x.pings++
	channels := x.channelsOf(shard, x.total) // they take turns, so that none reaches its rate limit
	_, err := x.say(sim.Say{Channel: channels[x.pings%len(channels)], Content: fmt.Sprintf("!echo %d.", x.pings)})
	x.Must(err)
	return fmt.Sprintf("echo %d.", x.pings)
}

// askBySlash uses a command in a shard. It returns a wait for its one answer, which a plain supervisor needn't give.
func (x *shardedRun) askBySlash(shard int) (awaitAnswer func()) {
	x.T.Helper()
	command := x.useAs(0, x.channelOf(shard, x.total), sim.Interact{Name: "pay"})
	return func() {
		x.T.Helper()
		wait.Until(x.T, "the command has one answer", func() bool {
			told := x.toldTo(command)
			return x.node == nil || len(told) == 1 && told[0].Content == "paid"
		})
	}
}

func (x *shardedRun) pingAll() {
	x.T.Helper()
	for shard := range x.total {
		x.awaitMessage(x.ask(shard))
	}
}

// pidOf returns the newest process whose first shard is the given one.
func pidOf(calls *recording, shard int) int {
	for _, c := range slices.Backward(calls.read()) {
		if c.text == fmt.Sprintf("started 0 [%d]", shard) {
			return c.pid
		}
	}
	return 0
}

// shardedHarms are what can happen to a sharded bot that runs. Each returns the harm that it has done.
var shardedHarms = []struct {
	counts       string
	needsManager bool
	harm         func(*shardedRun) int
}{
	{"processes that a crash restarts", false, crashOneProcess},
	{"processes that are renewed before an earlier one is ready", true, renewAllProcesses},
	{"processes that a blocked one keeps from answering", false, blockOneProcess},
	{"repeats of a request in broadcastEval", true, crashAfterBroadcast},
}

// shopHarm is a harm of shop_test.go.
type shopHarm struct {
	name, counts string
	harm         func(*botRun) int
	how          string // where the parts are spread over three nodes
	needsTrial   bool
	long         bool // the short form leaves it out
}

var shopHarms = []shopHarm{
	{name: "economy", counts: doubleDeposits, harm: deposit, how: byNodeLoss, long: true},
	{name: "chat", counts: doubleQuestions, harm: chatAndCrash, how: byNodeLoss, long: true},
	{name: "deadly-command", counts: furtherCrashes, harm: crashAmongOthers("die")},
	{name: "deadly-callback", counts: furtherCrashes + " after a callback", harm: crashAmongOthers("emit"), long: true},
	{name: "late-reply", counts: furtherPayments, harm: replyTooLate, needsTrial: true, long: true},
	{name: "tickets", counts: reopenedTickets, harm: closeTicket, how: byNodeLoss, long: true},
}

// TestShardedBotIsNoWorse compares with a plain supervisor. The short form takes that supervisor's harm as known.
func TestShardedBotIsNoWorse(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	for _, k := range shardedKinds {
		if k.long && testing.Short() {
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			k.command(t)
			plain := map[string]int{shardedHarms[0].counts: 1}
			if !testing.Short() {
				plain = harmsOf(t, k, false)
			}
			underEachPolicy(t, func(t *testing.T, flags []string) {
				for counts, harm := range harmsOf(t, k, true, flags...) {
					wantNoWorse(t, counts, plain[counts], harm)
				}
			})
		})
	}
}

// TestSpreadBotIsNoWorse has a deployed bot's parts on three nodes. Each harm gets a cluster of its own, since it may
// cost a node, or count in the release's trial.
func TestSpreadBotIsNoWorse(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	if testing.Short() {
		t.Skip("long form: twelve clusters")
	}
	for _, k := range []shardedKind{shardedKinds[0], shardedKinds[3]} {
		for _, h := range shopHarms {
			t.Run(k.name+"/"+h.name, func(t *testing.T) {
				t.Parallel()
				k.command(t)
				total := 2 * k.perProcess()
				plain := startSharded(newShardedSite(t), k, total, false)
				plain.await("ready", plain.processes())
				wantNoWorse(t, h.counts, h.harm(plain.botRun), h.harm(startSpread(t, k, total, h)))
			})
		}
	}
}

// startSpread returns a bot that is ready for a harm.
func startSpread(t *testing.T, k shardedKind, total int, h shopHarm) *botRun {
	t.Helper()
	parts := total / k.perProcess()
	command, setting := k.manager, "manager"
	if command == nil {
		command, setting = withProgram(k.command(t), "shard"), fmt.Sprintf("%d/%d", parts, total)
	}
	b := newSpreadBot(t, command, setting, total, parts, "--worker-canary=1s")
	if h.needsTrial {
		b.deploy("second", "--now")
		b.awaitBalance()
	}
	return &botRun{site: b.site, node: b.cluster, calls: b.calls, how: h.how}
}

// harmsOf starts a bot of four shards whose last process is slow to start, and then harms it in each way.
func harmsOf(t *testing.T, k shardedKind, botnode bool, flags ...string) map[string]int {
	s := newShardedSite(t)
	last := 4 - k.perProcess()
	release := (&botRun{site: s}).hold(fmt.Sprint("shard-", last))
	x := startSharded(s, k, 4, botnode, flags...)
	wait.Until(t, "the first process is ready", func() bool { return x.calls.mentions("ready 0 [0]") == nil })
	x.awaitMessage(x.ask(0))
	awaitEarly := x.askBySlash(last)
	release()
	x.await("ready", x.processes())
	awaitEarly()
	x.pingAll()

	harms := map[string]int{}
	for _, h := range shardedHarms {
		if k.manager != nil || !h.needsManager {
			harms[h.counts] = h.harm(x)
		}
	}
	for _, h := range shopHarms {
		isLeftOut := h.needsTrial || h.long && testing.Short()
		if !isLeftOut && !x.hasReruns() {
			harms[h.counts] = h.harm(x.botRun)
		}
	}
	if managers := len(x.records("manager")); managers > 1 {
		t.Errorf("the manager was started %d times", managers)
	}
	for i := range x.pings {
		if n := len(x.Visible(fmt.Sprintf("echo %d.", i+1))); botnode && n != 1 {
			t.Errorf("message %d has %d answers", i+1, n)
		}
	}
	return harms
}

func crashOneProcess(x *shardedRun) int {
	before := len(x.records("started"))
	release := x.hold("shard-2")
	x.writeIn(2, "!crash")
	x.await("started", before+1)
	awaitAnswer := x.askBySlash(2)
	x.awaitMessage(x.ask(0))
	if x.node != nil {
		for _, text := range []string{"part 2", "on purpose"} {
			wait.For(x.T, "the status explains the crash", func() error {
				return x.node.says(text, "worker", "status")
			})
		}
	}
	release()
	x.await("ready", before+1)
	awaitAnswer()
	x.pingAll()
	return len(x.records("started")) - before
}

func renewAllProcesses(x *shardedRun) (tooEarly int) {
	before := len(x.calls.read())
	ready := len(x.records("ready"))
	x.writeIn(0, "!renew")
	x.await("ready", ready+x.processes())
	starting := 0
	for _, c := range x.calls.read()[before:] {
		if c.kind == "started" {
			starting++
		}
		if c.kind == "ready" {
			tooEarly += starting - 1 // the manager may hear of a ready process before that has written its record
			starting--
		}
	}
	wait.Until(x.T, "only the new processes are left", func() bool {
		old := x.records("started")[:ready]
		return !slices.ContainsFunc(old, func(c call) bool { return ended(c.pid) != nil })
	})
	x.pingAll()
	return tooEarly / x.processes()
}

// blockOneProcess sends a blocked process more events than a copy may have open.
func blockOneProcess(x *shardedRun) (silent int) {
	const events = 3000
	release := x.hold("block")
	x.writeIn(2, "!block")
	x.await("blocks", 1)
	for range events {
		x.writeIn(2, "chatter")
	}
	answer := x.ask(0)
	if wait.Try(wait.Patience, func() error { return wait.That(len(x.Visible(answer)) > 0, "no answer") }) != nil {
		silent++
	}
	release()
	x.pingAll()
	return silent
}

// crashAfterBroadcast kills a process whose listener has had another process send a message.
func crashAfterBroadcast(x *shardedRun) int {
	pid := pidOf(x.calls, 0)
	ready := len(x.records("ready"))
	x.hold(pid)
	x.writeIn(0, fmt.Sprint("!relay ", x.channelOf(2, x.total)))
	x.await("relayed", 1)
	x.Must(syscall.Kill(pid, syscall.SIGKILL))
	x.await("ready", ready+1)
	if x.hasReruns() {
		x.awaitMessage("relay done")
		return len(x.Visible("relayed")) - 1
	}
	x.awaitMessage(x.ask(0)) // the listener would have begun again by now, and called the other process
	x.awaitMessage(x.ask(2))
	return len(x.Visible("relayed")) - 1 + len(x.records("relayed")) - 1
}

// The start of all shards takes longer than the start timeout, and each shard's start doesn't.
func TestSlowShardsComeUp(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: twelve shards that need five seconds each")
	}
	discordJS.command(t)
	s := newShardedSite(t)
	s.Env = append(s.Env, "START_MS=5000")
	x := startSharded(s, shardedKinds[0], 12, true)
	x.await("ready", 1) // before its first login, a bot has no session with Discord
	for shard := range x.total {
		x.askBySlash(shard)()
		if ready := len(x.records("ready")); ready > shard+2 {
			t.Errorf("shard %d has answered only when %d were ready", shard, ready)
		}
	}
	if started := len(x.records("started")); started != x.total {
		t.Errorf("%d processes were started", started)
	}
}

// A first login waits for the sessions of all of the bot's shards, which may outlast what a manager allows one shard.
func TestFirstStartOutlastsTheManagersTimeout(t *testing.T) {
	t.Parallel()
	for _, k := range shardedKinds[:2] {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			k.command(t)
			s := newShardedSite(t)
			s.Env = append(s.Env, "SPAWN_TIMEOUT_MS=1")
			x := startSharded(s, k, 2*k.perProcess(), true)
			x.await("ready", 2)
			x.pingAll()
			if w, err := x.node.worker(); err != nil || w.Crashes > 0 {
				t.Errorf("%+v, %v", w, err)
			}
		})
	}
}

func TestStartOutlastsTheBacklog(t *testing.T) {
	t.Parallel()
	for _, k := range []shardedKind{shardedKinds[0], shardedKinds[1], shardedKinds[3], shardedKinds[4]} {
		if testing.Short() && k.name != "ShardingManager" {
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			k.command(t)
			s := newShardedSite(t)
			s.File("hold-loading.log", "")
			x := startSharded(s, k, 2*k.perProcess(), true, replayAll)
			s.OK("joe", "config", "set", "catch_up_bytes=64KiB")
			x.await("ready", 2)
			for range 1000 {
				x.writeIn(0, "chatter")
			}
			wait.For(t, "the backlog has overflowed", func() error {
				w, err := x.node.worker()
				return wait.That(err == nil && w.Lost > 0, "%+v, %v", w, err)
			})
			wait.For(t, "the status says so", func() error { return x.node.says("is full, so new events", "status") })
			s.Must(os.Remove(s.path("hold-loading.log")))
			// Chatter that is still on its way could push a message of another guild out of the backlog.
			x.writeIn(0, "!echo last.")
			x.awaitMessage("echo last.")
			x.pingAll()
			if started := len(x.records("started")); started != 2 {
				t.Errorf("%d processes were started", started)
			}
		})
	}
}

func TestProgramWithSomeShardsServesThem(t *testing.T) {
	t.Parallel()
	discordPy.command(t)
	s := newShardedSite(t)
	s.Env = append(s.Env, "SHARD_COUNT=4")
	x := &shardedRun{botRun: &botRun{site: s}, total: 4}
	x.startNodes(setup{command: []string{discordPy.runtime, "shard.py", "0", "1"}, oneNode: true})
	x.await("ready", 1)
	x.awaitMessage(x.ask(1))
	awaitLate := x.askBySlash(3)
	for _, text := range []string{"shards 2-3 of 4", "worker_parts"} {
		wait.For(t, "the status names the missing shards", func() error { return x.node.says(text, "status") })
	}
	wait.For(t, "the events of the missing shards count as a backlog", func() error {
		w, err := x.node.worker()
		return wait.That(err == nil && w.WaitingMS > 1000 && w.BacklogUsed > 0, "%+v, %v", w, err)
	})

	// The program ignores the range that it is given.
	s.OK("joe", "config", "set", "worker_parts=2/4")
	wait.For(t, "the status names the cure", func() error { return x.node.says("{first}", "worker", "status") })
	x.node.end(syscall.SIGTERM, "joe")
	node := s.Nodes["joe"]
	node.Args = append(node.Args[:len(node.Args)-2], "{first}", "{last}")
	x.node.launch("joe")
	awaitLate()
	x.await("ready", 3)
	x.pingAll()
}
