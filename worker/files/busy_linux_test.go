package files

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// eachCut has Python repeat a statement without a break, with i counting from 1. It calls verify after each of some
// cuts, with the number of repetitions that had ended before the cut began.
func (n *node) eachCut(cuts int, setup, statement string, verify func(told int)) {
	const script = "import os, sqlite3\n%s\nfor i in range(1, 10**9):\n %s\n print(i)"
	r := n.start("release")
	check(n.t, n.Commit(n.t.Context())) // the files that are there already become the earlier version
	p := n.python(r, fmt.Sprintf(script, setup, statement))
	var told atomic.Int64
	go func() {
		for p.lines.Scan() {
			told.Add(1)
		}
	}()
	var passed int
	var last int64
	var slowest time.Duration
	defer func() { n.t.Logf("%d cuts have passed; the slowest took %v", passed, slowest) }()
	for ; passed < cuts; passed++ {
		wait.Until(n.t, "a write", func() bool { return told.Load() > last })
		last = told.Load()
		began := time.Now()
		check(n.t, n.Commit(n.t.Context()))
		slowest = max(slowest, time.Since(began))
		p.Pause() // it would take a core meanwhile
		verify(int(last))
		p.Resume()
	}
}

func manyCuts() int {
	if testing.Short() {
		return 10
	}
	return 1600
}

// inspector is a SQLite that opens copies of databases.
type inspector struct {
	*database
	copies string
}

func (n *node) inspector() inspector {
	d := n.connect("inspector.db")
	d.send("create temp table verdict(intact check(intact), atomic check(atomic), current check(current))")
	copies, err := os.MkdirTemp("/dev/shm", "copies") // a rollback would wait for the disk
	if err != nil {
		copies = n.t.TempDir()
	}
	n.t.Cleanup(func() { _ = os.RemoveAll(copies) })
	return inspector{d, copies}
}

// verify checks that a.db and b.db are intact, and that all their rows have one version, which meets a condition.
func (i inspector) verify(dir, condition string) {
	i.t.Helper()
	i.send(fmt.Sprintf("attach '%s/a.db' as a", dir), fmt.Sprintf("attach '%s/b.db' as b", dir),
		"insert into verdict select (select group_concat(integrity_check) = 'ok' from pragma_integrity_check), "+
			"count(distinct version) = 1, "+condition+" from (select version from a.t union select version from b.t)",
		"detach a", "detach b")
}

// verifyCut writes the files in data to another folder, as `botnode files get` does.
func (i inspector) verifyCut(set fileset.Set, condition string) {
	i.t.Helper()
	dir := filepath.Join(i.copies, "data")
	check(i.t, os.RemoveAll(dir))
	check(i.t, os.Mkdir(dir, 0o700))
	for file := range set.All() {
		if !isFolder(file) {
			check(i.t, os.WriteFile(filepath.Join(dir, filepath.Base(file.Path)), file.Bytes(), 0o600))
		}
	}
	i.verify(dir, condition)
}

// twoDatabases takes pragmas. A journal of all rows is longer than one read, and the index shows mixed versions.
const twoDatabases = `db = sqlite3.connect("data/a.db", isolation_level=None)
db.executescript("""attach 'data/b.db' as b; %s;
create table t as select 0 as version; create table b.t(version);
create table f(b); create index x on f(substr(b, 1, 8));
with recursive n(i) as (select 1 union all select i+1 from n limit 40) insert into f select randomblob(3000) from n
""")`

