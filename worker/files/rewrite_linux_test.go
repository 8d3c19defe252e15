package files

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

func (n *node) openFile(path string, flags int) *os.File {
	file, err := os.OpenFile(n.at(path), os.O_RDWR|flags, 0o600)
	check(n.t, err)
	n.t.Cleanup(func() { _ = file.Close() })
	return file
}

func TestARewriteIsAwaited(t *testing.T) {
	n, _ := running(t, texts{"data/a": "before"})
	file := n.openFile("data/a", os.O_TRUNC)
	fmt.Fprint(file, "half")
	n.holds()
	fmt.Fprint(file, " and half")
	check(t, file.Close())
	n.commits(texts{"data/a": "half and half"})
}

func TestAFileThatIsHeldOpenIsAwaitedOnce(t *testing.T) {
	n, _ := running(t, texts{"data/a": "1"})
	file := n.openFile("data/a", os.O_APPEND)
	fmt.Fprint(file, "2")
	n.commits(texts{"data/a": "12"})
	began := time.Now()
	for i := range 20 {
		check(t, file.Truncate(0))
		fmt.Fprint(file, i)
		n.commits(texts{"data/a": strconv.Itoa(i)})
	}
	if took := time.Since(began); took > 10*defaultTimes.open {
		t.Errorf("it took %v", took)
	}
}

func TestAProgramMayAnswerInMidRewriteOrBreakItsFile(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.o.times.stalled = 20 * time.Millisecond
	n.write(texts{"data/a": "[1]"})
	n.start("")
	file := n.openFile("data/a", os.O_TRUNC)
	fmt.Fprint(file, "[2,")
	fmt.Fprint(n.openFile("data/new.json", os.O_CREATE), "{")
	n.commits(texts{"data/a": "[1]"})
	check(t, file.Close())
	n.commits(texts{"data/a": "[2,"})
}

// onSmallDisk starts a program with some files on a small disk, and then fills that up to some room.
func onSmallDisk(t *testing.T, files texts, room int) (*node, worker.Run) {
	const size = 10 << 20
	n := newCluster(t).node("joe", "data")
	if err := syscall.Mount("tmpfs", n.home, "tmpfs", 0, fmt.Sprint("size=", size)); err != nil {
		t.Skipf("it needs the right to mount: %v", err)
	}
	t.Cleanup(func() { check(t, syscall.Unmount(n.home, syscall.MNT_DETACH)) })
	n.write(files)
	r := n.start("")
	_ = os.WriteFile(n.at("filler"), make([]byte, size-room), 0o600) // without room, it fails
	return n, r
}

func TestAFullDiskCompletesNoWrite(t *testing.T) {
	before := texts{"data/a": "[1]", "data/a.yml": "a: 1"}
	for path, text := range (texts{
		"data/a": "[" + strings.Repeat("1,", 5000) + "1]", "data/a.yml": strings.Repeat("a: 2\n", 5000), "data/b.json": "{}",
	}) {
		n, r := onSmallDisk(t, before, 0)
		if err := os.WriteFile(n.at(path), []byte(text), 0o600); err == nil {
			t.Fatalf("the write of %s has succeeded", path)
		}
		n.commits(before)
		r.Close(t.Context(), false)
		same(t, n.committed(), before)
	}
}

func TestWriteThatSucceedsOnANearlyFullDiskIsCommitted(t *testing.T) {
	n, _ := onSmallDisk(t, texts{"data/a.yml": "alice: 1\nbob: 2\n"}, 150<<10)
	file := n.openFile("data/a.yml", os.O_TRUNC)
	fmt.Fprint(file, "alice: 1\n")
	n.holds()
	n.holds()
	check(t, file.Close())
	n.commits(texts{"data/a.yml": "alice: 1\n"})
}

func TestDeathCompletesNoWrite(t *testing.T) {
	for _, tt := range []struct{ dies, path, whole, torn string }{
		{"worker", "data/a", "[1]", "[2,3,"}, {"worker", "data/a.yml", "a: 1", ""},
		{"node", "data/a", "[1]", ""}, {"slow worker", "data/a", "a long text", "short"},
	} {
		n, r := running(t, texts{tt.path: tt.whole})
		const script = "import signal; f = open(%q, 'w'); f.write(%q); f.flush(); print(); signal.pause()"
		p := n.python(r, fmt.Sprintf(script, tt.path, tt.torn))
		p.lines.Scan()
		if tt.dies == "slow worker" {
			n.holds()
			n.holds()
			n.holds()
		}
		p.kill()
		n.commits(texts{tt.path: tt.whole})
		if tt.dies == "node" {
			n.crash()
			n.start("")
		} else {
			r.Close(t.Context(), true)
		}
		n.commits(texts{tt.path: tt.whole})
		same(t, n.disk("data"), texts{filepath.Base(tt.path): tt.whole})
		same(t, n.aside(), texts{tt.path: tt.torn})
	}
}

func TestARestlessRewriterIsTakenWhole(t *testing.T) {
	const write = "f.write('[ %d ' % i); f.flush(); f.write(',0' * 9000 + ']'); f.flush(); "
	for name, tt := range map[string][2]string{
		"JSON":           {"", "f = open('x.db', 'w'); " + write + "f.close()"},
		"text":           {"", "f = open('x.db', 'w'); f.write('x'); " + write + "f.close()"},
		"one descriptor": {"f = open('x.db', 'w')", "f.seek(0); f.truncate(); " + write},
		"renamed":        {"", "f = open('t', 'w'); " + write + "f.close(); os.rename('t', 'x.db')"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t).node("joe", "x.db")
			if name == "one descriptor" {
				// A new file that is never closed looks like one that is appended to, and is taken as it is after
				// times.open. Only its earlier version tells the node that it is to be JSON.
				n.write(texts{"x.db": "[ 0 ]"})
			}
			n.eachCut(15, tt[0], tt[1], func(told int) {
				got, text := 0, n.committed()["x.db"]
				if _, _ = fmt.Sscan(text, new(string), &got); got < told || !strings.HasSuffix(text, "]") {
					t.Fatalf("after write %d the cut has %.20q, %d bytes", told, text, len(text))
				}
			})
		})
	}
}

// What stalls a writer, such as a slow disk, may also cost the node its bot. JSON is the control.
func TestAStalledRewriteKeepsTheLastClosedVersion(t *testing.T) {
	for path, whole := range (texts{"data/a.json": "[1,2]", "data/a.csv": "alice,1\nbob,2\n"}) {
		t.Run(path, func(t *testing.T) {
			n := newCluster(t).node("joe", "data")
			n.o.times.stalled = 20 * time.Millisecond
			n.write(texts{path: whole})
			n.start("")
			file := n.openFile(path, os.O_TRUNC)
			fmt.Fprint(file, whole[:3])
			n.commits(texts{path: whole})
			fmt.Fprint(file, "3", whole[3:])
			check(t, file.Close())
			n.commits(texts{path: whole[:3] + "3" + whole[3:]})
		})
	}
}

func TestAFileThatIsEmptiedAndKeptOpenIsTakenInTheEnd(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.o.times.stalled = 20 * time.Millisecond
	n.o.times.rewrite = 300 * time.Millisecond
	n.write(texts{"data/a": "the last run"})
	n.start("")
	fmt.Fprint(n.openFile("data/a", os.O_TRUNC), "new")
	wait.Until(t, "a cut has the file, without another write", func() bool {
		return n.Commit(t.Context()) == nil && n.committed()["data/a"] == "new"
	})
}
