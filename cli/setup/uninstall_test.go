package setup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func TestUninstallPlan(t *testing.T) {
	const removal = "uninstall:a uninstall:b uninstall:c forget"
	off := each("a b c", func(f *facts, m *machine) {
		m.active = false
		m.enabled = false
		f.cluster = nil
	})
	exported := func(f *facts) { f.hasExport = true }
	noProject := func(f *facts) {
		f.known = project.Secrets{}
		f.fileHosts = nil
	}
	for _, tt := range []struct {
		name, wanted   string
		changes        []change
		steps, problem string
	}{
		{name: "all is saved first", wanted: "a b c", steps: "stop export off " + removal},
		{name: "only one host is named", wanted: "c", problem: "whole bot"},
		{name: "a running host in --remove", wanted: "a b", changes: []change{removing("c")}, problem: "whole bot"},
		{name: "a host is down", wanted: "a b c", changes: []change{gone("c")}, problem: "--remove c"},
		{name: "a host is given up", wanted: "a b", changes: []change{gone("c"), removing("c")},
			steps: "stop export off uninstall:a uninstall:b forget"},
		{name: "a host has only another bot", wanted: "a b c d", steps: "stop export off " + removal,
			changes: []change{on("d", func(m *machine) { m.readInstances("instance 1 - other\n") })}},
		{name: "no leader", wanted: "a b c", changes: []change{noLeader}, problem: "can't be saved"},
		{name: "killed before the export was noted", wanted: "a b c", changes: []change{off},
			problem: "can't be saved"},
		{name: "killed after the export was noted", wanted: "a b c", changes: []change{off, exported}, steps: removal},
		{name: "started again after the export", wanted: "a b c", changes: []change{exported},
			steps: "stop export off " + removal},
		{name: "started again, and broken", wanted: "a b c", changes: []change{exported, noLeader},
			problem: "can't be saved"},
		{name: "what is left after the project", wanted: "a b c", steps: "export off " + removal,
			changes: []change{noLeader, noProject,
				each("a b c", func(_ *facts, m *machine) { m.identity = identity{} })}},
		{name: "another laptop, and no leader", wanted: "a b c", changes: []change{noLeader, noProject},
			problem: "can't be saved"},
		{name: "two clusters", wanted: "a b c", problem: "different clusters",
			changes: []change{on("c", func(m *machine) { m.identity.Cluster = "two" })}},
		{name: "a copied folder, and --yes", wanted: "a b c", problem: "leave out --yes",
			changes: []change{func(f *facts) { f.hasOtherToken = true }}},
		{name: "another bot's token", wanted: "a b c", changes: []change{wiped("a b c"), noProject},
			problem: "none of these"},
		{name: "no token", wanted: "a b c", changes: []change{func(f *facts) { f.botID = "" }}, problem: "token"},
	} {
		f := world("a b c", tt.wanted)
		f.request.Uninstall = true
		for _, m := range f.members() {
			m.readInstances("instance 1 one bot\n")
		}
		for _, alter := range tt.changes {
			alter(f)
		}
		p := makePlan(f)
		if (tt.problem == "") != (len(p.problems) == 0) || !strings.Contains(fmt.Sprint(p.problems), tt.problem) {
			t.Errorf("%s: the problems are %s, want %q", tt.name, p.problems, tt.problem)
		}
		if got := describe(p); tt.problem == "" && got != tt.steps {
			t.Errorf("%s: the steps are\n%s, want\n%s", tt.name, got, tt.steps)
		}
	}
}

