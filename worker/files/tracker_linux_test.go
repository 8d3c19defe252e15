package files

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const databasePath = "data/x.db"

// database is a real SQLite, in another process.
type database struct {
	*node
	in  io.Writer
	out *bufio.Scanner
}

func (n *node) connect(path string) *database {
	cmd := exec.Command("python3", "-u", "testdata/sql.py", n.at(path))
	if cmd.Err != nil {
		n.t.Skipf("the program that writes the database needs Python 3: %v", cmd.Err)
	}
	in, err := cmd.StdinPipe()
	check(n.t, err)
	out, err := cmd.StdoutPipe()
	check(n.t, err)
	check(n.t, cmd.Start())
	n.t.Cleanup((&program{cmd: cmd}).kill)
	return &database{n, in, bufio.NewScanner(out)}
}

// newDatabase has a table t with 1024 rows for each MiB.
func newDatabase(t testing.TB, root string, mib int, pragmas string) *database {
	n := newCluster(t).node("joe", root)
	check(t, os.Mkdir(n.at("data"), 0o700))
	d := n.connect(databasePath)
	d.sql("pragma synchronous=off; %s; create table t(b); %s", pragmas, insert(mib<<10, 1000))
	n.start("")
	return d
}

func insert(rows, size int) string {
	const numbers = "with recursive n(i) as (select 1 union all select i+1 from n limit %d) "
	return fmt.Sprintf(numbers+"insert into t select randomblob(%d) from n", rows, size)
}

func update(row int) string { return fmt.Sprint("update t set b=randomblob(1000) where rowid=", row) }

// sql lets the watcher look after each statement, so that it finds the journal of an explicit transaction.
func (d *database) sql(format string, args ...any) {
	d.t.Helper()
	for statement := range strings.SplitSeq(fmt.Sprintf(format, args...), ";") {
		d.send(statement)
		d.watcher().count()
	}
}

func (d *database) send(statements ...string) {
	d.t.Helper()
	for _, statement := range statements {
		fmt.Fprintln(d.in, statement)
		if !d.out.Scan() || d.out.Text() != "" {
			d.t.Fatalf("%s: %s", statement, d.out.Text())
		}
	}
}

func (d *database) watcher() *watcher {
	if f := d.current.Load(); f != nil {
		return f.watcher
	}
	return &watcher{}
}

func (d *database) trackerIs(want func(*tracker) bool) bool {
	w := d.watcher()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.trackers[databasePath] != nil && want(w.trackers[databasePath])
}

func (d *database) cutEqualsDisk() {
	d.t.Helper()
	check(d.t, d.Commit(d.t.Context()))
	disk, err := os.ReadFile(d.at(databasePath))
	check(d.t, err)
	if !bytes.Equal(d.files().Set.Contents(databasePath).Bytes(), disk) {
		d.t.Fatal("the cut differs from the disk")
	}
}

// scribble changes the byte after "marked" in a row, as another program would. The file stays open.
func (d *database) scribble() *os.File {
	const row = "marked"
	disk, err := os.ReadFile(d.at(databasePath))
	check(d.t, err)
	at := bytes.Index(disk, []byte(row)) + len(row)
	file := d.openFile(databasePath, 0)
	_, err = file.WriteAt([]byte{disk[at] + 1}, int64(at))
	check(d.t, err)
	return file
}

func bytesRead(t testing.TB) (n int64) {
	b, _ := os.ReadFile("/proc/self/io")
	if _, err := fmt.Sscanf(string(b), "rchar: %d", &n); err != nil {
		t.Skipf("it needs a kernel with /proc/self/io: %v", err)
	}
	return n
}

func TestACutReadsWhatTransactionsHaveWritten(t *testing.T) {
	for root, sync := range (texts{"data": "full", databasePath: "off"}) {
		d := newDatabase(t, root, 8, "pragma synchronous="+sync)
		for _, change := range []string{update(5000), insert(9, 900), "delete from t where rowid<40", insert(9, 900)} {
			before := bytesRead(t)
			for _, statement := range []string{change, update(3000)} {
				d.send("begin", statement)
				wait.Until(t, "the watcher opens the journal by itself", func() bool {
					return d.trackerIs(func(t *tracker) bool { return t.current != nil })
				})
				d.sql("commit")
			}
			check(t, d.Commit(t.Context()))
			if read := bytesRead(t) - before; read > 512<<10 {
				t.Errorf("%s: %d bytes were read", change, read)
			}
			d.cutEqualsDisk()
		}
	}
}

func TestWritesThatNoJournalNames(t *testing.T) {
	for name, write := range map[string]func(*database){
		"another program": func(d *database) { d.scribble() },
		"another program in a transaction": func(d *database) {
			d.sql("begin; pragma user_version=1")
			check(d.t, d.scribble().Close())
			d.sql("commit")
		},
		"a hard link": func(d *database) {
			check(d.t, os.Link(d.at(databasePath), d.at("other.db")))
			d.connect("other.db").send(update(500))
		},
		"a journal that has grown": func(d *database) {
			d.sql("pragma cache_size=5; begin; pragma user_version=1")
			for row := 1; row < 1000; row += 20 {
				d.sql("%s", update(row))
			}
			d.sql("commit")
		},
		"a journal that is gone when its successor is opened": func(d *database) {
			d.sql("delete from t where rowid between 100 and 600")
			d.cutEqualsDisk()
			func() {
				d.watcher().mu.Lock()
				defer d.watcher().mu.Unlock()
				d.send("pragma cache_size=5", "begin", insert(100, 1000), "rollback", "begin", "pragma user_version=1")
			}()
			d.watcher().count()
			d.sql("commit")
		},
		"a file that is longer than its database": func(d *database) {
			check(d.t, os.Truncate(d.at(databasePath), 3<<20))
			d.cutEqualsDisk()
			d.sql("begin; %s; commit", insert(100, 1000))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDatabase(t, "data", 2, "")
			d.sql("update t set b='marked row' where rowid=1000")
			d.cutEqualsDisk()
			write(d)
			d.sql("begin; %s; commit", update(1500))
			d.cutEqualsDisk()
		})
	}
}

