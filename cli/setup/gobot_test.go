package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/botnode/botnode/internal/operator/errs"
)

func buildNamed(name string) goBuild {
	return goBuild{Name: name, Sums: map[string]string{"amd64": name}}
}

// goHosts reads the records of three hosts, each as SERIAL/BUILD/PREVIOUS, and after a + that of its trial.
func goHosts(text string) *facts {
	f := world("a b c", "a b c")
	for i, host := range strings.Fields(text) {
		m := f.machines[i]
		for j, each := range strings.Split(host, "+") {
			words := strings.Split(each, "/")
			t := goTarget{goRecord: goRecord{Serial: uint64(words[0][0] - '0'), Build: buildNamed(words[1])}}
			if words[2] != "" {
				t.Previous = new(buildNamed(words[2]))
			}
			if j == 0 {
				m.record = t.recordFor(m)
			} else {
				m.trial = t.recordFor(m)
			}
		}
	}
	return f
}

func TestTargetsAfterEachInterruption(t *testing.T) {
	t.Parallel()
	describe := func(t goTarget, err error) string {
		if err != nil {
			return "refused"
		}
		if t.Previous == nil {
			return t.Build.Name + "/"
		}
		return t.Build.Name + "/" + t.Previous.Name
	}
	for _, tt := range []struct{ name, hosts, rollback, deployOfV3 string }{
		{"after the setup", "0/v1/ 0/v1/ 0/v1/", "refused", "v3/v1"},
		{"after a deploy", "1/v2/v1 1/v2/v1 1/v2/v1", "v1/", "v3/v2"},
		{"in a deploy", "1/v2/v1 1/v2/v1+2/v3/v2 1/v2/v1", "v2/v1", "v3/v2"},
		{"in a deploy of the previous code", "1/v2/v1 1/v2/v1+2/v1/v2 1/v2/v1", "v2/v1", "v3/v2"},
		{"at the end of a deploy", "1/v2/v1+2/v3/v2 2/v3/v2 1/v2/v1+2/v3/v2", "v2/", "v3/v2"},
		{"in a rollback", "1/v2/v1+2/v1/ 1/v2/v1 1/v2/v1", "v1/", "v3/v2"},
		{"at the end of a rollback", "2/v1/ 1/v2/v1+2/v1/ 1/v2/v1+2/v1/", "v1/", "v3/v1"},
		{"in the rollback of an interrupted deploy", "1/v2/v1+2/v2/v1 1/v2/v1+2/v3/v2 1/v2/v1", "v2/v1", "v3/v2"},
	} {
		f := goHosts(tt.hosts)
		if got := describe(f.rollbackTarget()); got != tt.rollback {
			t.Errorf("%s: a rollback gives %s, want %s", tt.name, got, tt.rollback)
		}
		if got := describe(f.accepted().withBuild(buildNamed("v3")), nil); got != tt.deployOfV3 {
			t.Errorf("%s: a deploy gives %s, want %s", tt.name, got, tt.deployOfV3)
		}
	}
}

func TestSerialIsAboveThatOfEachTrial(t *testing.T) {
	t.Parallel()
	if got := goHosts("1/v2/v1 1/v2/v1+2/v3/v2 1/v2/v1").nextSerial(); got != 3 {
		t.Errorf("got %d, want 3", got)
	}
}

func TestFormerVariablesAreKeptWithinABound(t *testing.T) {
	t.Parallel()
	large := "OLD=" + strings.Repeat("x", maxFormerBytes-10)
	target := goTarget{settings: map[string]string{"KEY": "now"}}
	target.keepFormer([]string{large, "KEY=first", "KEY=second", "KEY=first", "KEY=now"})
	if got := strings.Join(target.Former, " "); got != "KEY=second KEY=first" {
		t.Errorf("got %.100q", got)
	}
}

