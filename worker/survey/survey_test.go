//go:build unix

package survey

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

type group int

func (g group) Group() int { return int(g) }
func (group) Pause()       {}
func (group) Resume()      {}

func (group) Terminated() time.Time { return time.Time{} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write makes files from words of the form name or name=text.
func write(t *testing.T, dir, words string) {
	for word := range strings.FieldsSeq(words) {
		name, _, _ := strings.Cut(word, "=")
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(word), 0o644))
	}
}

func surveyOf(t *testing.T, words string) *Survey {
	home := resolve(t.TempDir())
	write(t, home, words+" own/node.json")
	return New(Options{
		Cluster: replicating(t, "data", "kept.json"), Settings: link.Settings{Bot: "b"},
		Home: home, DataDir: filepath.Join(home, "own"), Logger: zap.NewNop(),
	})
}

// replicating returns a cluster in which paths are replicated.
func replicating(t *testing.T, paths ...string) *memlog.Node {
	node := memlog.NewNode(t, "b")
	node.Must(t, &fsm.SetUpWorker{Bot: "b", WorkerSetup: fsm.WorkerSetup{Node: node.Self(), Paths: paths}})
	ref := fsm.ConsumerRef{Bot: "b", Consumer: fsm.WorkerConsumer}
	node.Must(t, &fsm.Offer{ConsumerRef: ref, Copy: fsm.Copy{ID: 1, Node: node.Self()}})
	return node
}

// start adds a copy that has run since before the files were written.
func start(t *testing.T, s *Survey, release uint64, g group) *run {
	r := s.Watch(&worker.Place{Release: release, Dir: s.o.Home})
	r.Started(g)
	r.(*run).started = time.Now().Add(-time.Minute)
	return r.(*run)
}

func expect(t *testing.T, s *Survey, now situation, want string, written ...string) {
	t.Helper()
	if got := s.look(now, written).StateFiles; !slices.Equal(got, strings.Fields(want)) {
		t.Errorf("the state files are %q, want %q", got, want)
	}
}

func TestStateFilesAtHome(t *testing.T) {
	for written, want := range map[string]string{
		"xp.json a/b.yaml data.db data.db-wal data.db-shm":          "a/b.yaml data.db xp.json",
		"bot.log bot.log.1 logs/a.json nohup.out cache/a .git/HEAD": "",
		"data/a.db kept.json kept.json.123 xp.json.tmp":             "",
		"node_modules/a/a.db env/pyvenv.cfg env/a.json":             "",
		"joe/node.lock joe/wal/1 botnode-aside/a.db .botnode-files": "",
		"dist/a.js dist/a.json dist/bot.db":                         "dist/bot.db",
		"bot.js words.json words.db":                                "",
		"config.json .env package-lock.json":                        "",
	} {
		s := surveyOf(t, written)
		expect(t, s, situation{}, "")
		start(t, s, 0, 0)
		expect(t, s, situation{}, want)
	}
}

func TestATokenIsNoStateFile(t *testing.T) {
	s := surveyOf(t, "xp.json")
	start(t, s, 0, 0)
	must(t, os.WriteFile(filepath.Join(s.o.Home, "ops-token"), []byte("bnadmin.ops."+strings.Repeat("x", 40)), 0o600))
	expect(t, s, situation{}, "xp.json")
}

func TestWhatTheAddonSaysIsRemembered(t *testing.T) {
	s := surveyOf(t, "config.json edited.json")
	start(t, s, 0, 0)
	expect(t, s, situation{stateFile: s.o.Home + "/config.json"}, "config.json edited.json")
	s = New(s.o)
	if got := s.SeenWriting(); !slices.Equal(got, []string{"config.json"}) {
		t.Errorf("after a restart the bot was seen writing %q", got)
	}
	expect(t, s, situation{}, "config.json")
	s.o.Cluster = replicating(t, "config.json")
	expect(t, s, situation{}, "")
}

func TestStateFilesOfReleases(t *testing.T) {
	s := surveyOf(t, "bot.js")
	core, logs := observer.New(zap.InfoLevel)
	s.o.Logger = zap.New(core)
	written := strings.Fields("bot.log config.json data/a.db kept.json seed.db seed.db-shm seed.db-wal welcome.png")
	expect(t, s, situation{release: 1}, "config.json seed.db welcome.png", written...)
	expect(t, s, situation{}, "config.json seed.db welcome.png", written...)
	if logs.FilterField(zap.String("path", filepath.Join(s.o.Home, "seed.db"))).Len() != 1 {
		t.Errorf("want the path once: %v", logs.All())
	}
	if code := s.look(situation{release: 1}, nil).Code; code != "" {
		t.Error(code)
	}
}

