package files

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func (c *cluster) changePaths(paths ...string) {
	c.must(&fsm.ChangePaths{Bot: "b", Old: c.files().Wanted, New: paths})
}

func (c *cluster) acceptLoss() { c.must(&fsm.ResetFiles{Bot: "b", Rev: c.files().Rev}) }

func TestNodesWithoutFlagsFollowTheClustersPaths(t *testing.T) {
	joe := newCluster(t).node("joe")
	bob := joe.node("bob")
	joe.write(texts{"data/a": "new", "notes.json": "new"})
	bob.write(texts{"data/a": "old", "data/b": "old"})
	joe.start("").Close(t.Context(), false)
	joe.sh("test ! -e " + markerName)

	joe.changePaths("data", "notes.json")
	joe.start("").Close(t.Context(), false)
	bob.start("").Close(t.Context(), false)
	same(t, bob.disk("data"), texts{"a": "new"})
	same(t, bob.aside(), texts{"data/a": "old", "data/b": "old"})

	joe.changePaths("notes.json")
	bob.start("")
	bob.commits(texts{"notes.json": "new"})
	same(t, bob.disk("data"), texts{"a": "new"})
}

func TestAnAddedPathKeepsEditsOfTheOthers(t *testing.T) {
	joe, r := running(t, texts{"data/a": "1", "notes.json": "2"})
	r.Close(t.Context(), false)
	joe.write(texts{"data/a": "edited"})
	joe.changePaths("data", "notes.json")
	joe.start("")
	joe.commits(texts{"data/a": "edited", "notes.json": "2"})
}

func TestAPutAddsItsPath(t *testing.T) {
	joe := newCluster(t).node("joe")
	joe.put(&fileset.File{Path: "secrets/token", Contents: fileset.Of([]byte("1"))})
	joe.must(&fsm.Offer{ConsumerRef: consumer, Copy: fsm.Copy{ID: 1, Node: joe.Self(), Supervisor: 1}})
	joe.start("")
	same(t, joe.disk("secrets"), texts{"token": "1"})
}

func TestNodesInOneFolderTakeTurns(t *testing.T) {
	joe := newCluster(t).node("joe")
	bob := joe.node("bob")
	bob.home = joe.home
	bob.o.Home = joe.home
	joe.write(texts{"data/a": "1"})
	joe.changePaths("data")
	r := joe.start("")
	_, err := bob.tryStart(t.Context(), "")
	if err == nil || !strings.Contains(err.Error(), "its own working directory") {
		t.Fatalf("two nodes replicate one folder: %v", err)
	}
	r.Close(t.Context(), false)
	bob.start("")
	bob.commits(texts{"data/a": "1"})
	same(t, bob.aside(), texts{})
}

func TestALinkToTheNodesOwnFolderIsNotReplicated(t *testing.T) {
	joe := newCluster(t).node("joe")
	joe.o.Private = []string{"var"}
	joe.sh("mkdir var; ln -s var data")
	joe.changePaths("data")
	if _, err := joe.tryStart(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "botnode's own") {
		t.Error(err)
	}
}

func TestLimits(t *testing.T) {
	home := t.TempDir()
	got := Limits(home, "var/node", "", home+"/key", "/elsewhere")
	if want := slices.Concat(ownPaths, []string{"var/node", "key"}); !got.Equal(fsm.FileLimits{Private: want}) {
		t.Errorf("%+v", got)
	}
	if Limits(home, ".").Unable == "" {
		t.Error("the data directory may be replicated")
	}
	check(t, os.Chmod(home, 0o500))
	if isRoot := os.Getuid() == 0; !isRoot && !strings.Contains(Limits(home).Unable, "writable") {
		t.Error("a read-only folder may be replicated")
	}
}

func TestIsPattern(t *testing.T) {
	n := newCluster(t).node("joe")
	n.write(texts{"data/a.json": "", "real*.json": "", "data/[a].json": ""})
	n.sh("mkdir 'data/*'") // as an earlier version has made it
	for value, want := range map[string]bool{
		"data/*.json": true, "data/*": true, "none?.db": true, "data/[ab].json": true,
		"data": false, "real*.json": false, "data/[a].json": false, "pages/[id].json": false, "[": false,
	} {
		if IsPattern(n.home, value) != want {
			t.Errorf("%q: want %v", value, want)
		}
	}
}
