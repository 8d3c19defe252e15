//go:build workers && linux

package workers

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var (
	foreignShards  = flag.Int("bot.shards", 0, "the number of shards that the manager of -bot starts")
	foreignParts   = flag.Int("bot.parts", 0, "the number of its processes, if one has several shards")
	foreignInstall = flag.String("bot.install", "", "--install of its deploys, which run without a network")
	foreignDeploy  = flag.String("bot.deploy", "", "further flags of its deploys, such as --include dist")
	foreignGuilds  = flag.String("bot.guilds", "", "PORT/PATH at which its manager lists the ids of all guilds")
	foreignSecret  = flag.String("bot.secret", "", "the Authorization header for -bot.guilds")
	foreignJob     = flag.String("bot.job", "", "what a frequent job of its manager prints; {guilds} is their number")
)

// foreignSharded is a bot with a sharding manager that records no calls. It is judged from the outside.
type foreignSharded struct {
	*spreadBot
	commands *load
}

// newForeignSharded deploys a copy of the folder -bot.dir, and starts to use the slash command -bot.trigger.
func newForeignSharded(t *testing.T, isSpread bool) *foreignSharded {
	t.Helper()
	if *foreignShards == 0 {
		t.Skip("it needs a bot of your own: -bot COMMAND -bot.dir FOLDER -bot.shards NUMBER -bot.trigger /NAME")
	}
	o := discordOptions(1)
	o.Guilds = 48
	p := &project{dir: t.TempDir(), cluster: newCluster(newSiteWith(t, o), setup{
		command: strings.Fields(*foreignCommand), homes: true, env: strings.Fields(*foreignEnv),
		flags: []string{acceptDeploys, fmt.Sprint("--worker-canary=", cmp.Or(*canaryFlag, shortCanary))},
	})}
	p.createTokens()
	p.Must(os.CopyFS(p.dir, os.DirFS(*foreignDir)))
	if isSpread {
		p.OK("joe", "config", "set", "worker_parts=manager")
	}
	b := &foreignSharded{
		spreadBot: &spreadBot{project: p, total: *foreignShards, parts: cmp.Or(*foreignParts, *foreignShards)},
	}
	b.deployAgain()
	// Events from before a program's first login aren't kept.
	b.awaitWorker("all parts serve", func(w api.Worker) bool { return len(w.Parts) == b.parts && w.Unserved == "" })
	b.commands = b.site.commands(*foreignRate, strings.TrimPrefix(*foreignTrigger, "/"))
	b.servedInAllShards(b.commands)
	return b
}

func (b *foreignSharded) showState() {
	for _, command := range [][]string{{"worker", "status"}, {"errors"}} {
		res := b.CLI(b.living(), command...)
		b.T.Logf("botnode %s:\n%s%s", strings.Join(command, " "), res.Stdout, res.Stderr)
	}
}

func (b *foreignSharded) deployAgain() {
	b.T.Helper()
	b.deploys++
	flags := append(strings.Fields(*foreignDeploy), "--now", "--install", *foreignInstall)
	b.T.Log(b.deploy(fmt.Sprint("release-", b.deploys), flags...))
}

// processes lists the bot's processes below the living nodes. A manager's has the arguments of -bot.
func (b *foreignSharded) processes() (managers, parts []int) {
	command := strings.Fields(*foreignCommand)
	for _, id := range b.Alive() {
		for _, pid := range descendants(b.Nodes[id].Proc.PID()) {
			line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it is empty if the process has ended
			words := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
			switch {
			case filepath.Base(words[0]) != filepath.Base(command[0]):
			case slices.Equal(words[1:], command[1:]):
				managers = append(managers, pid)
			default:
				parts = append(parts, pid)
			}
		}
	}
	return managers, parts
}

// killAndCompare kills one process, and asserts that it is replaced, and that all others stay.
func (b *foreignSharded) killAndCompare(pid int) {
	b.T.Helper()
	before := slices.Concat(b.processes())
	b.Must(syscall.Kill(pid, syscall.SIGKILL))
	wait.For(b.T, "the process has ended", func() error { return ended(pid) })
	b.servedInAllShards(b.commands)
	b.managerExistsOnce()
	after := slices.Concat(b.processes())
	gone := slices.DeleteFunc(slices.Clone(before), func(pid int) bool { return slices.Contains(after, pid) })
	if !slices.Equal(gone, []int{pid}) {
		b.T.Errorf("%d was killed, and %v have ended", pid, gone)
	}
}

// managerExistsOnce waits until there is one manager, and its port and its job know all guilds.
func (b *foreignSharded) managerExistsOnce() {
	b.T.Helper()
	wait.For(b.T, "there is one manager, and one process for each part", func() error {
		managers, parts := b.processes()
		return wait.That(len(managers) == 1 && len(parts) == b.parts, "managers %v, parts %v", managers, parts)
	})
	if *foreignGuilds != "" {
		wait.For(b.T, "one node lists all guilds", b.oneNodeListsAllGuilds)
	}
	if *foreignJob != "" {
		b.awaitJobOnOneNode()
	}
}

func (b *foreignSharded) oneNodeListsAllGuilds() error {
	var lists []string
	for _, id := range b.Alive() {
		if list, err := b.guildListAt(id); err == nil {
			lists = append(lists, list)
		}
	}
	if len(lists) != 1 {
		return fmt.Errorf("%d nodes answer", len(lists))
	}
	for _, guild := range b.Sim.GuildIDs() {
		if !strings.Contains(lists[0], guild.String()) {
			return fmt.Errorf("guild %v isn't in %s", guild, lists[0])
		}
	}
	return nil
}

