//go:build linux

package setup

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const oldFolder = "/home/guest/my bot"

// pm2Modules returns the folder with pm2, or "" if it isn't installed.
func pm2Modules() string {
	dir, _ := filepath.Abs("pm2/node_modules") // Stat fails too
	if _, err := os.Stat(filepath.Join(dir, "pm2")); err != nil {
		return ""
	}
	return dir
}

func needsPM2(t *testing.T) {
	longForm(t)
	if pm2Modules() == "" {
		t.Skip("there is no pm2; `npm ci --prefix test/setup/pm2 --ignore-scripts` installs it")
	}
}

// withOldServer gives the laptop's database 3 rows, and the user guest on a server the same bot with more.
func (s *site) withOldServer(m *sshlab.Machine, rows int) *site {
	fill := func(rows int) string {
		return fmt.Sprintf(`rm data/bot.db; /usr/bin/python3 -c 'import sqlite3; db = sqlite3.connect("data/bot.db"); `+
			`db.executescript("PRAGMA journal_mode=wal; CREATE TABLE calls (event UNIQUE)"); `+
			`db.executemany("INSERT INTO calls VALUES (?)", [(i,) for i in range(%d)]); db.commit(); db.close()'`, rows)
	}
	s.run(0, fill(3)+"; touch -d '3 days ago' data/bot.db")
	must(s.t, os.CopyFS(m.Path(oldFolder), os.DirFS(s.dir)))
	must(s.t, os.CopyFS(m.Path("/srv/simulated"), os.DirFS("testdata/simulated")))
	s.on(m, "cd '"+oldFolder+"'; "+fill(rows)+"; chown -R guest: .")
	s.counted = rows
	return s
}

// startOldBot is for a shell in the old bot's folder. pm2 keeps the variables, of which one is a secret.
const startOldBot = "PYTHONPATH=/srv/simulated OTHER_SECRET=" + s3Secret +
	" pm2 start bot.py --name 'old bot' --interpreter /usr/bin/python3 --silent"

// as runs a command in a login, such as guest@a.
func (s *site) as(login, command string, texts ...string) string {
	s.t.Helper()
	return s.run(0, "ssh -n "+login+" '"+strings.ReplaceAll(command, "'", `'\''`)+"'", texts...)
}

var loginCure = regexp.MustCompile(`cure: log in there as (\w+), and run: (.*)`)

// follow does on a host what the cure in the output of a run says.
func (s *site) follow(out, host string) {
	s.t.Helper()
	cure := loginCure.FindStringSubmatch(out)
	if cure == nil {
		s.t.Fatal("the output has no cure with a login")
	}
	s.as(cure[1]+"@"+host, cure[2])
}

// oldBots returns how many processes on a server have the old bot's folder as their working folder, and run Python.
func (s *site) oldBots(m *sshlab.Machine) string {
	return s.on(m, `for p in $(pgrep python); do readlink /proc/$p/cwd || true; done | grep -c '^/home/' || true`)
}

// oldBotAnswers waits for a new session at Discord, which start brings about, and has the bot count.
func (s *site) oldBotAnswers(start func()) {
	s.t.Helper()
	before := len(s.discord.Ledger().Sessions())
	start()
	must(s.t, wait.Try(3*wait.Patience, func() error {
		sessions := s.discord.Ledger().Sessions()
		// Discord sends a session no message of a guild before that guild.
		hasGuilds := len(sessions) > before && !sessions[len(sessions)-1].Loaded.IsZero()
		return wait.That(hasGuilds, "the old bot doesn't connect")
	}))
	s.answers()
}

// reboot returns when pm2's unit, if there is one, has done its work.
func (s *site) reboot(m *sshlab.Machine) {
	s.t.Helper()
	m.Kill()
	must(s.t, m.Boot())
	s.on(m, "while systemctl is-active --quiet pm2-guest; do sleep 0.1; done")
}