func TestNodesWithoutALeaderGetAnotherBuild(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, hosts, knownCluster string
		buildsFolder              bool
		restarts                  int
	}{
		{"after an unfinished first setup", "0/v1/ 0/v1/ 0/v1/", "", true, 3},
		{"after an unfinished restore", "0/v1/ 0/v1/ 0/v1/", "earlier", true, 3},
		{"after a finished setup", "0/v1/ 0/v1/ 0/v1/", "one", false, 0},
		{"on a colleague's computer", "1/v2/v1 1/v2/v1 1/v2/v1", "", false, 0},
		{"in a deploy", "1/v2/v1 1/v2/v1+2/v3/v2 1/v2/v1", "one", false, 1},
	} {
		f := goHosts(tt.hosts)
		f.request.inGo = true
		f.cluster = nil
		f.known.Cluster = tt.knownCluster
		f.goBuild = f.accepted().Build
		if f.isDownSinceFirstSetup() {
			f.goBuild = buildNamed("folder")
		}
		steps := makePlan(f).steps
		if (f.goBuild.Name == "folder") != tt.buildsFolder || len(steps) != tt.restarts {
			t.Errorf("%s: build %s, and %d restarts", tt.name, f.goBuild.Name, len(steps))
		}
	}
}

func TestNextRestartKeepsTheMajority(t *testing.T) {
	t.Parallel()
	states := map[string]goNode{
		"ready":     {isDue: true, isReached: true, isReady: true},
		"leader":    {isDue: true, isReached: true, isReady: true, isLeader: true},
		"hanging":   {isDue: true, isReached: true},
		"down":      {isDue: true, isReached: true, isDown: true},
		"unreached": {isDue: true},
		"starting":  {isReached: true, restartedAt: time.Now().Add(-time.Hour)},
		"young":     {isReached: true, isReady: true, restartedAt: time.Now().Add(time.Hour)},
		"done":      {isReached: true, isReady: true, restartedAt: time.Now().Add(-time.Hour)},
	}
	for nodes, want := range map[string]string{
		"leader ready ready": "1", "done leader done": "1", "done done done": "",
		"starting leader ready": "", "young leader ready": "", "unreached leader ready": "",
		"leader ready hanging": "2", "leader ready down": "2", "starting down down": "1",
		"starting hanging leader": "", "starting hanging hanging": "1", "leader": "0",
	} {
		g := &rolling{hadQuorum: strings.Contains(nodes, "leader")}
		for i, state := range strings.Fields(nodes) {
			n := states[state]
			n.machine = &machine{id: fmt.Sprint(i)}
			g.nodes = append(g.nodes, &n)
		}
		got := ""
		if next := g.next(time.Minute); next != nil {
			got = next.id
		}
		if got != want {
			t.Errorf("%s: the next is %q, want %q", nodes, got, want)
		}
	}
}

func TestUsesFramework(t *testing.T) {
	t.Parallel()
	const requires = "\ufeffmodule x\r\nrequire (\r\n\t" + module + " v0.4.0\r\n)\r\n"
	for _, tt := range []struct {
		goMod, file string
		want        bool
	}{
		{requires, "main.go", true},
		{requires, "cmd/bot/main.go", true},
		{requires, "js/bot.js", false},
		{"module x\nrequire github.com/bwmarrin/discordgo v0.27.1\n", "main.go", false},
	} {
		root := t.TempDir()
		dir := filepath.Join(root, filepath.Dir(tt.file))
		err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(root, tt.file), nil, 0o600),
			os.WriteFile(filepath.Join(root, "go.mod"), []byte(tt.goMod), 0o600))
		if got := usesFramework(t.Context(), dir); got != tt.want || err != nil {
			t.Errorf("%s with %q: got %t, %v", tt.file, tt.goMod, got, err)
		}
	}
}

func TestBotInAWorkspaceIsInGo(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	files := fstest.MapFS{
		"go.work":        {Data: []byte("go 1.27\nuse (\n./bot\n./other\n./clone\n)\n")},
		"clone/go.mod":   {Data: []byte("module " + module + "\n")},
		"clone/bot.go":   {Data: []byte("package botnode\n")},
		"bot/go.mod":     {Data: []byte("module mybot\n")},
		"bot/main.go":    {Data: []byte("package main\nimport _ \"mybot/app\"\n")},
		"bot/app/app.go": {Data: []byte("package app\nimport _ \"" + module + "\"\n")},
		"other/go.mod":   {Data: []byte("module other\n")},
		"other/main.go":  {Data: []byte("package main\n")},
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	for folder, want := range map[string]string{"bot": exampleInGo, "other": example} {
		env := func(name string) (string, bool) { return root, name == "XDG_CONFIG_HOME" }
		err := Run(t.Context(), Options{Dir: filepath.Join(root, folder), Env: env})
		if got := errs.Hint(err); got != "for example: "+want {
			t.Errorf("in %s, a setup without hosts ends with %v, and the hint %q", folder, err, got)
		}
	}
}
