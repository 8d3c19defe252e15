package files

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func (n *node) adopt(paths ...string) {
	n.t.Helper()
	check(n.t, n.Adopt(n.t.Context(), paths))
}

func (n *node) replicates(paths ...string) {
	n.t.Helper()
	if f := n.files(); !slices.Equal(f.Paths, paths) || !slices.Equal(f.InForce, paths) || f.Unreplicated != "" {
		n.t.Fatalf("%q are committed and %q in force, want %q; %s", f.Paths, f.InForce, paths, f.Unreplicated)
	}
}

func TestAnswersWaitForAFoundFile(t *testing.T) {
	for name, named := range map[string][]string{"the first path": nil, "a further path": {"data"}} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t).node("joe", named...)
			r := n.start("")
			n.write(texts{"warns.json": "[1]"})
			n.commits(texts{})
			n.adopt("warns.json", "missing")
			n.replicates(append(named, "warns.json")...)
			n.write(texts{"warns.json": "[2]"})
			n.commits(texts{"warns.json": "[2]"})
			n.write(texts{"warns.json": "[3]"})
			r.Close(t.Context(), false)
			same(t, n.committed(), texts{"warns.json": "[3]"})
			n.start("")
			same(t, n.aside(), texts{})
		})
	}
}

func TestAFoundPathNeverStopsTheOthers(t *testing.T) {
	for _, grows := range []string{"songs/a", "data/b"} {
		n, _ := running(t, texts{"data/a": "1", "songs/a": "song", "huge": "", "warns.json": "[1]"})
		check(t, os.Truncate(n.at("huge"), fileset.MaxBytes/2+1))
		n.adopt("huge", "songs", "warns.json")
		n.replicates("data", "songs", "warns.json")

		n.write(texts{"data/a": "2", grows: ""})
		check(t, os.Truncate(n.at(grows), fileset.MaxBytes+1))
		check(t, n.Commit(t.Context()))
		if grows == "data/b" { // no found path is to blame
			if f := n.files(); f.Unreplicated == "" || len(f.InForce) != 3 {
				t.Errorf("%q are in force; %q", f.InForce, f.Unreplicated)
			}
			continue
		}
		n.replicates("data", "warns.json")
		n.write(texts{"songs/b": "ignored"})
		n.commits(texts{"data/a": "2", "warns.json": "[1]"})
		if u := n.files().Unnamed; u.Node != "joe" || !slices.Equal(u.Local, []string{"songs"}) {
			t.Errorf("the worker may start without the songs: %+v", u)
		}
	}
}

func TestTheProgramMayRemoveAFoundPath(t *testing.T) {
	n, r := running(t, texts{"jobs/1": "a", "counter": "1"})
	n.adopt("counter", "jobs")
	n.sh("rm -r counter jobs")
	n.commits(texts{})
	n.replicates("counter", "data", "jobs")
	r.Close(t.Context(), false)
	n.start("")
	n.write(texts{"counter": "2"}) // it hasn't become a folder
	n.commits(texts{"counter": "2"})
}

func TestPathsThatAreGoneMakeRoom(t *testing.T) {
	n, _ := running(t, nil)
	var names []string
	for i := range fsm.MaxPaths {
		names = append(names, fmt.Sprint("song", i))
		n.write(texts{names[i]: "x"})
	}
	n.adopt(names...)
	n.sh("rm song*")
	n.write(texts{"warns.json": "[1]"})
	n.commits(texts{})
	n.adopt("warns.json")
	n.commits(texts{"warns.json": "[1]"})
	if got := len(n.files().InForce); got != fsm.MaxPaths {
		t.Errorf("%d paths", got)
	}
}

func TestAFoundPathSurvivesALostAnswer(t *testing.T) {
	n, _ := running(t, texts{"warns.json": "[1]"})
	n.intercept(func(cmd fsm.Command, apply func()) error {
		apply()
		if fsm.KindOf(cmd) == fsm.KindOf(new(fsm.ChangeFoundPaths)) {
			apply()
		}
		return nil
	})
	n.adopt("warns.json")
	n.replicates("data", "warns.json")
}