func TestEachCutOfABusyDatabaseIsWhole(t *testing.T) {
	const (
		count  = "update t set version=version+1; "
		change = "begin; " + count + "update f set b=randomblob(3000); commit"
		both   = "begin; " + count + "update f set b=randomblob(3000) where rowid<9; " +
			"delete from b.t; insert into b.t select * from main.t; commit"
		some = "update f set b=randomblob(3000) where random()%8=0; "
	)
	checkpoint := strings.Repeat(some, 8) + count + "pragma wal_checkpoint(truncate)"
	folder := []string{"data"}
	files := []string{"data/a.db", "data/b.db"}
	for name, mode := range map[string]struct {
		pragmas, statements string
		roots               []string
	}{
		"delete":             {"pragma journal_mode=delete", change, files},
		"truncate":           {"pragma journal_mode=truncate", change, folder},
		"persist":            {"pragma journal_mode=persist; pragma journal_size_limit=100000", change, files},
		"wal":                {"pragma journal_mode=wal; pragma synchronous=normal", checkpoint, files},
		"attached":           {"pragma journal_mode=delete", both, folder},
		"attached, truncate": {"pragma journal_mode=truncate", both, files},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newCluster(t).node("joe", mode.roots...)
			inspector := n.inspector()
			statement := fmt.Sprintf("db.executescript(%q)", mode.statements)
			n.eachCut(manyCuts(), fmt.Sprintf(twoDatabases, mode.pragmas), statement, func(told int) {
				inspector.verifyCut(n.files().Set, fmt.Sprint("min(version) >= ", told))
			})
		})
	}
}

func TestEachCutOfAnOpenFileIsOneThatAKillLeaves(t *testing.T) {
	const setup = `import ctypes, mmap
size = 1 << 20
fd = os.open("data/a", os.O_RDWR | os.O_CREAT)
os.write(fd, bytes(size))
mapped = mmap.mmap(fd, size)
punch_hole = lambda: ctypes.CDLL(None).fallocate(fd, 3, ctypes.c_long(0), ctypes.c_long(size))
def store():
 for version in range(1, 100):
  for at in range(0, size, 4096): mapped[at] = version`
	// Each statement writes the versions 1 to 99 in turn, from front to back.
	const write = "os.pwrite(fd, bytes([i % 99 + 1]) * size, 0)"
	for name, statement := range (texts{
		"write":     write,
		"fallocate": write + "; punch_hole()",
		"truncate":  write + "; os.truncate('data/a', size // 2)",
		"mmap":      "store(); os.utime(fd)",
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newCluster(t).node("joe", "data")
			n.eachCut(manyCuts(), setup, statement, func(int) {
				var versions []byte
				for page := range slices.Chunk(n.files().Set.Contents("data/a").Bytes(), 4096) {
					versions = append(versions, page[0])
				}
				versions = slices.Compact(versions)
				// A kill may leave the beginning of a version, followed by the end of what was there.
				interrupted := len(versions) == 2 && (versions[1] == 0 || versions[0] == versions[1]%99+1)
				if len(versions) > 1 && !interrupted {
					t.Fatalf("the file has the versions %v", versions)
				}
			})
		})
	}
}

func TestEachCutHasARenamedFileOnce(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.eachCut(5*manyCuts(), "open('data/0', 'w').close()", "os.rename(f'data/{i-1}', f'data/{i}')", func(int) {
		if files := n.committed(); len(files) != 1 {
			t.Fatalf("the cut has %q", files)
		}
	})
}

func TestAWatchThatIsAddedAgainLosesNoEvent(t *testing.T) {
	commits := 100_000
	if testing.Short() {
		commits = 5000
	}
	// On a single thread, each commit would wait until the adder is preempted.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(max(2, runtime.GOMAXPROCS(0))))
	d := newDatabase(t, "data", 0, "pragma journal_mode=off; pragma locking_mode=exclusive")
	w := d.watcher()
	ctx, stop := context.WithCancel(t.Context())
	var adder sync.WaitGroup
	defer adder.Wait()
	defer stop()
	adder.Go(func() {
		for dir := d.at("data"); ctx.Err() == nil; {
			_, _ = w.queue.add(dir) // the first cut has added it
		}
	})
	for i := range commits {
		before := w.count()
		d.send(fmt.Sprint("pragma user_version=", i+1)) // it is one write
		if w.count() == before {
			t.Fatalf("commit %d has no event", i)
		}
	}
}
