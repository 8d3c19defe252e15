//go:build linux

package setup

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	fromOldFolder = "--from 'root@a:" + oldFolder + "' "
	inOldFolder   = "cd '" + oldFolder + "'; "
)

// withGrownBot gives the laptop only a bot's code. On the server a, pm2 runs that bot with its data.
func (s *site) withGrownBot(mebibytes, users int) *site {
	testproc.DiscordPy(s.t)
	a := s.Servers[0]
	must(s.t, os.CopyFS(s.dir, os.DirFS("testdata/grown")))
	s.write("config.json", `{"token": "", "greeting": "hello"}`)
	must(s.t, os.CopyFS(a.Path(oldFolder), os.DirFS(s.dir)))
	must(s.t, os.CopyFS(a.Path("/srv/simulated"), os.DirFS("testdata/simulated")))
	s.on(a, inOldFolder+fmt.Sprintf(`echo '{"token": %q, "greeting": %q}' >config.json; mkdir data users uploads logs
		echo picture >uploads/a.png; echo old | tee logs/1.txt >logs/2.txt
		python3 tool.py fill %d %d; chown -R guest: .`,
		s.discord.Token(), greeting, mebibytes, users))
	s.oldBotAnswers(func() { s.as("guest@a", inOldFolder+startOldBot+" && pm2 save") })
	s.on(a, "rm -r /srv/simulated") // PYTHONPATH comes along, and would lead the bot past its node
	return s
}

var dataLine = regexp.MustCompile(`data: \d+ \w+ \d+ ok`)

// data describes all the data that the bot sees.
func (s *site) data() string {
	s.t.Helper()
	line := dataLine.FindString(s.run(0, "botnode exec -- python3 tool.py describe"))
	if line == "" {
		s.t.Fatal("the database is damaged")
	}
	return line
}

func (s *site) hasData(want string) {
	s.t.Helper()
	if got := s.data(); got != want {
		s.t.Fatalf("got %s, want %s", got, want)
	}
}

func (s *site) hasTheOldData() {
	s.t.Helper()
	s.hasData(s.on(s.Servers[0], inOldFolder+"python3 tool.py describe"))
}

// onlyCopiesAndStarts judges what setup has printed since the old bot's stop, and logs how long the bot was offline.
func (s *site) onlyCopiesAndStarts(out string, stopped time.Time) {
	s.t.Helper()
	if strings.Contains(out, "deploy this") || strings.Contains(out, "join ") {
		s.t.Error("more than the copy and the start has followed the stop")
	}
	sessions := s.discord.Ledger().Sessions()
	s.t.Logf("after the old bot's stop, Discord had a new session in %v, and setup ended in %v",
		sessions[len(sessions)-1].Loaded.Sub(stopped), time.Since(stopped))
}

func TestTheOldBotRunsUntilAllIsInstalled(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 3).withGrownBot(1, 30)
	line := strings.Replace(s.firstSetup(fromOldFolder+"--build 'test -f config.json' "+three), " --yes", "", 1)
	const user = "(echo y; until [ -e ~/stopped ]; do sleep 0.1; done; echo y)"
	setup := s.begin(user + ` | script -qefc "` + line + `" /dev/null`)
	const request = "Now stop the old bot"
	wait.Within(t, "the end of the installs", runTimeout, func() error {
		return wait.That(setup.Logged(request) || setup.Logged("hint:"), "%s", setup.Log())
	})
	if !setup.Logged(request) {
		t.Fatal(setup.Log())
	}
	s.answers()
	if sessions := len(s.discord.Ledger().Sessions()); sessions != 1 {
		t.Fatalf("Discord has had %d sessions while the old bot ran", sessions)
	}
	s.as("guest@a", inOldFolder+"echo written late >late.json")
	s.follow(strings.ReplaceAll(setup.Log(), "\r", ""), "a")
	stopped := time.Now()
	s.run(0, "touch ~/stopped")
	out := s.ends(setup, 0, "users (30 files): ", "logs (3 files): 11 B", "another version of config.json")
	_, rest, _ := strings.Cut(out, request)
	s.onlyCopiesAndStarts(rest, stopped)
	s.hasTheOldData()
	s.counts()
	s.run(0, "echo '# edited' >>bot.py; botnode deploy --now") // this release needs the folder logs too

	s.run(1, "botnode setup --yes --files logs", fromOldFolder+"--files PATH")
	fetch := "botnode setup --yes " + fromOldFolder + "--files logs --files data"
	s.run(0, fetch, "replicate logs, and restart", "keeps what it has of data")
	s.run(0, "botnode exec -- sh -c 'cat late.json logs/2.txt; echo new >logs/2.txt'", "written late", "old")
	s.run(0, fetch+"; botnode files get logs/2.txt --out - | grep -x new")
	s.counts()
}

func TestKilledAtEachStepAfterTheOldBotsStop(t *testing.T) {
	needsPM2(t)
	s := newSite(t, 1).withGrownBot(1, 30)
	line := s.firstSetup(fromOldFolder + "root@a")
	s.run(1, line, "Now stop the old bot")
	s.run(0, "botnode resume --timeout 5s || true") // as the status suggests; the bot lacks its data
	s.follow(s.run(1, line, "Now stop the old bot"), "a")
	s.run(0, "echo '# edited' >>bot.py")
	s.killAtEachStep(line)
	s.run(0, "botnode exec -- grep edited bot.py")
	s.hasTheOldData()
	s.counts()
}