// history makes random use of a database.
type history struct {
	*database
	*rand.Rand
	mode          string
	cuts, tracked int
}

func (h *history) oneOf(all ...string) string { return all[h.IntN(len(all))] }

func (h *history) change() string {
	size, rows := 1<<h.IntN(14), 1<<h.IntN(7)
	some := fmt.Sprintf(" where rowid in (select rowid from t limit %d offset %d)", rows, h.IntN(2000))
	return h.oneOf(insert(rows, size), "delete from t"+some, fmt.Sprintf("update t set b=randomblob(%d)", size)+some,
		h.oneOf("create table if not exists u as select * from t limit 300", "drop table if exists u",
			"pragma incremental_vacuum(5)"))
}

func (h *history) cutOneIn(n int) {
	if h.IntN(n) > 0 {
		return
	}
	h.cuts++
	if h.trackerIs(func(t *tracker) bool { return t.written != nil && len(t.written.blocks) > 0 }) {
		h.tracked++
	}
	h.cutEqualsDisk()
}

func (h *history) transaction() {
	h.sql("begin")
	for range 1 + h.IntN(3) {
		if h.mode != "off" && h.IntN(4) == 0 {
			h.sql("savepoint s; %s; %s s", h.change(), h.oneOf("release", "rollback to"))
		}
		h.sql("%s", h.change())
		h.cutOneIn(8)
	}
	if h.mode != "off" && h.IntN(5) == 0 {
		h.sql("rollback")
	} else {
		h.sql("commit")
	}
}

func (h *history) step() {
	switch h.IntN(30) {
	case 0:
		h.mode = h.oneOf("truncate", "persist", "memory", "off", "wal")
		h.sql("pragma locking_mode=normal; pragma journal_mode=%s", h.mode)
	case 1:
		h.sql("pragma locking_mode=exclusive")
	case 2, 3:
		h.sql("pragma cache_size=5")
	case 4, 5, 6, 7, 8:
		h.mode = "delete"
		h.sql("pragma locking_mode=normal; pragma journal_mode=delete; pragma cache_size=-4000")
	case 9:
		h.sql("pragma page_size=%d; vacuum", 512<<h.IntN(8))
	case 10:
		h.sql("pragma synchronous=%s; pragma secure_delete=%d", h.oneOf("off", "off", "normal"), h.IntN(2))
	case 11, 12: // the watcher may be too late for these
		h.send(h.change(), h.change())
	case 13:
		h.scribble()
	default:
		h.transaction()
	}
}

func TestEachCutOfADatabaseEqualsTheDisk(t *testing.T) {
	seeds := 30
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := history{Rand: rand.New(rand.NewPCG(uint64(seed), 0))}
			pragmas := fmt.Sprintf("pragma page_size=%d; pragma auto_vacuum=%d", 512<<h.IntN(8), seed%3)
			h.database = newDatabase(t, h.oneOf("data", databasePath), 2, pragmas)
			h.sql("create table m as select 'marked row' as b")
			for range 150 {
				h.step()
				h.cutOneIn(2)
			}
			t.Logf("%d of %d cuts relied on journals", h.tracked, h.cuts)
			if h.tracked == 0 {
				t.Fail()
			}
		})
	}
}

func TestCutsBesideAWriterAddUpToTheDisk(t *testing.T) {
	h := history{database: newDatabase(t, "data", 4, "pragma synchronous=normal"), Rand: rand.New(rand.NewPCG(1, 0))}
	ctx, stop := context.WithCancel(t.Context())
	var cuts sync.WaitGroup
	defer cuts.Wait()
	defer stop()
	cuts.Go(func() {
		for pause.For(ctx, 100*time.Microsecond) == nil {
			_ = h.Commit(ctx) // cutEqualsDisk meets an error again
		}
	})
	for range 40 {
		h.sql("begin; %s; %s; commit", h.change(), h.change())
		h.cutEqualsDisk()
	}
}

// BenchmarkTransaction changes a row of a database with a rollback journal. Its CPU time is without SQLite's.
func BenchmarkTransaction(b *testing.B) {
	for _, mib := range []int{10, 256} {
		b.Run(fmt.Sprint(mib, "MiB"), func(b *testing.B) {
			d := newDatabase(b, "data", mib, "pragma synchronous=full")
			b.ReportAllocs()
			cpu, read, logged := cpuTime(b), bytesRead(b), d.bytes.Load()
			for b.Loop() {
				d.send(update(1 + rand.IntN(mib<<10)))
				check(b, d.Commit(b.Context()))
			}
			b.ReportMetric(float64(cpuTime(b)-cpu)/float64(b.N), "cpu-ns/op")
			b.ReportMetric(float64(bytesRead(b)-read)/float64(b.N), "read-B/op")
			b.ReportMetric(float64(d.bytes.Load()-logged)/float64(b.N), "log-B/op")
		})
	}
}

func cpuTime(t testing.TB) int64 {
	var used syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return used.Utime.Nano() + used.Stime.Nano()
}
