//go:build linux

package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/sshlab"
)

// inWALMode has the bot's newest writes lie beside its database.
func (s *site) inWALMode() *site {
	s.run(0, `/usr/bin/python3 -c 'import sqlite3; sqlite3.connect("data/bot.db").execute("PRAGMA journal_mode=WAL")'`)
	return s
}

// loseDataDirs crashes servers, and takes the data directories of their nodes. The nodes stay off, so the bot's files
// remain in the folder of its release.
func (s *site) loseDataDirs(servers ...*sshlab.Machine) {
	for _, m := range servers {
		s.on(m, "systemctl disable botnode")
	}
	for _, m := range servers {
		m.Kill()
	}
	for _, m := range servers {
		must(s.t, m.Boot())
		s.on(m, "rm -r /var/lib/botnode")
	}
}

func TestOnlyTheDataDirectoryIsLost(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot().inWALMode()
	a := s.Servers[0]
	s.run(0, s.firstSetup("root@a"+python))
	s.counts()
	s.counts()
	s.loseDataDirs(a)
	s.run(1, "botnode setup --yes", "files in root@a:/opt/bot: ", "files in this folder: ", "add --restore")
	s.run(0, "botnode setup --yes --restore", "1 backup in "+s.Home, " in root@a:/var/backups/botnode: ",
		"with the files of root@a:/opt/bot", "brings back release 1", "botnode forget")
	inBackup := s.counted
	s.counts()

	s.on(a, "systemctl stop botnode; rm -r /var/lib/botnode; rm -rf /opt/bot/botnode-aside /var/backups/botnode/*")
	s.run(0, "botnode setup --yes --restore --restore-files backup", "are moved to /opt/bot/botnode-aside")
	s.counted = inBackup
	s.counts()
	const last = `python3 -c 'import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute(
		"SELECT max(rowid) FROM calls").fetchone())' /opt/bot/botnode-aside/*/data/bot.db`
	if got := s.on(a, last); got != "44" {
		t.Errorf("the database that was moved aside has counted to %s, want 44", got)
	}
}

func TestOneOfThreeHostsHasTheNewestFiles(t *testing.T) {
	longForm(t)
	s := newSite(t, 3).withPythonBot().inWALMode()
	s.run(0, s.firstSetup(three+python))
	s.counts()
	first := s.active()
	s.on(first, "systemctl restart botnode")
	s.counts()
	last := s.active()
	if last == first {
		t.Fatal("the bot hasn't moved")
	}
	s.counts()
	s.loseDataDirs(s.Servers...)
	s.run(0, "botnode setup --restore --dry-run", first.Name+":/opt/bot: ", "@"+last.Name+":/opt/bot. The backup keeps")
	s.killAtEachStep("botnode setup --yes --restore")
	s.hasNodes("a", "b", "c")
	s.counts()
}

func TestRestoreFromAFormerHost(t *testing.T) {
	longForm(t)
	s := newSite(t, 2).withPythonBot().inWALMode()
	s.run(0, s.firstSetup("root@a"+python))
	s.run(0, "echo '# two' >>bot.py; botnode deploy --now; cp $(ls -t ~/.config/botnode/*/backups/* | head -n 1) ~/two")
	s.run(0, "botnode rollback; botnode setup --yes")
	s.counts()
	s.loseDataDirs(s.Servers[0])
	s.run(0, "botnode setup root@b --remove a --restore --dry-run --backup ~/two",
		"brings back release 2", "release 2 was rolled back since, as the backup of")

	s.on(s.Servers[0], "ln -s /etc/botnode/setup.json /opt/bot/data/link")
	s.run(1, "botnode setup root@b --remove a --restore --dry-run", "a link among them leads out")
	s.on(s.Servers[0], "rm /opt/bot/data/link")

	// Only the host has backups, and the newest of them is damaged.
	s.run(0, "mv ~/.config/botnode/*/backups ~/backups")
	must(t, os.CopyFS(s.Servers[0].Path("/root/backups"), os.DirFS(filepath.Join(s.Home, "backups"))))
	damaged := s.on(s.Servers[0], `cd /root/backups; newest=$(ls | sort -t - -k 3 -n | tail -n 1); `+
		`truncate -s -9 $newest; cp * /var/backups/botnode; echo $newest`)
	s.run(0, "botnode setup --yes root@b --remove a --restore", damaged+" in root@a:/var/backups/botnode can't be used",
		"from root@a:/var/backups/botnode, with the files of root@a:/opt/bot")
	s.counts()
}

func TestAFirstSetupKeepsTheDataOfALostCluster(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot().inWALMode()
	s.run(0, s.firstSetup("root@a"+python))
	s.counts()
	s.loseDataDirs(s.Servers...)
	s.run(0, "rm -r botnode-project.yaml ~/.config")
	const cure = "--from root@a:/opt/bot --files .env --files data"
	s.run(1, s.firstSetup("root@a"+python), "files in root@a:/opt/bot: ", "files in this folder: ", cure)
	s.run(1, s.firstSetup("--restore root@a"+python), "there is no key for it", cure)
	s.run(0, s.firstSetup(cure+" root@a"+python))
	s.counts()
}

// discord.js logs in at its node without a request that reaches Discord, and discord.py crashes at its first request.
func TestRestoreWithATokenThatDiscordRefuses(t *testing.T) {
	longForm(t)
	t.Parallel()
	t.Run("js", func(t *testing.T) { newSite(t, 1).withJavaScriptBot().restoresWithAnOldToken(" -- node index.js") })
	t.Run("py", func(t *testing.T) { newSite(t, 1).withPythonBot().restoresWithAnOldToken(python) })
}

func (s *site) restoresWithAnOldToken(command string) {
	s.run(0, s.firstSetup("root@a"+command))
	s.counts()
	s.run(0, "botnode setup --yes")
	s.wipeAll()
	reset := strings.Replace(s.discord.Token(), "Secret", "Second", 1)
	s.discord.ReplaceToken(reset)
	for _, line := range []string{"botnode setup --yes --restore", "botnode setup --yes"} {
		if out := s.run(1, line, "discord refuses bot", "botnode bot-token set"); strings.Contains(out, "the bot runs on") {
			s.t.Error("the bot is said to run")
		}
	}
	s.env = []string{"DISCORD_TOKEN=" + reset}
	s.run(0, "botnode setup --yes", "the bot runs on a")
	s.counts()
}

func TestRestoreWithAnIntentThatDiscordRefuses(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	s.run(0, s.firstSetup("root@a"+python))
	s.wipeAll()
	s.discord.DisallowIntents(int64(discord.IntentsPrivileged))
	s.run(1, "botnode setup --yes --restore", "developer portal")
}

func TestTheBotCrashesAfterARestore(t *testing.T) {
	longForm(t)
	s := newSite(t, 1).withPythonBot()
	s.run(0, `sed -i 's|^client.run|@client.event\nasync def on_ready():\n    if os.path.exists("/etc/unfit"):\n`+
		`        client.loop.call_later(3, os._exit, 7)\n\n\n&|' bot.py`)
	s.run(0, s.firstSetup("root@a"+python))
	s.wipeAll()
	s.on(s.Servers[0], "touch /etc/unfit")
	s.run(1, "botnode setup --yes --restore", "crashed", "botnode logs")
	s.run(1, "botnode setup --yes", "crashed", "botnode logs")
}