func TestAYearOfDataOnSmallServers(t *testing.T) {
	needsPM2(t)
	small := sshlab.Options{Servers: 3, Systemd: true, MemoryBytes: 1e9, DiskBytes: 3e9}
	s := newSiteWith(t, small, newToken()).withGrownBot(100, 20_000)
	for _, stage := range []struct {
		name string
		run  func(*site)
	}{
		{"the move", (*site).movesFromPM2}, {"a VACUUM", (*site).vacuums},
		{"a migration and a restore", (*site).migratesAndRestores}, {"a lost machine", (*site).losesItsMachine},
		{"a week of backups", (*site).savesAWeekOfBackups}, {"a VACUUM beside those", (*site).vacuums},
	} {
		hasPassed := t.Run(stage.name, func(inner *testing.T) {
			s.t = inner
			defer func() { s.t = t }()
			defer s.hasLackedNothing()
			stage.run(s)
			s.counts()
		})
		if !hasPassed {
			return
		}
	}
}

var failedSave = regexp.MustCompile(
	`(?i).*(no space left|disk is full|disk I/O error|no room for|files_unreplicated|backup failed).*`)

// hasLackedNothing asserts that no process was killed for memory, and that no save has failed.
func (s *site) hasLackedNothing() {
	for _, m := range s.Servers {
		if kills, err := m.MemoryKills(); kills != 0 || err != nil {
			s.t.Errorf("%s has killed %d processes for memory, %v", m.Name, kills, err)
		}
		if line := failedSave.FindString(m.Journal()); line != "" {
			s.t.Errorf("%s: %s", m.Name, line)
		}
		s.hasLeftRoom(m)
	}
}

// maxPeakMiB leaves the bot half of a server with 1 GB.
const maxPeakMiB = 500

// hasLeftRoom asserts that a node's memory has stayed under maxPeakMiB since the last call.
func (s *site) hasLeftRoom(m *sshlab.Machine) {
	usage, err := m.Shell(s.t.Context(), `cd /proc/$(systemctl show -P MainPID botnode) && grep VmHWM status &&
		echo 5 >clear_refs && df -h --output=avail /opt | tail -1`) // 5 resets the peak: proc_pid_clear_refs(5)
	var peakKiB int
	var free string
	if err == nil {
		_, err = fmt.Sscanf(strings.Join(strings.Fields(usage), " "), "VmHWM: %d kB %s", &peakKiB, &free)
	}
	s.t.Logf("%s: the node's peak is %d MiB, and the disk has %s left", m.Name, peakKiB>>10, free)
	if err != nil || peakKiB >= maxPeakMiB<<10 {
		s.t.Errorf("%s: the node has taken %d MiB, %v; want less than %d", m.Name, peakKiB>>10, err, maxPeakMiB)
	}
}

func (s *site) movesFromPM2() {
	line := s.firstSetup(fromOldFolder + three)
	out := s.run(1, line, "Now stop the old bot")
	s.answers()
	s.follow(out, "a")
	stopped := time.Now()
	s.onlyCopiesAndStarts(s.run(0, line), stopped)
	s.hasTheOldData()
}

func (s *site) vacuums() {
	said, err := s.discord.Say(sim.Say{Guild: s.discord.GuildIDs()[0], Content: "!vacuum"})
	must(s.t, err)
	ctx, cancel := context.WithTimeout(s.t.Context(), runTimeout)
	defer cancel()
	_, err = said.Answer(ctx)
	must(s.t, err)
}

var savedName = regexp.MustCompile(`saved-\d+`)

func (s *site) migratesAndRestores() {
	before := s.data()
	s.run(0, "botnode deploy --now --migrate 'python3 tool.py migrate'")
	if s.data() == before {
		s.t.Fatal("the migration has changed nothing")
	}
	s.run(0, "botnode files restore --yes "+savedName.FindString(s.run(0, "botnode backup list")))
	s.hasData(before)
}

func (s *site) losesItsMachine() {
	before := s.data()
	lost := s.active()
	lost.PowerOff()
	s.run(0, "until botnode worker status --json | grep -m1 '\"node\"' | grep -v '\""+lost.Name+"\"'; do sleep 1; done")
	s.run(0, "botnode wait --for worker --timeout 3m")
	s.hasData(before)
	s.counts()
	must(s.t, lost.Wipe())
	s.run(0, "botnode setup --yes", "drop the lost node")
	s.hasNodes("a", "b", "c")
}

// savesAWeekOfBackups makes an hour of two seconds, while users keep the bot saving.
func (s *site) savesAWeekOfBackups() {
	s.run(0, "botnode setup --yes --node-env BOTNODE_BACKUP_EVERY=2s")
	users := s.startStream()
	ctx, cancel := context.WithTimeout(s.t.Context(), 4*runTimeout)
	defer cancel()
	saved := 0
	err := pause.Poll(ctx, 10*time.Second, func() bool {
		var journals strings.Builder
		for _, m := range s.Servers {
			journals.WriteString(m.Journal())
		}
		saved = strings.Count(journals.String(), "backup saved")
		return saved >= 7*24 || failedSave.MatchString(journals.String())
	})
	s.t.Logf("%d backups were saved", saved)
	must(s.t, err)
	users.end()
	s.run(0, "botnode setup --yes --node-env BOTNODE_BACKUP_EVERY=; botnode backup list; botnode status")
}
