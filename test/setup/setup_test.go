//go:build linux

package setup

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	three  = "root@a admin@b root@c"
	python = " -- python3 bot.py"
)

// TestOneMachine is the short form.
func TestOneMachine(t *testing.T) {
	s := newSite(t, 1).withPythonBot()
	out := s.run(0, s.firstSetup("admin@a"+python), "replicate data", "don't leave its machines", "Keep a copy of")
	if strings.Contains(out, "left out .env") {
		t.Error("the deploy misses .env, although the cluster has that file")
	}
	s.counts()
}

// readmeSetup returns README's first `botnode setup`.
func readmeSetup(t *testing.T) string {
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	_, rest, found := strings.Cut(string(readme), "\nbotnode setup ")
	if !found {
		t.Fatal("README has no line with botnode setup")
	}
	line, _, _ := strings.Cut(rest, "\n")
	line, _, _ = strings.Cut(line, "#")
	return line
}

func TestTheGuidesBotGetsToThreeMachines(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withJavaScriptBot()
	must(t, os.Rename(filepath.Join(s.dir, "index.js"), filepath.Join(s.dir, "bot.js")))
	s.run(0, s.firstSetup(readmeSetup(t)), "replicate database.sqlite; send config.json as secrets")
	s.counts()
	s.run(0, "botnode status --check; botnode deploy --now")
	s.counts()

	lost := s.active()
	lost.PowerOff()
	s.run(0, "until botnode worker status --json | grep -m1 '\"node\"' | grep -v '\""+lost.Name+"\"'; do sleep 1; done")
	s.counts()
	must(t, lost.Boot())
	s.hasNodes("a", "b", "c")
}

func TestTheEntryFileIsRenamed(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	s.run(0, s.firstSetup("root@a"+python))
	s.counts()
	s.run(0, "mv bot.py main.py; sed -i s/bot.py/main.py/ botnode-project.yaml; botnode deploy --now",
		"command changes to `python3 main.py`")
	s.counts()
	out := s.run(0, "mv main.py app.py; botnode setup --yes -- python3 app.py", "command changes to `python3 app.py`")
	if strings.Contains(out, "restart the node") {
		t.Error("a node was restarted for the bot's command")
	}
	s.counts()
	s.run(0, "botnode rollback", "command goes back to `python3 main.py`", "saved a backup")
	s.run(0, "botnode backup list; botnode status", "after a rollback", "after a deploy", "setup", "this computer",
		"scheduled", "node a", "old, on a computer")
	s.run(0, "grep BOTNODE_BACKUP_DAILY ~/.config/botnode/*/secrets.json", "true")
	s.run(0, "botnode setup --yes; botnode releases", "the bot doesn't run `python3 app.py`", "release 2 serves")
	s.counts()
	s.run(4, "botnode setup --yes -- python3 typo.py", "can't open file 'typo.py'")
}

func TestGrowReplaceAndShrink(t *testing.T) {
	longForm(t)
	s := newSite(t, 4).withPythonBot()
	s.run(0, s.firstSetup("root@a"+python))
	s.counts()
	s.run(0, "botnode setup --yes "+three)
	s.hasNodes("a", "b", "c")
	s.counts()
	if out := s.run(0, "botnode setup"); strings.Contains(out, "[3/") {
		t.Error("a run with nothing to do has done more than a backup and a check")
	}

	must(t, s.active().Wipe())
	s.run(0, "botnode setup --yes", "drop the lost node a")
	s.hasNodes("a", "b", "c")
	s.counts()

	s.Servers[2].PowerOff()
	s.run(1, "botnode setup --yes", "--remove c")
	s.run(1, "botnode setup --yes root@a admin@b root@d", "--remove c")
	s.run(0, "botnode setup --yes root@a admin@b root@d --remove c")
	s.hasNodes("a", "b", "d")
	s.counts()

	s.run(0, "botnode setup --yes --remove a --remove b", "leave the cluster", "root@d the bot's home, in place of a")
	s.run(0, "botnode config get | tr -s ' '", "prefer:d", "failback false")
	s.hasNodes("d")
	s.counts()
	s.on(s.Servers[0], "! systemctl is-enabled --quiet botnode")
}

