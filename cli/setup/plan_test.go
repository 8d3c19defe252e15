package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

var botCommand = []string{"node", "bot.js"}

func hostsOf(names string) (hosts []ssh.Host) {
	for name := range strings.FieldsSeq(names) {
		hosts = append(hosts, ssh.Host{Name: name})
	}
	return hosts
}

func emptyMachine(name string) *machine {
	m := &machine{
		host: ssh.Host{Name: name}, system: "Linux", processor: "x86_64", systemd: true, installer: "apt-get",
		loginAddr: fmt.Sprint("10.0.0.", name[0]-'a'+1), runtimes: map[string]string{"node": "v22.1.0"},
	}
	m.name("")
	return m
}

// world returns the facts of a run that wants some hosts, of which setup has made a working cluster of members.
func world(members, wanted string) *facts {
	own := build{Version: "0.2.0", rules: 13}
	f := &facts{
		request: Options{Hosts: hostsOf(wanted), Command: botCommand}, own: own,
		binaries: map[string]binarySource{"amd64": {build: own, arch: "amd64", file: "self", isOwn: true}},
		bot:      &botFolder{dataCopy: *copyIn(localFolder("."))}, botID: "bot", hasToken: true,
	}
	for name := range strings.FieldsSeq(wanted + " " + members) {
		if f.at(name) == nil {
			f.machines = append(f.machines, emptyMachine(name))
			f.at(name).wanted = strings.Contains(wanted, name)
		}
	}
	f.request.Ago = ago
	f.request.SizeAndAge = func(bytes int64, t time.Time) string { return fmt.Sprint(bytes, " B, ", ago(t)) }
	if members == "" {
		return f
	}
	f.cluster = &cluster{
		status: api.Status{ClusterID: "one", Rules: 13}, hasBotToken: true, hasReleases: true, served: true, knowsProject: true,
	}
	f.known = project.Secrets{Cluster: "one", Hosts: strings.Fields(members)}
	f.fileHosts = hostsOf(members)
	f.fileCommand = botCommand
	for name := range strings.FieldsSeq(members) {
		m := f.at(name)
		m.identity = identity{Node: name, Cluster: "one"}
		m.record = &record{Bot: "bot", ID: name, Addr: m.addr, Listen: m.addr, Command: botCommand, Version: "0.2.0"}
		m.version = "0.2.0"
		m.active = true
		m.enabled = true
		node := api.Node{ID: name, ClusterAddr: m.clusterAddr(), Voter: true, Alive: true, State: "follower"}
		f.cluster.status.Nodes = append(f.cluster.status.Nodes, node)
	}
	f.cluster.status.Bots = []api.Bot{{Worker: &api.Worker{Node: "a"}}}
	return f
}

func (f *facts) at(name string) *machine {
	if i := slices.IndexFunc(f.machines, func(m *machine) bool { return m.host.Name == name }); i >= 0 {
		return f.machines[i]
	}
	return nil
}

// change alters the facts of a case.
type change func(*facts)

func each(names string, alter func(*facts, *machine)) change {
	return func(f *facts) {
		for name := range strings.FieldsSeq(names) {
			alter(f, f.at(name))
		}
	}
}

func wiped(names string) change {
	return each(names, func(f *facts, m *machine) {
		wanted := m.wanted
		*m = *emptyMachine(m.host.Name)
		m.wanted = wanted
		if len(f.members()) < 2 {
			f.cluster = nil
			f.clusterErr = errors.New("no leader")
		}
	})
}

func gone(names string) change {
	return each(names, func(f *facts, m *machine) {
		*m = machine{host: m.host, id: m.id, wanted: m.wanted, err: ssh.ErrUnreachable}
		for i, n := range f.cluster.status.Nodes {
			if n.ID == m.id {
				f.cluster.status.Nodes[i].State = "unknown"
			}
		}
	})
}

func stopped(names string) change {
	return each(names, func(_ *facts, m *machine) { m.active = false })
}

