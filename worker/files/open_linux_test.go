package files

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

func TestWhichFilesCountAtAStart(t *testing.T) {
	const reboot = `sed -i 's/"boot":"/&x/' .botnode-files`
	for name, tt := range map[string]struct {
		clean        bool
		script, want string
		aside        texts
	}{
		"ahead":           {false, "", "new", nil},
		"power cut":       {false, reboot, "old", texts{"data/a": "new"}},
		"clean reboot":    {true, reboot, "new", nil},
		"old disk image":  {true, `sed -i 's/"rev":[0-9]*/"rev":1/' .botnode-files`, "old", texts{"data/a": "new"}},
		"copied marker":   {false, "sed -i s/joe/bob/ .botnode-files", "old", texts{"data/a": "new"}},
		"damaged marker":  {false, "echo x >.botnode-files", "old", texts{"data/a": "new"}},
		"emptied":         {true, "rm data/a", "old", nil},
		"removed":         {false, "rm -r data", "old", nil},
		"folder for file": {false, "rm .bot* data/a; mkdir data/a; : >data/a/b", "old", texts{"data/a/b": ""}},
		"file for folder": {false, "rm -r .bot* data; : >data", "old", texts{"data": ""}},
		"pipe for file":   {false, "rm data/a; mkfifo data/a", "old", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, r := running(t, texts{"data/a": "old"})
			if tt.clean {
				r.Close(t.Context(), false)
			}
			n.crash()
			n.sh("printf new >data/a\n" + tt.script)
			n.start("")
			same(t, n.committed(), texts{"data/a": tt.want})
			same(t, n.disk("data"), texts{"a": tt.want})
			same(t, n.aside(), tt.aside)
			if got := n.logged("files_moved_aside"); got != len(tt.aside) {
				t.Errorf("%d warnings", got)
			}
		})
	}
}

func TestAnotherNodeWritesTheFilesOut(t *testing.T) {
	joe, _ := running(t, texts{"data/x.db": sqliteMagic, "data/same": "1", "data/sub/new": "2"})
	joe.sh("chmod +x data/sub/new; mkdir data/empty; ln -s same data/link")
	check(t, joe.Commit(t.Context()))
	bob := joe.node("bob", "data", "more")
	joe.endCopies()
	joe.acceptLoss() // of what joe has in "more"
	bob.write(texts{
		"data/x.db": sqliteMagic, "data/x.db-wal": "w", "data/x.db-shm": "s", "data/same": "1", "data/extra": "3",
		"more/own": "4", "outside/new": "5",
	})
	bob.sh("ln -s ../outside data/sub")
	bob.start("")
	same(t, bob.disk("data"), texts{"x.db": sqliteMagic, "same": "1", "sub/new": "2"})
	same(t, bob.aside(), texts{"data/x.db": sqliteMagic, "data/x.db-wal": "w", "data/extra": "3"})
	same(t, bob.disk("outside"), texts{"new": "5"})
	bob.sh(`cd data; test -L link; test "$(stat --printf '%a ' empty sub/new x.db)" = "700 700 644 "`)
	if bob.committed()["more/own"] != "4" {
		t.Error("a new path wasn't committed")
	}
	if err := joe.Commit(t.Context()); !errors.Is(err, errClaimLost) {
		t.Error(err)
	}
}

func TestOnlyAHandOverKeepsNoCopy(t *testing.T) {
	for name, between := range map[string]func(*node){
		"hand-over": func(*node) {},
		"put":       func(n *node) { n.put(&fileset.File{Path: "data/a"}) },
		"forget": func(n *node) {
			n.must(&fsm.ResetFiles{Bot: "b", Rev: n.files().Rev, Forget: true})
			n.acceptLoss()
		},
		"remove": func(n *node) {
			n.changePaths()
			n.changePaths("data")
			n.acceptLoss()
		},
		"edit": func(n *node) { n.write(texts{"data/a": "edited"}) },
	} {
		joe, r := running(t, texts{"data/a": "1"})
		r.Close(t.Context(), true)
		joe.endCopies()
		between(joe)
		bob := joe.node("bob", "data")
		r = bob.start("")
		bob.write(texts{"data/a": "22"})
		r.Close(t.Context(), false)
		joe.start("")
		same(t, joe.disk("data"), texts{"a": "22"})
		if got := joe.aside(); (len(got) == 0) != (name == "hand-over") {
			t.Errorf("%s: aside are %v", name, got)
		}
	}
}

func TestACutThatOvertakesAClaimIsWrittenOut(t *testing.T) {
	joe, _ := running(t, texts{"data/a": "1"})
	bob := joe.node("bob", "data")
	joe.intercept(func(_ fsm.Command, apply func()) error {
		joe.hook.Store(nil)
		joe.write(texts{"data/a": "2"})
		joe.commits(texts{"data/a": "2"})
		apply()
		return nil
	})
	bob.start("")
	same(t, bob.disk("data"), texts{"a": "2"})
}

func TestCopiesOverlapOnlyUnderOneClaim(t *testing.T) {
	joe, first := running(t, texts{"data/a": "1"})
	second := joe.start("")
	first.Close(t.Context(), true)
	joe.write(texts{"data/a": "2"})
	joe.commits(texts{"data/a": "2"})
	joe.node("bob", "data").start("")
	joe.write(texts{"data/a": "3"})
	if _, err := joe.tryStart(soon(t), ""); err == nil {
		t.Fatal("the files were replaced under a running copy")
	}
	second.Close(t.Context(), true)
	joe.start("")
	same(t, joe.disk("data"), texts{"a": "2"})
	same(t, joe.aside(), texts{"data/a": "3"})
}

func TestUnderOlderRulesFilesOutsideThePathsStayInTheSet(t *testing.T) {
	n := clusterUnder(t, fsm.RulesClusterPaths-1).node("joe", "data")
	n.start("").Close(t.Context(), false)
	n.put(&fileset.File{Path: "bot.js"})
	n.start("")
	n.sh("test ! -e bot.js; : >data/a")
	n.commits(texts{"bot.js": "", "data/a": ""})
}

func TestARootMayBeALink(t *testing.T) {
	n := newCluster(t).node("joe", "data", "x.db")
	n.sh("ln -s disk/d data; ln -s disk/y.db x.db")
	n.start("")
	n.write(texts{"data/a": "1", "x.db": "2", "disk/y.db-wal": "3", "disk/other": "4"})
	n.commits(texts{"data/a": "1", "x.db": "2", "x.db-wal": "3"})
}

func TestParsePaths(t *testing.T) {
	home := t.TempDir()
	check(t, os.Symlink(".", home+"/self"))
	for _, bad := range []string{".", "..", "../x", "/x", "self", "var", "var/node/x", worker.AsideDir, markerName} {
		if _, err := ParsePaths(home, []string{bad}, "var/node"); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
	p, err := ParsePaths(home, []string{"./data", "data/x", ".env", "a.d/", home + "/x.db", "x.db-wal"}, "")
	if strings.Join(p.Names(), " ") != ".env a.d data x.db" || p[".env"] || !p["a.d"] || !p["data"] {
		t.Error(p, err)
	}
	check(t, os.Mkdir(home+"/data", 0o700))
	before := p.HasFiles(home)
	check(t, os.WriteFile(home+"/data/a", nil, 0o600))
	if before || !p.HasFiles(home) {
		t.Error("HasFiles is wrong")
	}
}