func TestADeployedBotsOwnDotEnvCounts(t *testing.T) {
	s := surveyOf(t, "bot.js .env")
	expect(t, s, situation{}, "")
	expect(t, s, situation{release: 1}, ".env")
	s.o.Cluster = replicating(t, ".env")
	expect(t, s, situation{release: 1}, "")
}

func TestManyFilesHideNoOther(t *testing.T) {
	s := surveyOf(t, "bot.js")
	written := []string{"src/xp.json", "welcome.png"}
	for i := range 3000 {
		written = append(written, fmt.Sprintf("guilds/%d/a.json", i), fmt.Sprintf("avatars/%d.png", i))
	}
	expect(t, s, situation{release: 1}, "avatars guilds src welcome.png", written...) // it has none of the folders
	got := s.look(situation{}, written).StateFiles
	if len(got) > fsm.MaxStateFiles {
		t.Errorf("%d names", len(got))
	}
	for _, name := range written {
		if !fileset.Covers(got, name) {
			t.Fatalf("%q hides %s", got, name)
		}
	}
	if !slices.Contains(got, "src/xp.json") {
		t.Errorf("%q names a folder for a single file", got)
	}
}

func TestOnlyOpenFilesCountInAUsersHome(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it needs /proc")
	}
	s := surveyOf(t, "store read.db other.db")
	t.Setenv("HOME", s.o.Home)
	cmd := exec.Command("sh", "-c", "exec 3<>store 4<read.db; echo; exec sleep 300")
	cmd.Dir, cmd.SysProcAttr = s.o.Home, &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()
	_, err = out.Read(make([]byte, 1))
	must(t, err)
	start(t, s, 0, group(cmd.Process.Pid))
	expect(t, s, situation{}, "store")
}

func TestCode(t *testing.T) {
	code := func(words string) string { return surveyOf(t, words).look(situation{}, nil).Code }
	const base = "package.json src/bot.ts "
	for more, same := range map[string]bool{
		"dist/bot.js xp.json .env node_modules/a/a.js data/cog.py own/addon.cjs package-lock.json": true,
		"src/bot.ts=2": false, "package.json=2": false, "src/logs/show.ts": false,
	} {
		if (code(base) == code(base+more)) != same {
			t.Errorf("%s: want the same hash: %v", more, same)
		}
	}
	if code("dist/bot.js") == code("dist/bot.js=2") || code("xp.json") != "" {
		t.Error("a folder without sources has the wrong hash")
	}
}

func TestOnlyChangesAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, node := surveyOf(t, "bot.js"), memlog.NewNode(t, "b")
		s.o.Cluster = node
		reports := func(want uint64) {
			t.Helper()
			before := node.View(func(*fsm.State) {})
			for range time.Minute / Interval {
				time.Sleep(Interval)
				if s.IsDue(false) {
					s.Look(nil)
				}
				s.Report(t.Context())
			}
			if got := node.View(func(*fsm.State) {}) - before; got != want {
				t.Errorf("%d reports, want %d", got, want)
			}
		}
		reports(0)
		node.Must(t, &fsm.SetUpWorker{Bot: "b", WorkerSetup: fsm.WorkerSetup{Node: node.Self()}})
		reports(1)
		write(t, s.o.Home, "bot.js=2")
		reports(1)
	})
}

func TestHasProgram(t *testing.T) {
	for _, tt := range []struct {
		files, command string
		want           bool
	}{
		{"", "node|bot.js", false}, {"package.json", "node|bot.js", false}, {"bot.js", "node|-r|x/y.js|bot.js", true},
		{".env", "npm|start", false}, {"package.json", "npm|start", true}, {"", "node|.", false},
		{"", "python|-m|bot", false}, {"bot/__main__.py", "python|-m|bot", true}, {"", "redbot|mine", true},
		{"", "sh|-c|tsc && node dist/a.js", false}, {"package.json", "sh|-c|tsc && node dist/a.js", true},
	} {
		if got := HasProgram(surveyOf(t, tt.files).o.Home, strings.Split(tt.command, "|")); got != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}