func ofVersion(names, version string) change {
	return each(names, func(_ *facts, m *machine) {
		m.version = version
		m.record.Version = version
	})
}

func on(name string, alter func(*machine)) change { return func(f *facts) { alter(f.at(name)) } }

func removing(names string) change { return func(f *facts) { f.request.Remove = hostsOf(names) } }

func upgrading(f *facts) { f.request.Upgrade = true }

func naming(command string) change {
	return func(f *facts) {
		f.request.Command = strings.Fields(command)
		f.namesCommand = true
	}
}

func noLeader(f *facts) { f.cluster = nil }

func restoring(f *facts) {
	f.request.Restore = true
	f.backup = &backup{where: "here"}
}

// anotherEmptyCluster is what a restore has left that was killed before the backup was in.
func anotherEmptyCluster(f *facts) {
	f.known.Cluster = "lost"
	*f.cluster = cluster{status: f.cluster.status, hasBotToken: true}
}

func describe(p *plan) string {
	var words []string
	for _, s := range p.steps {
		word := string(s.action)
		if s.on != nil {
			word += ":" + s.on.id
		} else if s.node != "" {
			word += ":" + s.node
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestPlan(t *testing.T) {
	const firstStart = "token remember data home:a deploy backup verify"
	rivals := []rival{{pid: "7", folder: "/srv/bot", underPM2: true}}
	for _, tt := range []struct {
		name, members, wanted string
		changes               []change
		steps                 string
		problem, note         string // a part of it
	}{
		{name: "one machine", wanted: "a", steps: "install:a create:a " + firstStart},
		{name: "three machines", wanted: "a b c", steps: "install:a install:b install:c create:a join:b join:c " + firstStart},
		{name: "nothing to do", members: "a b c", wanted: "a b c", steps: "backup verify"},
		{name: "grow", members: "b", wanted: "a b c", steps: "install:a install:c join:a join:c remember backup verify"},
		{name: "wiped", members: "a b c", wanted: "a b c", changes: []change{wiped("a")},
			steps: "install:a drop:a join:a backup verify"},
		{name: "stopped", members: "a b c", wanted: "a b c", changes: []change{stopped("b")}, steps: "start:b backup verify"},
		{name: "no majority is running", members: "a b c", wanted: "a b c", changes: []change{stopped("a b"), noLeader},
			steps: "start:a start:b", note: "the rest of the plan"},
		{name: "the majority is lost", members: "a b c", wanted: "a b c", changes: []change{wiped("a b"), restoring},
			problem: "botnode recover"},
		{name: "a wanted host is gone", members: "a b c", wanted: "a b c", changes: []change{gone("c")}, problem: "--remove c"},
		{name: "a member is left out", members: "a b c", wanted: "a b d", changes: []change{gone("c")}, problem: "--remove c"},
		{name: "replace a dead machine", members: "a b c", wanted: "a b d", changes: []change{gone("c"), removing("c")},
			steps: "install:d drop:c join:d remember backup verify"},
		{name: "new ones join before a running one leaves", members: "a", wanted: "b", changes: []change{removing("a")},
			steps: "install:b join:b leave:a retire:a remember backup verify"},
		{name: "a running node that ssh doesn't reach", members: "a b c", wanted: "a b", problem: "is running",
			changes: []change{removing("c"), on("c", func(m *machine) { *m = machine{host: m.host, err: ssh.ErrUnreachable} })}},

		{name: "all wiped", members: "a b c", wanted: "a b c", changes: []change{wiped("a b c")}, problem: "--restore"},
		{name: "restore", members: "a", wanted: "a", changes: []change{wiped("a"), restoring},
			steps: "install:a create:a token restore remember backup verify", note: "doesn't bring back"},
		{name: "restore without a backup", members: "a", wanted: "a", problem: "no backup",
			changes: []change{wiped("a"), restoring, func(f *facts) { f.backup = nil }}},
		{name: "a killed restore", members: "a", wanted: "a", changes: []change{anotherEmptyCluster, restoring},
			steps: "token restore remember backup verify"},
		{name: "a killed restore, and no --restore", members: "a", wanted: "a", changes: []change{anotherEmptyCluster},
			problem: "--restore"},
		{name: "a restore replaces no data", members: "a", wanted: "a", changes: []change{restoring},
			steps: "backup verify", note: "nothing is restored"},
		{name: "a restore beside the running cluster", members: "a", wanted: "b", changes: []change{restoring},
			problem: "has the node a"},
		{name: "a colleague's killed restore, and no --restore", members: "a", wanted: "a", problem: "--restore",
			changes: []change{anotherEmptyCluster, func(f *facts) { f.known = project.Secrets{} }}},
		{name: "a restore hasn't looked at the file's hosts", wanted: "d", problem: "--remove a",
			changes: []change{restoring, func(f *facts) { f.fileHosts = hostsOf("a") }}},
		{name: "a restore starts no old cluster", members: "a", wanted: "b", problem: "is stopped",
			changes: []change{stopped("a"), noLeader, restoring}},
		{name: "no start beside pm2", members: "a", wanted: "a", problem: "pm2 stop",
			changes: []change{stopped("a"), noLeader, on("a", func(m *machine) { m.rivals = rivals })}},
		{name: "a service with its data elsewhere", wanted: "a", problem: "didn't install",
			changes: []change{on("a", func(m *machine) { m.active = true })}},
		{name: "a clone without a token", members: "a", wanted: "a", problem: "nothing shows",
			changes: []change{func(f *facts) {
				f.hasToken = false
				f.known = project.Secrets{}
			}}},
		{name: "--from is left out in the second run", wanted: "a", problem: "--from old:bot",
			changes: []change{func(f *facts) { f.known.From = "old:bot" }}},
		{name: "a killed upgrade, and no --upgrade", members: "a", wanted: "a", problem: "--upgrade",
			changes: []change{on("a", func(m *machine) { m.record.Version = "0.1.0" })}},
		{name: "two clusters", members: "a b", wanted: "a b", problem: "different clusters",
			changes: []change{on("b", func(m *machine) { m.identity.Cluster = "two" })}},
		{name: "another bot", members: "a", wanted: "a", problem: "another bot",
			changes: []change{func(f *facts) { f.botID = "other" }}},
		{name: "made by hand", members: "a", wanted: "a", problem: "didn't install",
			changes: []change{on("a", func(m *machine) { m.record = nil })}},

		{name: "no upgrade unasked", members: "a b c", wanted: "a b c", changes: []change{ofVersion("a b c", "0.1.0")},
			steps: "backup verify", note: "--upgrade"},
		{name: "upgrade, the bot's node last", members: "a b c", wanted: "a b c",
			changes: []change{ofVersion("a b c", "0.1.0"), upgrading}, steps: "backup restart:b restart:c restart:a backup verify"},
		{name: "an upgrade goes on", members: "a b c", wanted: "a b c",
			changes: []change{ofVersion("a", "0.1.0"), on("c", func(m *machine) { m.record.Version = "0.1.0" }), upgrading},
			steps:   "backup restart:c restart:a backup verify"},
		{name: "never older", members: "a", wanted: "a", changes: []change{ofVersion("a", "0.10.0"), upgrading}, problem: "newer"},
		{name: "never older rules", members: "a", wanted: "a", problem: "newer",
			changes: []change{ofVersion("a", "0.2.0+other"), upgrading, func(f *facts) { f.cluster.status.Rules = 14 }}},
		{name: "never an older commit", members: "a", wanted: "a", problem: "newer",
			changes: []change{ofVersion("a", "0.2.0+other"), upgrading, func(f *facts) {
				f.own.Committed = time.Unix(1, 0)
				f.at("a").record.Committed = time.Unix(2, 0)
			}}},
		{name: "a new host gets the cluster's version", members: "a", wanted: "a b c", changes: []change{ofVersion("a", "0.3.0")},
			steps: "binary install:b install:c join:b join:c remember backup verify"},
		{name: "a restart needs a majority", members: "a b", wanted: "a b", problem: "without a majority",
			changes: []change{ofVersion("a b", "0.1.0"), upgrading}},
		{name: "a new command is deployed", members: "a b", wanted: "a b", changes: []change{naming("npm start")},
			steps: "remember command backup verify"},
		{name: "a copy of the folder, for a second bot", members: "a", wanted: "a", problem: "another bot's token",
			changes: []change{naming("npm start"), func(f *facts) { f.hasOtherToken = true }}},
		{name: "a killed run has only written the command", members: "a", wanted: "a", steps: "command backup verify",
			changes: []change{naming("npm start"), func(f *facts) { f.fileCommand = f.request.Command }}},
		{name: "the release has the command already", members: "a", wanted: "a", steps: "remember backup verify",
			changes: []change{naming("npm start"), func(f *facts) { f.cluster.command = f.request.Command }}},
		{name: "back to the command of the services", members: "a", wanted: "a", steps: "command backup verify",
			changes: []change{naming("node bot.js"), func(f *facts) { f.cluster.command = []string{"x"} }}},
		{name: "a repair undoes no rollback", members: "a b c", wanted: "a b c", steps: "install:a drop:a join:a backup verify",
			changes: []change{wiped("a"), func(f *facts) { f.cluster.command = []string{"x"} }}},

		{name: "no token", wanted: "a", changes: []change{func(f *facts) { f.hasToken = false }}, problem: "DISCORD_TOKEN"},
		{name: "a token that Discord refuses", members: "a", wanted: "a", steps: "token backup verify",
			changes: []change{func(f *facts) { f.cluster.status.Bots[0].Fatal = "invalid token" }}},
		{name: "another processor", wanted: "a", problem: "botnode_0.2.0_linux_arm64.tar.gz",
			changes: []change{on("a", func(m *machine) { m.processor = "aarch64" })}},
		{name: "another system", wanted: "a", changes: []change{on("a", func(m *machine) { m.system = "FreeBSD" })}, problem: "not Linux"},
		{name: "no systemd", wanted: "a", changes: []change{on("a", func(m *machine) { m.systemd = false })}, problem: "systemd"},
		{name: "no Node.js", wanted: "a", problem: "apt-get install -y nodejs npm",
			changes: []change{on("a", func(m *machine) { m.lacks = []string{"node", "npm"} })}},
		{name: "an old Node.js", wanted: "a", problem: "asks for >=24",
			changes: []change{func(f *facts) { f.bot.needs.versions = []versionRange{{"node", ">=24", "package.json"}} }}},
		{name: "a full disk", wanted: "a", changes: []change{on("a", func(m *machine) { m.freeBytes = 1 })}, problem: "disk"},
		{name: "a member's full disk", members: "a", wanted: "a", changes: []change{on("a", func(m *machine) { m.freeBytes = 1 })},
			steps: "backup verify", note: "disk"},
		{name: "clocks", wanted: "a b c", problem: "set-ntp", changes: []change{on("b", func(m *machine) {
			m.minAhead = time.Minute
			m.maxAhead = time.Minute + time.Second
		})}},
		{name: "a closed port", wanted: "a b c", problem: "ufw allow from 10.0.0.1 to any port 7101",
			changes: []change{func(f *facts) { f.at("a").unreached = []*machine{f.at("c")} }}},
		{name: "a taken port", wanted: "a", changes: []change{on("a", func(m *machine) { m.listeners = []string{"7101"} })}, problem: "7101"},
		{name: "one machine twice", wanted: "a b", changes: []change{on("b", func(m *machine) { m.addr = "10.0.0.1" })}, problem: "same address"},
		{name: "still under pm2", wanted: "a", changes: []change{on("a", func(m *machine) { m.rivals = rivals })},
			problem: "pm2 stop"},
		{name: "still on the laptop", wanted: "a", changes: []change{func(f *facts) { f.oldHere.rivals = rivals }}, problem: "this computer"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := world(tt.members, tt.wanted)
			for _, alter := range tt.changes {
				alter(f)
			}
			p := makePlan(f)
			if problems := fmt.Sprint(p.problems); (tt.problem == "") != (len(p.problems) == 0) || !strings.Contains(problems, tt.problem) {
				t.Errorf("the problems are %s, want %q", problems, tt.problem)
			}
			if got := describe(p); tt.problem == "" && got != tt.steps {
				t.Errorf("the steps are\n%s, want\n%s", got, tt.steps)
			}
			if !strings.Contains(fmt.Sprint(p.notes), tt.note) {
				t.Errorf("the notes are %q, want %q", p.notes, tt.note)
			}
		})
	}
}

func TestAnUpgradeHoldsTheRulesUntilItIsFinalized(t *testing.T) {
	for _, tt := range []struct {
		name                string
		inForce, held, want uint64
		version             string
	}{
		{name: "an upgrade to new rules", inForce: 12, version: "0.1.0", want: 12},
		{name: "an upgrade from before the last release", inForce: 11, held: 11, version: "0.1.0", want: 12},
		{name: "an upgrade within the rules", inForce: 13, version: "0.1.0"},
		{name: "a later run", inForce: 12, held: 12, version: "0.2.0", want: 12},
		{name: "finalized", inForce: 13, held: 12, version: "0.2.0"},
	} {
		f := world("a", "a b c")
		upgrading(f)
		ofVersion("a", tt.version)(f)
		f.cluster.status.Rules = tt.inForce
		f.at("a").record.HoldRules = tt.held
		for _, s := range makePlan(f).steps {
			if s.record != nil && s.record.HoldRules != tt.want {
				t.Errorf("%s: %q holds %d, want %d", tt.name, s.text, s.record.HoldRules, tt.want)
			}
		}
	}
}

// An upgraded node gets ready only when no older node runs, so a restart that waits for it would never end.
func TestAnUpgradeFromBeforeTheLastReleaseWaitsOnlyAtItsEnd(t *testing.T) {
	f := world("a b c", "a b c")
	upgrading(f)
	for _, host := range []string{"a", "b", "c"} {
		ofVersion(host, "0.1.0")(f)
	}
	f.cluster.status.Rules = fsm.OldestRules - 1
	var got []action
	for _, s := range makePlan(f).steps {
		if s.action == restart || s.action == startNode || s.action == awaitNodes {
			got = append(got, s.action)
		}
	}
	if want := []action{startNode, startNode, startNode, awaitNodes}; !slices.Equal(got, want) {
		t.Errorf("the steps are %v, want %v", got, want)
	}
}

func TestPlanShowsTheCommandWithItsQuotes(t *testing.T) {
	f := world("", "a")
	f.request.Command = []string{"sh", "-c", "exec node bot.js"}
	const want = "runs `sh -c 'exec node bot.js'`"
	if text := makePlan(f).steps[0].text; !strings.HasSuffix(text, want) {
		t.Errorf("the first step is %q, want it to end with %q", text, want)
	}
}

func TestOnlyANewClusterGetsDailyBackups(t *testing.T) {
	declined := world("", "a")
	declined.known.NodeSettings = map[string]string{dailyVariable: "false"}
	made := world("a", "a b")
	made.at("a").record.Settings = world("", "a").settings()
	for name, c := range map[string]struct {
		facts *facts
		want  string
	}{
		"a new cluster": {world("", "a"), "true"}, "its next run": {made, "true"},
		"an earlier cluster": {world("a", "a b"), ""}, "a restore of one that has declined": {declined, "false"},
	} {
		if got := c.facts.settings()[dailyVariable]; got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
