package files

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	rolledBack = "max(version) = 0"
	committed  = "min(version) = 1"
)

// interruptCommit leaves in a folder what a kill leaves in a commit to a.db and b.db, when only a.db is written. It
// returns the super-journal's location, and b.db as the commit writes it.
func (n *node) interruptCommit(dir string) (super string, newB []byte) {
	a, b := n.at(dir+"/a.db"), n.at(dir+"/b.db")
	check(n.t, os.MkdirAll(n.at(dir), 0o700))
	d := n.connect(dir + "/a.db")
	d.send("attach '"+b+"' as b", "create table t as select 0 as version", "create table b.t as select 0 as version",
		"begin", "update t set version=1", "update b.t set version=1")
	n.sh("ln " + a + "-journal kept-a; ln " + b + "-journal kept-b; cp " + b + " old-b")
	d.send("commit")
	newB, err := os.ReadFile(b)
	check(n.t, err)
	n.sh("mv kept-a " + a + "-journal; mv kept-b " + b + "-journal; mv old-b " + b)
	journal, err := os.ReadFile(a + "-journal")
	check(n.t, err)
	super = string(journal[strings.LastIndex(string(journal), a):][:len(a+"-mj123456789")])
	check(n.t, os.WriteFile(super, []byte(a+"-journal\x00"+b+"-journal\x00"), 0o600))
	return super, newB
}

func TestACommitToTwoDatabasesIsAtomicInEachCut(t *testing.T) {
	for _, roots := range [][]string{{"data"}, {"data/a.db", "data/b.db"}} {
		n := newCluster(t).node("joe", roots...)
		n.start("")
		inspector := n.inspector()
		super, newB := n.interruptCommit("data")
		// The copy is opened while nothing is at the super-journal's location, as on another machine.
		cutIs := func(condition string) {
			t.Helper()
			check(t, n.Commit(t.Context()))
			n.sh("mv data hidden")
			inspector.verifyCut(n.files().Set, condition)
			n.sh("mv hidden data")
			check(t, n.Commit(t.Context()))
		}
		cutIs(rolledBack)
		check(t, os.WriteFile(n.at("data/b.db"), newB, 0o600))
		cutIs(rolledBack)
		check(t, os.Remove(super))
		check(t, os.Remove(n.at("data/a.db-journal")))
		cutIs(committed)
	}
}

func TestAnInterruptedCommitIsRolledBackOnAnotherNode(t *testing.T) {
	c := newCluster(t)
	joe, mike := c.node("joe", "data/a.db", "data/b.db"), c.node("mike", "data/a.db", "data/b.db")
	r := joe.start("")
	joe.interruptCommit("data")
	r.Close(t.Context(), true)
	joe.sh("rm -r data")
	mike.start("")
	mike.inspector().verify(mike.at("data"), rolledBack)
}

func TestAnInterruptedCommitIsRolledBackAfterItsReleaseHasEnded(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	r := n.start("release")
	n.sh("rm release/data")
	n.interruptCommit("release/data")
	r.Close(t.Context(), true) // the folder moves home
	n.sh("rm -r release")
	inspector := n.inspector()
	inspector.verifyCut(n.files().Set, rolledBack)
	inspector.verify(n.at("data"), rolledBack)
}

// The program may see its files under another name, as in a container of its own.
func TestACutFindsASuperJournalByItsName(t *testing.T) {
	n, _ := running(t, nil)
	n.interruptCommit("elsewhere")
	n.sh("mv elsewhere/* data")
	inspector := n.inspector()
	for range 2 { // the second cut doesn't list the super-journal
		check(t, n.Commit(t.Context()))
		inspector.verifyCut(n.files().Set, rolledBack)
		n.sh("touch data/a.db")
	}
}

// A backup of botnode 0.2b has such files, too.
func TestAnInterruptedCommitIsRolledBackAfterAPut(t *testing.T) {
	n, r := running(t, nil)
	r.Close(t.Context(), false)
	n.endCopies()
	n.interruptCommit("elsewhere")
	files := n.disk("elsewhere")
	for _, name := range slices.Sorted(maps.Keys(files)) { // the put of a database removes its journal
		n.put(&fileset.File{Path: filepath.Join("data", name), Contents: fileset.Of([]byte(files[name]))})
	}
	n.sh("rm -r elsewhere")
	n.start("")
	n.inspector().verify(n.at("data"), rolledBack)
}

func TestACutFindsASuperJournalBesideNamedDatabases(t *testing.T) {
	n := newCluster(t).node("joe", "data/a.db", "data/b.db")
	n.start("")
	n.interruptCommit("elsewhere")
	n.sh("mkdir -p data; mv elsewhere/* data")
	check(t, n.Commit(t.Context()))
	n.inspector().verifyCut(n.files().Set, rolledBack)
}

func TestAnInterruptedCommitIsRolledBackWhenItsSuperJournalStaysInTheRelease(t *testing.T) {
	n := newCluster(t).node("joe", "data/a.db", "data/b.db")
	r := n.start("release")
	n.sh("rm release/data/a.db release/data/b.db")
	n.interruptCommit("release/data")
	r.Close(t.Context(), true)
	n.sh("rm -r release")
	n.start("")
	n.inspector().verify(n.at("data"), rolledBack)
}