func TestMoveFromTheOnlyServerToANewOne(t *testing.T) {
	longForm(t)
	s := newSite(t, 2).withPythonBot()
	s.run(0, s.firstSetup("root@a"+python))
	s.counts()
	s.run(0, "botnode setup --yes admin@b --remove a", "leave the cluster")
	s.hasNodes("b")
	s.Servers[0].PowerOff()
	s.counts()
}

func TestAllMachinesAreWipedAndRestored(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot()
	s.run(0, s.firstSetup(three+python))
	s.counts()
	s.run(0, "botnode deploy --now; rm -r .env data")
	s.wipeAll()
	s.run(1, "botnode setup --yes", "already had a cluster", "--restore")
	s.run(0, "botnode setup --yes --restore", "It doesn't bring back")
	s.hasNodes("a", "b", "c")
	s.counts()
	s.run(0, "botnode setup --yes --restore", "nothing is restored")
	s.counts()
}

func TestRestoreOnAnotherComputer(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	s.run(0, s.firstSetup("root@a"+python))
	s.run(0, "cd ~; cp .config/botnode/*/backups/* saved; cp .config/botnode/*/backup.key key; rm -r .config")
	s.wipeAll()
	s.run(1, s.firstSetup("root@a --restore --backup ~/saved"), "--key-file")
	s.run(0, s.firstSetup("root@a --restore --backup ~/saved --key-file ~/key"))
	s.counts()
}

func TestAMajorityIsStoppedAndThenLost(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot()
	s.run(0, s.firstSetup(three+python))
	for _, m := range s.Servers[1:] {
		s.on(m, "systemctl stop botnode")
	}
	s.run(0, "botnode setup --yes", "start the node on root@c", "the bot runs on")
	s.counts()

	for _, m := range s.Servers[1:] {
		must(t, m.Wipe())
	}
	const recovery = "sudo -u botnode /usr/local/bin/botnode recover --data-dir /var/lib/botnode"
	s.run(1, "botnode setup --yes", recovery)
	s.on(s.Servers[0], "systemctl stop botnode; "+recovery+" --yes")
	s.run(0, "botnode setup --yes")
	s.hasNodes("a", "b", "c")
	s.counts()
}

func (s *site) wipeAll() {
	for _, m := range s.Servers {
		m.Kill()
	}
	for _, m := range s.Servers {
		must(s.t, m.Wipe())
	}
}