func (b *foreignSharded) guildListAt(id string) (string, error) {
	req, err := http.NewRequestWithContext(b.T.Context(), http.MethodGet, "http://127.0.0.1:"+*foreignGuilds, nil)
	b.Must(err)
	req.Header.Set("Authorization", *foreignSecret)
	res, err := b.HTTP(b.Nodes[id]).Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	list, err := io.ReadAll(res.Body)
	return string(list), err
}

// awaitJobOnOneNode waits for the job's next run, and asserts that no other node has run it meanwhile.
func (b *foreignSharded) awaitJobOnOneNode() {
	b.T.Helper()
	text := strings.ReplaceAll(*foreignJob, "{guilds}", fmt.Sprint(len(b.Sim.GuildIDs())))
	runs := func(id string) int { return strings.Count(b.Nodes[id].Proc.Log(), text) }
	before := map[string]int{}
	for _, id := range nodes {
		before[id] = runs(id)
	}
	var hosts []string
	wait.Until(b.T, "a job prints "+text, func() bool {
		hosts = slices.DeleteFunc(slices.Clone(nodes), func(id string) bool { return runs(id) == before[id] })
		return len(hosts) > 0
	})
	if len(hosts) > 1 {
		b.T.Errorf("the job has run on %v", hosts)
	}
}

// faults returns spreadFaults, with other means for those that need the bot's calls or flags for its deploy.
func (b *foreignSharded) faults() []spreadFault {
	faults := slices.Clone(spreadFaults)
	replacements := map[string]func(round int){
		"kill-part": func(round int) {
			_, parts := b.processes()
			b.killAndCompare(parts[round%len(parts)])
		},
		"kill-manager": func(int) {
			managers, _ := b.processes()
			b.killAndCompare(managers[0])
		},
		"deploy": func(int) { b.deployAgain() },
	}
	for i, fault := range faults {
		if do := replacements[fault.name]; do != nil {
			faults[i].do = func(_ *spreadBot, round int, _ *load) func(api.WorkerPart) bool {
				do(round)
				return nil
			}
		}
	}
	return faults
}

// settle waits until no part has a backlog, which would count as a pause of the next fault.
func (b *foreignSharded) settle() time.Time {
	b.T.Helper()
	b.awaitWorker("all parts have caught up", func(w api.Worker) bool {
		return !slices.ContainsFunc(w.Parts, func(part api.WorkerPart) bool { return part.OldestMS > 1000 })
	})
	return b.commands.settle()
}

// logPauses logs how long each part's commands have waited at most since a time.
func (b *foreignSharded) logPauses(fault string, from time.Time, parts []api.WorkerPart) {
	var pauses []string
	for _, part := range parts {
		pause := b.slowestAnswer(b.commands, from, time.Now(), []api.WorkerPart{part})
		pauses = append(pauses, fmt.Sprintf("%s on %s %v", part.Name, part.Node, pause.Round(time.Millisecond)))
	}
	b.T.Logf("FIGURE %s: the slowest answers of the parts: %s", fault, strings.Join(pauses, ", "))
}

// judge checks that each command has one answer, which may be the notice. While a node is lost, a command may come too
// late for Discord's three seconds, and a rerun may repeat a follow-up that was in flight.
func (b *foreignSharded) judge(lossesOfNodes []outage) {
	b.T.Helper()
	b.commands.stop()
	excused := map[int]int{}
	wait.For(b.T, "each command has one answer", func() error {
		clear(excused)
		return shown(slices.DeleteFunc(b.commands.read(), func(q question) bool {
			meetsLoss := slices.ContainsFunc(lossesOfNodes, func(o outage) bool { return o.hits(q) })
			isExcused := meetsLoss && (len(q.answers) < 2 || len(q.answers) == 2 && b.hasReruns())
			if isExcused {
				excused[len(q.answers)]++
			}
			return isExcused
		}), 1)
	})
	b.T.Logf("FIGURE %d commands; while a node was lost, %d got no answer, %d one, and %d two",
		len(b.commands.read()), excused[0], excused[1], excused[2])
}

// Any bot with a manager is judged by its answers, its processes, and what its manager's port and job say.
func TestForeignSpreadBot(t *testing.T) {
	b := newForeignSharded(t, true)
	defer b.showState()
	b.awaitBalance()
	b.managerExistsOnce()
	var lossesOfNodes []outage
	for _, fault := range b.faults() {
		for round := 0; round < *times && isChosen(fault.name); round++ {
			before, from := b.awaitBalance(), b.settle()
			fault.do(b.spreadBot, round, b.commands)
			b.servedInAllShards(b.commands)
			b.logPauses(fault.name, from, before.Parts)
			if fault.losesNode {
				lossesOfNodes = append(lossesOfNodes, outage{firstAsked: from, lastAsked: time.Now()})
			}
			if len(b.Alive()) < len(nodes) {
				b.launch(nodes[round%len(nodes)])
			}
			b.awaitBalance()
			b.managerExistsOnce()
		}
	}
	b.judge(lossesOfNodes)
}

// Without the setting, the parts are the manager's real children.
func TestForeignShardedBot(t *testing.T) {
	b := newForeignSharded(t, false)
	defer b.showState()
	b.managerExistsOnce()
	before, err := b.worker()
	b.Must(err)
	from := b.settle()
	_, parts := b.processes()
	b.killAndCompare(parts[0])
	b.logPauses("kill-part", from, before.Parts)
	b.judge(nil)
}