func setOfPairs(pairs string) fileset.Set {
	files := fileset.Changes{}
	for pair := range strings.FieldsSeq(pairs) {
		name, text, _ := strings.Cut(pair, "=")
		files[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
	}
	return fileset.Set{}.With(files)
}

func TestWhichVersionOfAFileIsExported(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the hosts' scripts need Linux")
	}
	home := t.TempDir()
	for f := range setOfPairs("bot.js=host warns.json=host bot.db=host bot.db-wal=host cache/x=host en.json=host " +
		`botnode-releases/id/written.json={"warns.json":{}} ` +
		"botnode-aside/1/bot.db=host botnode-releases/id/1-a/app/bot.js=host").All() {
		name := filepath.Join(home, f.Path)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, f.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	archive := filepath.Join(t.TempDir(), "a.tar.gz")
	text := "bot_dir=$1\nexec >$2\n" + script("archive")
	out, err := exec.CommandContext(t.Context(), "sh", "-c", text, "sh", home, archive).CombinedOutput()
	if err != nil {
		t.Fatal(err, string(out))
	}
	defer func() {
		if err := os.WriteFile(filepath.Join(home, "botnode-releases/id/1-a/moved.json"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", text, "sh", home, archive).CombinedOutput()
		if err != nil {
			t.Fatal(err, string(out))
		}
		r := &run{Options: Options{Out: io.Discard}, found: world("a", "a")}
		if err := r.writeBot(t.TempDir(), &backup{state: &fsm.State{}}, archive); !errors.Is(err, errs.ErrNotReady) {
			t.Errorf("with files that are still in a release: %v", err)
		}
	}()
	for _, tt := range []struct{ name, unreplicated, archive, want string }{
		{"replicated", "", archive, "map[bot.db:cluster bot.js:release cache/x:host en.json:release warns.json:host]"},
		{"too large", "why", archive,
			"map[bot.db:host bot.db-wal:host bot.js:release cache/x:host en.json:release warns.json:host]"},
		{"the host is gone", "why", "", "map[bot.db:cluster bot.js:release en.json:release warns.json:release]"},
	} {
		b := &backup{
			state: &fsm.State{},
			release: &fsm.Release{Set: setOfPairs("bot.js=release en.json=release warns.json=release " +
				project.FileName + "=release")},
			files: fsm.Files{Set: setOfPairs("bot.db=cluster"), Paths: []string{"bot.db"},
				Unreplicated: tt.unreplicated},
		}
		dir := t.TempDir()
		r := &run{Options: Options{Out: io.Discard}, found: world("a", "a")}
		if err := r.writeBot(dir, b, tt.archive); err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		folder := os.DirFS(filepath.Join(dir, exportBot))
		err := fs.WalkDir(folder, ".", func(name string, _ fs.DirEntry, err error) error {
			if text, err := fs.ReadFile(folder, name); err == nil && name != startScript {
				got[name] = string(text)
			}
			return err
		})
		if err != nil || fmt.Sprint(got) != tt.want {
			t.Errorf("%s: the folder has %v, %v, want %s", tt.name, got, err, tt.want)
		}
	}
}

func TestTheStartScriptGivesEachValueUnchanged(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs a shell")
	}
	want := map[string]string{"A": "it's $HOME `id` \\n\n\"b\"", "EMPTY": "", "TILDE": "~/x:~", "UTF": "é😀"}
	variables := maps.Clone(want)
	variables["no.name"] = "x\necho broken"
	file := filepath.Join(t.TempDir(), startScript)
	if err := os.WriteFile(file, []byte(startText([]string{"env", "-0", "WORD=a 'b'"}, variables)), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "sh", file).Output()
	if err != nil || strings.Contains(string(out), "broken") {
		t.Fatal(err, string(out))
	}
	want["WORD"] = "a 'b'"
	for name, value := range want {
		if !strings.Contains("\x00"+string(out), "\x00"+name+"="+value+"\x00") {
			t.Errorf("%s isn't %q", name, value)
		}
	}
}

func TestPM2GetsTheLimitAndTheScheduleBack(t *testing.T) {
	got := pm2Start("my bot",
		&fsm.Config{WorkerMaxMemory: 500 << 20, WorkerRestartAt: "CRON_TZ=Europe/Berlin 0 4 * * 1"})
	if want := "--name 'my bot' --max-memory-restart 500M --cron-restart '0 4 * * 1'"; !strings.HasSuffix(got, want) {
		t.Errorf("%s lacks %s", got, want)
	}
}
