//go:build linux

package setup

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	// oneBotRelease is the commit of the last version that knows only one bot on a machine.
	oneBotRelease = "fdcbf547"
	// pm2Folder is where the user guest on the server a has the bot in discord.js.
	pm2Folder = "/home/guest/notes"
	// pm2Command ends the command line of that bot's first setup.
	pm2Command = " -- node index.js"
	// withEcosystem is how its owner starts it without botnode.
	withEcosystem = "pm2 start ecosystem.config.js --silent && pm2 save"
)

// place is what docs/machines.md says that a bot has on each host.
type place struct {
	name      string // of the unit, the user, and the folders below /etc and /var
	folder    string
	adminPort int
}

var (
	firstPlace  = place{"botnode", "/opt/bot", 7201}
	secondPlace = place{"botnode-2", "/opt/bot-2", 7202}
)

// hosted is a bot that has been set up, and has users.
type hosted struct {
	*stream
	place
}

// anotherSite returns the site of a second bot, with the same laptop and servers.
func (s *site) anotherSite() *site {
	other := &site{Lab: s.Lab, t: s.t, dir: s.t.TempDir()}
	other.startDiscord(7401, sim.Options{Token: newToken()})
	return other
}

// withPM2Bot fills the folder with a bot in discord.js that has an ecosystem file, and has counted to 2.
func (s *site) withPM2Bot() *site {
	needsDiscordJS(s.t)
	must(s.t, os.CopyFS(s.dir, os.DirFS("testdata/pm2bot")))
	s.write(".gitignore", ".env\ndata\n")
	s.write("package.json", `{"name": "notes"}`)
	s.write(".env", "DISCORD_TOKEN="+s.discord.Token()+"\nGREETING="+greeting+"\n")
	s.run(0, `mkdir data; echo '["a", "b"]' >data/calls.json`)
	s.counted = 2
	return s
}

// startUnderPM2 asserts that the bot counts on when guest has run a line in pm2Folder, with a pm2 that has no programs.
func (s *site) startUnderPM2(line string) {
	s.t.Helper()
	s.oldBotAnswers(func() { s.as("guest@a", "pm2 kill --silent && cd "+pm2Folder+" && "+line) })
}

func TestTwoBotsShareThreeMachines(t *testing.T) {
	needsPM2(t)
	jsSite := newSiteWith(t, sshlab.Options{Servers: 3, Systemd: true}, newToken()).withPM2Bot()
	pySite := jsSite.anotherSite().withPythonBot()
	must(t, os.CopyFS(jsSite.Servers[0].Path("/home/node_modules"), os.DirFS("testdata/simulated")))
	jsSite.run(0, "scp -qr $PWD guest@a:"+pm2Folder)
	jsSite.startUnderPM2(withEcosystem)

	line := jsSite.firstSetup("--from root@a:" + pm2Folder + " " + three + pm2Command)
	jsSite.follow(jsSite.run(1, line, "the bot still runs on root@a under pm2", "port 7101"), "a")
	jsSite.run(0, line)
	jsSite.counts()
	js := hosted{jsSite.startStream(), firstPlace}
	js.isUndisturbedBy("the other's setup", func() { pySite.run(0, pySite.firstSetup(three+python), "port 7102") })
	pySite.counts()
	py := hosted{pySite.startStream(), secondPlace}

	now, later := js.versions()
	js.useVersion(now, later)
	for _, pair := range [][2]hosted{{js, py}, {py, js}} {
		one, other := pair[0], pair[1]
		one.cannotRead(other)
		other.isUndisturbedBy("a deploy", one.deploy)
		other.isUndisturbedBy("a crash", one.crash)
		other.isUndisturbedBy("an upgrade", func() { one.upgrade(later) })
	}
	loseMachineOf(js, py)
	loseMachineOf(py, js)

	var guide string
	py.isUndisturbedBy("the other's removal", func() { guide = js.uninstall() })
	js.hasLeftNothing()
	js.as("guest@a", "rm -r "+pm2Folder)
	js.run(0, "scp -qr ~/*-uninstalled-*/bot guest@a:"+pm2Folder)
	js.startUnderPM2(regexp.MustCompile(`pm2 start .*`).FindString(guide))
	js.startUnderPM2(withEcosystem)

	// The second bot needs nothing that has gone with the first.
	py.run(0, "botnode setup --yes")
	py.deploy()
	loseMachineOf(py)
	py.end()
	py.run(0, "botnode setup --uninstall --yes")
	py.hasLeftNothing()
}