func TestRestoreFromS3OntoAnotherMachine(t *testing.T) {
	longForm(t)
	s := newSite(t, 2).withPythonBot()
	bucket := s.serveS3()
	s.env = []string{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=" + s3Secret, "AWS_REGION=here"}
	s.run(0, s.firstSetup("--backup-s3 "+s3URL+" --node-env BOTNODE_BACKUP_EVERY=2s root@a"+python), "copies its backups")
	s.env = nil
	s.counts()
	var now api.Status
	must(t, json.Unmarshal([]byte(s.run(0, "botnode status --json")), &now))
	wait.For(t, "a backup with the answer", func() error {
		return wait.That(bucket.newest(now.ClusterID) >= now.AppliedIndex, "none has the index %d", now.AppliedIndex)
	})
	s.run(1, "botnode setup --yes root@b --restore", "the cluster has the node a")
	s.Servers[0].PowerOff()
	s.run(0, "mkdir ~/clone; cp bot.py .env .gitignore ~/clone; cp ~/.config/botnode/*/backup.key ~; cd ~/clone; "+
		"XDG_CONFIG_HOME=~/other AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY="+s3Secret+" AWS_REGION=here "+
		s.firstSetup("--dry-run --restore --key-file ~/backup.key --backup-s3 "+s3URL+" root@b"+python), "from "+s3URL)
	s.run(0, "botnode setup --yes root@b --restore", "from "+s3URL, " in "+s3URL+": the newest has", "Make sure that it stays off")
	s.run(0, "botnode config get | tr -s ' '", "prefer:b", "failback false")
	s.counts()
}

func TestMoveFromTheOldServer(t *testing.T) {
	longForm(t)
	s := newSite(t, 2).withPythonBot()
	old := s.Servers[1]
	must(t, os.CopyFS(old.Path("/home/guest/my bot"), os.DirFS(s.dir)))
	s.on(old, "cd '/home/guest/my bot'; "+fillDatabase("data/bot.db", 1000)+"; chown -R guest: .")
	s.counted = 1000
	before := s.on(old, "cd /home/guest; tar -c --sort=name . | sha256sum")
	bot, err := testproc.Start(old.Command(testproc.Options{
		Path: "setpriv", Args: []string{"--reuid=guest", "python3", "-c", "import signal; print(1, flush=True); signal.pause()"},
		Dir: "/home/guest/my bot", Env: []string{"pm_id=0"}, Log: filepath.Join(t.TempDir(), "log"),
	}))
	must(t, err)
	t.Cleanup(bot.Close)
	wait.For(t, "the old bot", func() error { return wait.That(bot.Logged("1"), "%s", bot.Log()) })

	s.run(1, s.firstSetup("root@b"+python), "the bot still runs on root@b", "--from 'root@b:/home/guest/my bot'")
	s.write(".env", "GREETING=only-for-tests\n")
	line := s.firstSetup("--from 'admin@b:/home/guest/my bot' root@a" + python)
	s.run(1, line, "the bot still runs on admin@b", "pm2 stop")
	old.Kill()
	must(t, old.Boot())
	line = s.firstSetup("--from 'guest@b:my bot' root@a" + python)
	s.run(0, line)
	s.counts()
	if after := s.on(old, "cd /home/guest; tar -c --sort=name . | sha256sum"); after != before {
		t.Error("the old server's folder has changed")
	}
	s.run(0, line)
	s.counts()
}

func TestProblemsAreFoundBeforeAnyChange(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot()
	s.run(2, strings.Replace(s.firstSetup("root@a"+python), " --yes", "", 1)+" </dev/null", "the plan:", "--yes")
	s.run(0, s.firstSetup("--dry-run "+three+python), "join root@c", "nothing was changed")
	s.run(1, s.firstSetup("guest@a"+python), "can't become root", "NOPASSWD")
	s.run(1, s.firstSetup("root@a -- uv run bot.py"), "root@a lacks uv", "pipx install uv")
	closed := s.Laptop.Addr.String() + ":7399"
	s.run(1, "botnode setup --yes --node-env BOTNODE_DISCORD_API=http://"+closed+"/api/v10 root@a"+python,
		"root@a can't reach Discord by way of "+closed+": Connection refused", "1 problem")
	s.write("pyproject.toml", "[project]\nrequires-python = '>=4'\n")
	s.run(1, s.firstSetup("root@a"+python), "pyproject.toml asks for >=4")
	s.run(0, "rm pyproject.toml")
	mend := s.Net.Break(netlab.Fault{From: []int{1}, To: []int{3}, Link: netlab.Link{Cut: true}})
	s.run(1, s.firstSetup(three+python), "root@c can't be reached at", "ufw allow from")
	mend()
	for _, m := range s.Servers {
		s.on(m, "! ls /etc/botnode && ! ls /usr/local/bin/botnode && ! grep ':1BBD .* 0A ' /proc/net/tcp")
	}
	s.run(0, "! ls botnode-project.yaml ~/.config/botnode/*")
}

// Something takes the look's connection, as a firewall may that then drops it.
func TestAWaitSaysThatDiscordIsNotReached(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	ln, err := s.Laptop.Listen("tcp", s.Laptop.Addr.String()+":7399")
	must(t, err)
	firewall := &httptest.Server{Listener: ln, Config: &http.Server{
		Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }),
	}}
	firewall.Start()
	t.Cleanup(firewall.Close)
	command := s.begin("botnode setup --yes --node-env BOTNODE_DISCORD_API=" + firewall.URL + "/api/v10 root@a" + python)
	cause := regexp.MustCompile(`waiting: .*the status says: .*Discord`)
	wait.Within(t, "a wait names its cause", 3*time.Minute, func() error {
		return wait.That(cause.MatchString(command.Log()), "the output is:\n%s", command.Log())
	})
	t.Log(command.Log())
}

