package files

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// withLowThreshold returns a running node for which a journal of largeDatabase is large.
func withLowThreshold(t *testing.T) (*node, worker.Run) {
	n := newCluster(t).node("joe", "data")
	n.o.largeJournal = 64 << 10
	return n, n.start("")
}

// largeDatabase begins a program with a database of minTracked bytes. Its function step runs statements, and then
// waits for the test.
const largeDatabase = `
import os, sqlite3, time
db = sqlite3.connect("data/bot.db", isolation_level=None)
def run(statements):
    for statement in statements.split(";"):
        db.execute(statement).fetchall()
def step(statements):
    run(statements)
    print(statements)
    while not os.path.exists("next"):
        time.sleep(0.01)
    os.remove("next")
run("""pragma secure_delete=off; pragma cache_size=20; pragma wal_autocheckpoint=100;
    create table t (n, b);
    with recursive r(i) as (select 1 union all select i + 1 from r where i < 1100)
    insert into t select 0, randomblob(900) from r""")
`

// recoveredBySQLite returns the database that SQLite makes of some files.
func (n *node) recoveredBySQLite(files texts) string {
	n.t.Helper()
	check(n.t, os.RemoveAll(n.at("copy")))
	for path, text := range files {
		if !isIgnored(path) {
			n.write(texts{"copy/" + filepath.Base(path): text})
		}
	}
	n.sh(`python3 -Sc 'import sqlite3
db = sqlite3.connect("copy/bot.db")
assert db.execute("pragma integrity_check").fetchall() == [("ok",)]
assert db.execute("select count(distinct n) from t").fetchall() == [(1,)]
db.close()'`)
	return n.disk("copy")["bot.db"]
}

func TestLargeJournalsAreReplicatedAsSQLiteRecoversThem(t *testing.T) {
	const changeAll = "update t set n = n + 1, b = randomblob(900)"
	const grow = "insert into t select * from t limit 50"
	for name, steps := range map[string][]string{
		"wal": {
			"pragma journal_mode=wal; delete from t where rowid % 10 = 0; vacuum", grow,
			"pragma wal_autocheckpoint=0; begin;" + changeAll + ";" + grow, "commit", grow,
			"begin;" + changeAll, "rollback; pragma wal_checkpoint", "pragma wal_checkpoint(truncate)",
		},
		"rollback": {
			"begin;" + grow + ";" + changeAll, "commit", "begin;" + changeAll, "rollback",
			"pragma synchronous=off; begin;" + changeAll, "commit",
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, r := withLowThreshold(t)
			script := largeDatabase
			for _, step := range steps {
				script += fmt.Sprintf("step(%q)\n", step)
			}
			p := n.python(r, script)
			for _, step := range steps {
				if !p.lines.Scan() {
					t.Fatalf("%s has failed", step)
				}
				check(t, n.Commit(t.Context()))
				want := n.recoveredBySQLite(n.disk("data"))
				if n.recoveredBySQLite(n.committed()) != want {
					t.Fatalf("after %s, the cluster has another database than the disk", step)
				}
				if size := n.files().Set.Size(); size > int64(len(want))*5/4 {
					t.Errorf("after %s, the cluster has %d bytes for a database of %d", step, size, len(want))
				}
				n.write(texts{"next": ""})
			}
		})
	}
}

func TestCutsDuringLargeTransactions(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: SQLite checks each cut")
	}
	for _, mode := range []string{"wal", "delete", "truncate", "persist"} {
		t.Run(mode, func(t *testing.T) {
			n, r := withLowThreshold(t)
			p := n.python(r, largeDatabase+`run("pragma journal_mode=`+mode+`")
print("ready")
while True:
    run("update t set n = n + 1, b = randomblob(900); vacuum; pragma wal_checkpoint(truncate)")`)
			p.lines.Scan()
			for range 20 {
				check(t, n.Commit(t.Context()))
				p.Pause() // it would take a core from the check
				n.recoveredBySQLite(n.committed())
				p.Resume()
				before := n.current.Load().watcher.count()
				wait.Until(t, "the program writes", func() bool { return n.current.Load().watcher.count() > before })
			}
			if n.logged("files_unreplicated") > 0 {
				t.Errorf("replication has stopped: %v", n.logs.All())
			}
		})
	}
}

// withLargeWAL returns a node whose program was killed while its newest data was only in a large WAL.
func withLargeWAL(t *testing.T) (*node, worker.Run) {
	n, r := withLowThreshold(t)
	p := n.python(r, largeDatabase+`step("pragma journal_mode=wal; pragma wal_autocheckpoint=0; update t set n = 1")`)
	p.lines.Scan()
	p.kill()
	check(t, n.Commit(t.Context()))
	return n, r
}

func TestWALBeyondTheLimitStopsNothing(t *testing.T) {
	n, _ := withLargeWAL(t)
	want := n.committed()
	check(t, os.Truncate(n.at("data/bot.db-wal"), 2*fileset.MaxBytes))
	n.commits(want)
	if why := n.files().Unreplicated; why != "" {
		t.Fatal(why)
	}
	check(t, os.Remove(n.at("data/bot.db-wal"))) // this takes the update back, without an event for the database
	n.commits(texts{"data/bot.db": n.disk("data")["bot.db"]})
}

func TestAFinishedJournalBeyondTheLimitStopsNothing(t *testing.T) {
	n, r := withLowThreshold(t)
	p := n.python(r, largeDatabase+`step("pragma journal_mode=persist; vacuum")`)
	p.lines.Scan()
	p.kill()
	want := texts{"data/bot.db": n.disk("data")["bot.db"]}
	check(t, os.Truncate(n.at("data/bot.db-journal"), 2*fileset.MaxBytes))
	n.commits(want)
	if why := n.files().Unreplicated; why != "" {
		t.Fatal(why)
	}
}

func TestMergedJournalGoesWithItsOutdatedDatabase(t *testing.T) {
	joe, r := withLargeWAL(t)
	r.Close(t.Context(), true)
	mike := joe.node("mike", "data")
	r = mike.start("")
	mike.sh(`python3 -c 'import sqlite3
db = sqlite3.connect("data/bot.db")
db.executescript("update t set n = 2")
db.close()'`)
	r.Close(t.Context(), false)
	joe.start("")
	same(t, joe.disk("data"), mike.disk("data"))
	same(t, joe.aside(), texts{})
}