func TestAMachineOfAnOlderReleaseTakesASecondBot(t *testing.T) {
	longForm(t)
	released := testproc.Older(t, "../..", oneBotRelease)
	oldSite := newSiteWith(t, sshlab.Options{Servers: 1, Systemd: true}, newToken())
	// Up to 0.4, discord.py crashes in a guild with a sticker.
	oldSite.startDiscord(7402, sim.Options{Token: newToken(), Bare: true})
	oldSite.withPythonBot()
	newSite := oldSite.anotherSite().withPM2Bot()
	const often = "--node-env BOTNODE_BACKUP_EVERY=5s " // so that there are backups to keep from the other bot
	oldSite.run(0, released+strings.TrimPrefix(oldSite.firstSetup(often+"root@a"+python), "botnode"))
	oldSite.counts()
	old := hosted{oldSite.startStreamAsConfigured(), firstPlace} // that release always replays, and has no setting

	a := old.Servers[0]
	const installed = `find /etc/botnode /etc/systemd/system/botnode.service* /usr/local/bin/botnode /opt/bot \
		/var/lib/botnode/node.json -name data -prune -o -name '.botnode-files*' -o \
		-type f -printf '%p %i %u %m %T@ ' -exec sha256sum {} ';' | sort`
	before := old.on(a, installed)
	old.isUndisturbedBy("the other's setup", func() {
		newSite.run(0, newSite.firstSetup(often+"root@a"+pm2Command), "keeps its 1 other bot unchanged")
	})
	newSite.counts()
	added := hosted{newSite.startStream(), secondPlace}
	if after := old.on(a, installed); after != before {
		t.Errorf("the first bot's files were\n%s\nand are\n%s", before, after)
	}

	wait.For(t, "a backup of each bot", func() error {
		_, err := a.Shell(t.Context(), "ls /var/backups/botnode/*.backup /var/backups/botnode-2/*.backup")
		return err
	})
	old.cannotRead(added)
	added.cannotRead(old)
	added.isUndisturbedBy("a deploy by the older release", func() { old.run(0, released+" deploy --now") })
	now, _ := old.versions()
	added.isUndisturbedBy("an upgrade", func() { old.upgrade(now, "--node-env BOTNODE_WORKER_REPLAY=all") })
	old.end()
	added.end()
}

func (s *site) worker() (w api.Worker) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.run(0, "botnode worker status --json 2>/dev/null")), &w))
	return w
}

// processes describes the bot's nodes and its own process, so that a restart of any of them shows.
func (b hosted) processes() string {
	b.t.Helper()
	var all []string
	for _, m := range b.Servers {
		all = append(all, m.Name+": "+b.on(m, "systemctl show -p MainPID -p InvocationID "+b.name+"; "+
			"ps -o pid=,comm= -u "+b.name))
	}
	w := b.worker()
	return fmt.Sprintf("%s\non %s, %d restarts, %d crashes, %d logins at Discord",
		strings.Join(all, "\n"), w.Node, w.Version, w.Crashes, len(b.discord.Ledger().Identifies()))
}

// settled returns processes once the bot has only one process, as a replaced one may stay for some seconds.
func (b hosted) settled() string {
	b.t.Helper()
	wait.Until(b.t, "the bot has one process", func() bool {
		return !slices.ContainsFunc(b.worker().Copies, func(c api.WorkerCopy) bool {
			return c.State != "active" && c.State != "offered"
		})
	})
	return b.processes()
}

// isUndisturbedBy asserts that the bot keeps its processes, and answers on, while something is done to the other.
func (b hosted) isUndisturbedBy(what string, do func()) {
	b.t.Helper()
	before := b.settled()
	do()
	b.goesOn()
	if after := b.processes(); after != before {
		b.t.Errorf("%s has disturbed %s. It had\n%s\nand has\n%s", what, b.name, before, after)
	}
}

func (b hosted) deploy() {
	b.t.Helper()
	before := b.worker().Release.Number
	b.run(0, "date +%N >version.txt; botnode deploy")
	if after := b.worker().Release.Number; after == before {
		b.t.Errorf("%s still runs release %d", b.name, after)
	}
	b.goesOn()
}

func (b hosted) crash() {
	b.t.Helper()
	b.settled()
	m := b.active()
	before := b.worker().Crashes
	pid := b.on(m, "pgrep -u "+b.name+" -x 'node|python3'")
	b.between(func() { b.on(m, "kill -9 "+pid) })
	b.goesOn()
	if after := b.worker().Crashes; after != before+1 {
		b.t.Errorf("%s has %d crashes after the kill, and had %d", b.name, after, before)
	}
}

// upgrade brings the bot's nodes to the laptop's version, which none of them has yet.
func (b hosted) upgrade(version string, flags ...string) {
	b.t.Helper()
	for _, m := range b.Servers {
		if strings.Contains(b.on(m, "/proc/$(systemctl show -P MainPID "+b.name+")/exe version"), version) {
			b.t.Errorf("%s on %s has the version %s before its upgrade", b.name, m.Name, version)
		}
	}
	b.run(0, "botnode setup --yes --upgrade "+strings.Join(flags, " "))
	for _, m := range b.Servers {
		b.hasVersion(m, version)
	}
	b.goesOn()
}

// loseMachineOf powers off the machine that runs the first bot, and boots it when all bots have gone on without it.
func loseMachineOf(bots ...hosted) {
	t := bots[0].t
	t.Helper()
	lost := bots[0].active()
	powerOff := lost.PowerOff
	for _, b := range bots {
		if next := powerOff; b.active() == lost {
			powerOff = func() { b.between(next) }
		}
	}
	powerOff()
	for _, b := range bots {
		b.goesOn()
	}
	must(t, lost.Boot())
	for _, b := range bots {
		b.isWholeAgain()
	}
}