func TestMoveFromPM2(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 1).withPythonBot()
	a := s.Servers[0]
	s.withOldServer(a, 498)
	s.as("root@a", "pm2 startup systemd -u guest --hp /home/guest --silent")
	s.as("guest@a", "mkdir other; cd other; echo DISCORD_TOKEN=N23456789012345678901234.a.b >.env; "+
		"echo 'setInterval(() => {}, 1000)' >other.js; pm2 start other.js --silent")
	s.oldBotAnswers(func() { s.as("guest@a", "cd 'my bot' && "+startOldBot+" && pm2 save") })
	line := s.firstSetup("root@a" + python)
	s.run(1, line, "the bot still runs on root@a under pm2", "as guest, and run: pm2 stop 'old bot' && pm2 save")

	s.as("guest@a", "pm2 stop 'old bot' --silent")
	refusal := s.run(1, s.firstSetup("--from 'root@a:"+oldFolder+"' root@a"+python), "again at a reboot", "1 problem")
	s.oldBotAnswers(func() { s.reboot(a) }) // so the refusal is right
	s.follow(refusal, "a")
	s.reboot(a)
	if s.oldBots(a) != "0" {
		t.Fatal("pm2 has started the bot after the cure")
	}

	ways := "add --from 'root@a:" + oldFolder + "', or --from . for this folder"
	s.run(1, line, "1. this folder\n       data: 12 KiB, changed 3d00h ago", "2. root@a:"+oldFolder+"\n       data: ", ways)
	asking := strings.Replace(line, " --yes", "", 1)
	s.run(1, asking+" </dev/null", ways)
	// The second save takes the bot out of dump.pm2.bak too.
	s.as("guest@a", "pm2 delete 'old bot' --silent && pm2 save --force && pm2 save --force")
	s.run(1, line, ways)
	s.run(0, "printf '3\\n2\\ny\\n' | script -qec '"+asking+"' /dev/null",
		"Which copy goes live?", "from root@a:"+oldFolder+": replicate data")
	s.run(0, `botnode files get data/bot.db --out ~/got.db; /usr/bin/python3 -c 'import sqlite3, sys; `+
		`print("rows", *sqlite3.connect(sys.argv[1]).execute("SELECT count(*) FROM calls").fetchone())' ~/got.db`, "rows 500")
	s.counts()
	s.run(0, line)

	// A later run refuses too. With pm2 off, its cure has to keep the other bot in the saved list.
	s.as("guest@a", "cd 'my bot' && "+startOldBot+" && pm2 save && pm2 kill")
	s.follow(s.run(1, "botnode setup --yes", "again at a reboot"), "a")
	s.run(0, "botnode setup --yes")
	s.reboot(a)
	s.counts()
	s.on(a, "until pgrep -f '[/]other.js'; do sleep 0.1; done")
	if s.oldBots(a) != "0" {
		t.Error("pm2 has started the old bot beside the cluster's")
	}
}

// TestALateFrom has a bot whose token only pm2 knows, on a server outside of the cluster.
func TestALateFrom(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 2).withPythonBot()
	s.withOldServer(s.Servers[1], 499)
	const home = "export PM2_HOME=/home/guest/elsewhere; "
	s.as("root@b", "pm2 startup systemd -u guest --hp /home/guest --silent; "+
		"sed -i s,guest/.pm2,guest/elsewhere, /etc/systemd/system/pm2-guest.service")
	s.oldBotAnswers(func() {
		s.as("guest@b", home+"cd 'my bot'; export $(tr -d '\\r\"' <.env); rm .env; "+startOldBot)
	})
	s.as("guest@b", home+"pm2 stop 'old bot' --silent")
	s.run(1, s.firstSetup("root@b"+python), "2. root@b:"+oldFolder, "1 problem") // only the daemon knows the bot

	s.as("guest@b", home+"pm2 start 'old bot' --silent && pm2 save && pm2 stop 'old bot' --silent")
	late := s.firstSetup("--from 'admin@b:" + oldFolder + "' root@a" + python)
	s.follow(s.run(1, late, "again at a reboot of admin@b", "PM2_HOME=/home/guest/elsewhere"), "b")

	first := s.firstSetup("--from . root@a" + python)
	s.run(0, first)
	s.counted = 3
	s.counts()
	s.run(0, first)
	_, cure, _ := strings.Cut(s.run(1, late, "can't be carried out"), "then run: ")
	cure, _, _ = strings.Cut(cure, "\n")
	s.run(0, cure+" --yes")
	s.counted = 500
	s.counts()
}

func TestMoveFromSystemd(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	a := s.Servers[0]
	s.withOldServer(a, 499)
	unit := "[Service]\nUser=guest\nWorkingDirectory=" + oldFolder + "\nEnvironment=PYTHONPATH=/srv/simulated\n" +
		"ExecStart=/usr/bin/python3 bot.py\n"
	s.oldBotAnswers(func() {
		s.on(a, "printf '"+unit+"' >/etc/systemd/system/old.service; systemctl enable --now old")
	})
	s.on(a, "systemctl stop old")
	line := s.firstSetup("--from 'admin@a:" + oldFolder + "' admin@a" + python)
	s.follow(s.run(1, line, "systemd would start the bot again", "1 problem"), "a")

	const own = "~/.config/systemd/user"
	s.as("guest@a", "mkdir -p "+own+"/default.target.wants; cp /etc/systemd/system/old.service "+own+"; "+
		"ln -s ../old.service "+own+"/default.target.wants")
	s.run(1, line, "as guest, and run: systemctl --user disable --now old.service")
	s.as("guest@a", "rm "+own+"/default.target.wants/old.service") // the lab has no systemd for users

	s.killAtEachStep(line)
	s.reboot(a)
	s.counts()
	s.run(0, line)
	if s.oldBots(a) != "0" {
		t.Error("systemd has started the old bot")
	}
}