func TestNoSecondCluster(t *testing.T) {
	longForm(t)
	s := newSite(t, 2).withPythonBot()
	// script gives the command a terminal, at which it gets its answer.
	s.run(0, "echo y | script -qec '"+strings.Replace(s.firstSetup("root@a"+python), " --yes", "", 1)+"' /dev/null", "Go on?")
	s.run(1, "botnode setup --yes root@b", "the cluster has the node a")
	s.run(1, "mv botnode-project.yaml ..; botnode setup --yes root@b"+python, "the cluster has the node a")
	s.run(0, "DISCORD_TOKEN=another.bots.token "+s.firstSetup("--dry-run root@a"+python), "keeps its 1 other bot",
		"botnode-2")

	// A colleague has the project file, and no secrets.
	s.run(2, "mv ../botnode-project.yaml .; rm -r ~/.config; mv .env ..; botnode setup --yes", "name them: botnode setup root@a")
	s.run(1, "DISCORD_TOKEN=a.b.c "+s.firstSetup("root@b"), "already had a cluster, on root@a")
	s.run(1, "botnode setup --yes root@a", "nothing shows that it is this one")
	s.run(0, "mv ../.env .; botnode setup --yes root@a")
	s.counts()
}

func TestOwnBinaryAddressAndOddWords(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	// The address isn't one of the server's own, as behind a NAT.
	flags := "--binary ~/bin/botnode --addr a=" + s.Servers[0].Addr.Next().String()
	s.run(0, s.firstSetup(flags+" root@a"+python+` '$HOME %h "x" \n' ';' "it's"`))
	s.counts()
	got := s.on(s.Servers[0], `tr '\0' '|' </proc/$(pgrep -f '^[/a-z]*python3 bot.py')/cmdline`)
	if want := `bot.py|$HOME %h "x" \n|;|it's|`; !strings.HasSuffix(got, want) {
		t.Errorf("the bot runs as %s, want ...%s", got, want)
	}
}

// useVersion makes the laptop's botnode call itself another version, whose text is as long.
func (s *site) useVersion(from, to string) {
	path := filepath.Join(s.Home, "bin", "botnode")
	binary, err := os.ReadFile(path)
	must(s.t, err)
	must(s.t, os.Remove(path))
	must(s.t, os.WriteFile(path, bytes.ReplaceAll(binary, []byte(from), []byte(to)), 0o700)) //nolint:gosec // a program
}

// versions returns this version of botnode, and a later one.
func (s *site) versions() (now, later string) {
	now = strings.Fields(s.run(0, "botnode version"))[1]
	now, _, _ = strings.Cut(now, "+")
	return now, "9" + now[1:]
}

func (s *site) hasVersion(m *sshlab.Machine, want string) {
	s.t.Helper()
	s.run(0, "botnode node show "+m.Name, want)
}

func TestUpgrade(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot()
	s.run(0, s.firstSetup(three+python))
	now, later := s.versions()
	s.useVersion(now, later)
	must(t, s.Servers[2].Wipe())
	s.run(0, "botnode setup --yes", "--upgrade brings", "take botnode "+now)
	s.hasVersion(s.Servers[2], now)
	s.counts()

	s.run(0, "botnode setup --yes --upgrade", "before the upgrade")
	for _, m := range s.Servers {
		s.hasVersion(m, later)
	}
	s.counts()
	s.run(0, "botnode doctor")
	s.useVersion(later, now)
	s.run(1, "botnode setup --yes --upgrade", "newer than this one")
}