// isWholeAgain waits until the bot's status has no problem, which a node that is down would be.
func (b hosted) isWholeAgain() {
	b.t.Helper()
	b.run(0,
		"for i in $(seq 120); do botnode status --check >/dev/null && break; sleep 1; done; botnode status --check")
	b.hasNodes("a", "b", "c")
	b.goesOn()
}

// tryToRead is a program that prints each of its arguments that it can read: a file, a folder or a URL.
const tryToRead = `import os, sys, urllib.request
for name in sys.argv[1:]:
    try:
        if name.startswith("http:"):
            urllib.request.urlopen(name, timeout=30).close()
        elif os.path.isdir(name):
            os.listdir(name)
        else:
            open(name, "rb").read(1)
        print("READ", name)
    except OSError:
        pass`

// secretsOn lists what a bot has to keep to itself on a machine.
func (b hosted) secretsOn(m *sshlab.Machine) []string {
	b.t.Helper()
	return strings.Fields(b.on(m, fmt.Sprintf(`ls /etc/%[1]s/admin-token /etc/%[1]s/botnode.env /etc/%[1]s/setup.json
		ls -d /var/lib/%[1]s /var/backups/%[1]s %[2]s
		find /var/lib/%[1]s /var/backups/%[1]s %[2]s -type f 2>/dev/null || true # a file may vanish
		for pid in $(pgrep -u %[1]s); do
			echo /proc/$pid/environ /proc/$pid/cmdline /proc/$pid/cwd /proc/$pid/fd
		done
		for route in status env snapshot files/archive backups logs; do
			echo http://127.0.0.1:%[3]d/v1/$route
		done`, b.name, b.folder, b.adminPort)))
}

// cannotRead asserts that the bot's code can read none of the other's secrets, on the machine where it runs.
func (b hosted) cannotRead(other hosted) {
	b.t.Helper()
	// These two show that the program would tell.
	open := []string{".env", fmt.Sprintf("http://127.0.0.1:%d/livez", other.adminPort)}
	names := slices.Concat(open, other.secretsOn(b.active()))
	out := b.run(0, "botnode exec -- python3 -c '"+tryToRead+"' '"+strings.Join(names, "' '")+"'")
	var read []string
	for line := range strings.Lines(out) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "READ "); ok {
			read = append(read, name)
		}
	}
	if !slices.Equal(read, open) {
		b.t.Errorf("%s can read %q, want only %q", b.name, read, open)
	}
	b.t.Logf("%s has tried %q", b.name, names)
}

// uninstall removes the bot while its users write on, and returns the command's output.
func (b hosted) uninstall() string {
	b.t.Helper()
	b.goesOn()
	traces := b.tracesOn(b.active())
	for _, want := range []string{" node\n", " 0A ", " loaded ", "/etc/passwd:", "/etc/" + b.name, "/.env"} {
		if !strings.Contains(traces, want) {
			b.t.Errorf("the search for traces doesn't find %q of a bot that runs:\n%s", want, traces)
		}
	}
	out := b.run(0, "botnode setup --uninstall --yes", "pm2 start ")
	b.stop()
	answered := len(b.notesAnswered())
	b.awaitAnswers(answered)
	b.counted += answered
	return out
}

// tracesOn lists the processes, the ports, the unit, the user and the files that a host has of the bot.
func (b hosted) tracesOn(m *sshlab.Machine) string {
	b.t.Helper()
	// Not /home, where the bot runs under pm2, and not the folders that the lab has lent.
	const everywhere = "find /etc /opt /run /srv /tmp /usr/local /var /root /dev/shm /sys/fs/cgroup " +
		"-ignore_readdir_race -name node_modules -prune -o "
	return b.on(m, fmt.Sprintf(`ps -eo user:32=,comm= | grep -E '^(%[1]s|[0-9]+) ' || true
		grep -hE ':(%04[3]X|%04[4]X) [0-9A-F:]* 0A' /proc/net/tcp /proc/net/tcp6 || true
		systemctl list-units --all --plain --no-legend %[1]s.service
		grep '^%[1]s:' /etc/passwd /etc/group /etc/shadow || true
		`+everywhere+`'(' -name %[1]s -o -name '%[1]s.*' -o -name '*-%[1]s.service-*' -o -path %[2]s ')' \
			! -path '*/botnode-[0-9]/*' -print
		`+everywhere+`-newer /etc/ssh/host_key -nouser -print
		`+everywhere+`-type f -newer /etc/ssh/host_key ! -path '/sys/*' -exec grep -lF '%[5]s' {} + || true`,
		b.name, b.folder, b.adminPort, b.adminPort-100, b.discord.Token()))
}

// hasLeftNothing asserts that no host has a trace of the bot.
func (b hosted) hasLeftNothing() {
	b.t.Helper()
	for _, m := range b.Servers {
		if left := b.tracesOn(m); left != "" {
			b.t.Errorf("%s has this left of %s:\n%s", m.Name, b.name, left)
		}
	}
}