// The servers' binary calls itself otherwise than the laptop's, as one does that was built without git.
func TestNothingIsRefusedAfterTheOldBotsStop(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	a := s.Servers[0]
	s.withOldServer(a, 5)
	s.run(0, "cp ~/bin/botnode ~/other-build")
	s.useVersion(s.versions())
	unit := "[Service]\nUser=guest\nWorkingDirectory=" + oldFolder + "\nEnvironment=PYTHONPATH=/srv/simulated\n" +
		"ExecStart=/usr/bin/python3 bot.py\n"
	s.oldBotAnswers(func() {
		s.on(a, "printf '"+unit+"' >/etc/systemd/system/old.service; systemctl enable --now old")
	})
	s.on(a, "install -m 600 /dev/null /root/private; ln -s /root/private '"+oldFolder+"/data/link'")
	line := s.firstSetup("--binary ~/other-build --from 'root@a:" + oldFolder + "' root@a" + python)
	if out := s.run(1, line, "a link leads to /root/private"); strings.Contains(out, "Now stop") {
		t.Error("the link is refused only after the stop")
	}
	s.on(a, "rm '"+oldFolder+"/data/link'")
	s.follow(s.run(1, line, "Now stop the old bot"), "a")
	s.run(0, line)
	s.counts()
}

func TestAUsersFilesGetNoRightsOfRoot(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 1).withPythonBot()
	a := s.Servers[0]
	s.withOldServer(a, 5)
	// This process of root has pm2's title. The path of its program then leads to another file.
	s.on(a, `printf 'import signal; print(1, flush=True); signal.pause()' >/root/wait.py; cp /usr/bin/python3 /root/program`)
	daemon, err := testproc.Start(a.Command(testproc.Options{
		Path: "bash", Args: []string{"-c", "echo $$ >/home/guest/pid; PYTHONHOME=/usr exec -a PM2 /root/program /root/wait.py"},
		Log: filepath.Join(t.TempDir(), "log"),
	}))
	must(t, err)
	t.Cleanup(daemon.Close)
	wait.Until(t, "the process runs", func() bool { return daemon.Logged("1") })
	s.on(a, `rm /root/program; printf '#!/bin/sh\ntouch /root/ran' >/root/program; chmod +x /root/program`)
	s.as("guest@a", `mkdir .pm2; cat pid >.pm2/pm2.pid; ln -s /root/wait.py 'my bot/data/link'; `+
		`python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind(".pm2/rpc.sock")'`)
	s.on(a, "chmod 600 /root/wait.py")
	s.run(1, s.firstSetup("--from 'root@a:"+oldFolder+"' root@a"+python), "a link leads to /root/wait.py")
	s.on(a, "test ! -e /root/ran")

	s.as("root@a", "cd '"+oldFolder+"'; echo 'setInterval(() => {}, 1000)' >own.js; pm2 start own.js --silent")
	s.run(1, s.firstSetup("root@a"+python), "as root, and run: pm2 stop own && pm2 save") // root's daemon is still asked
}

func TestProgramsThatShareTheBotsFolder(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 1).withPythonBot()
	s.withOldServer(s.Servers[0], 5)
	s.as("guest@a", "cd 'my bot'; echo 'setInterval(() => {}, 1000)' | tee web.js >jobs.js; "+
		"pm2 start web.js --name 'my web' --silent && pm2 save; setsid node jobs.js >/dev/null 2>&1 &")
	const web, jobs = "--not-bot 'a:" + oldFolder + ":my web' ", "--not-bot 'a:" + oldFolder + ":jobs.js' "
	const rest = "--from 'root@a:" + oldFolder + "' root@a" + python
	s.run(1, s.firstSetup(rest), strings.TrimSpace(web), strings.TrimSpace(jobs))
	s.run(0, s.firstSetup(web+jobs+rest))
	s.counts()
	s.run(0, "botnode setup --yes")
	s.run(1, "botnode setup --yes --not-bot ''", "under pm2")
}

func TestAnotherChoiceLeavesNothingOfTheFirst(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	a := s.Servers[0]
	s.withOldServer(a, 7)
	s.run(0, "echo 1 >data/laptop.json; "+fillDatabase("laptop.db", 1))
	s.run(4, s.firstSetup("--from . --install false root@a"+python), "replicate data, laptop.db")
	s.run(0, s.firstSetup("--from 'root@a:"+oldFolder+"' --install true root@a"+python), "drop all files")
	s.counts()
	var list api.FileList
	must(t, json.Unmarshal([]byte(s.run(0, "botnode files list --json")), &list))
	if all := fmt.Sprint(list.Paths, list.Files, s.on(a, "ls /opt/bot /opt/bot/data/")); strings.Contains(all, "laptop") {
		t.Errorf("files of the first choice are left: %s", all)
	}
}
