package files

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestCommitFollowsTheFolder(t *testing.T) {
	n := newCluster(t).node("joe", "var/data")
	n.start("")
	for _, script := range []string{
		"mkdir -p a/b; echo 1 >a/b/c; mkfifo pipe", "mv a z", "echo 2 >z/b/c", "mv z ../out; echo 3 >z",
		"echo 4 >../out/b/c", "rm z; mv ../out z", "echo 5 >>z/b/c", "mv z y; mkdir z; mv y z/y", "echo 6 >z/y/b/d",
		"cd ..; mv data old; mkdir data; echo 7 >data/n", "echo 8 >t; mv t n",
		"cd ../..; mv var old; mkdir -p var/data; echo 9 >var/data/m", "echo 10 >m", "rm m",
	} {
		n.sh("cd var/data; " + script)
		want := texts{}
		for path, text := range n.disk("var/data") {
			want["var/data/"+path] = text
		}
		n.commits(want)
	}
}

func TestOverflowOfTheQueue(t *testing.T) {
	b, _ := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	most, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || most > 100_000 {
		t.Skip("it fills inotify's queue, so the sysctl fs.inotify.max_queued_events must be at most 100000")
	}
	n, _ := running(t, texts{"data/0": "", "data/1": ""})
	for i := range most + 1 {
		check(t, os.Chmod(n.at(fmt.Sprint("data/", i%2)), 0o600))
	}
	for _, text := range []string{"unseen", "watched"} {
		n.write(texts{"data/sub/a": text})
		n.commits(texts{"data/0": "", "data/1": "", "data/sub/a": text})
	}
}

func TestEachCallerFindsItsWrite(t *testing.T) {
	n, _ := running(t, nil)
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			for i := range 50 {
				path, text := fmt.Sprintf("data/%d/%d", i/10, caller), strconv.Itoa(i)
				n.write(texts{path: text})
				if err := n.Commit(t.Context()); err != nil || n.committed()[path] != text {
					t.Errorf("%s lacks %s: %v", path, text, err)
				}
			}
		})
	}
	callers.Wait()
}

func TestWorkOutlivesItsCallerAndUnknownOutcomes(t *testing.T) {
	n, r := running(t, nil)
	quorum, calls := make(chan struct{}), 0
	n.intercept(func(_ fsm.Command, apply func()) error {
		<-quorum
		apply()
		calls++
		return []error{nil, errors.New("unknown outcome")}[calls%2]
	})
	n.commits(nil) // it needs no cluster
	files := texts{"data/a": strings.Repeat("x", 500_000)}
	n.write(files)
	n.holds()
	r.Close(soon(t), true)
	n.holds()
	close(quorum)
	n.commits(files)
}

func TestCloseFindsWritesThroughMmap(t *testing.T) {
	n, r := running(t, texts{"data/a": "1"})
	b, err := syscall.Mmap(int(n.openFile("data/a", 0).Fd()), 0, 1, syscall.PROT_WRITE, syscall.MAP_SHARED)
	check(t, err)
	b[0] = '2'
	check(t, syscall.Munmap(b))
	r.Close(t.Context(), false)
	n.commits(texts{"data/a": "2"})
}

func TestUnreplicatedAndBack(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.o.times.tick = 5 * time.Millisecond
	n.start("")
	n.write(texts{"data/a": "1"})
	wait.Until(t, "a cut in the background", func() bool { return n.committed()["data/a"] == "1" })
	n.sh("truncate -s 513M data/big; printf 2 >data/a")
	check(t, n.Commit(t.Context()))
	if n.files().Unreplicated == "" || n.logged("files_unreplicated") != 1 {
		t.Fatal("an answer passed before the cluster knew")
	}
	n.crash()
	n.sh(`sed -i 's/"boot":"/&x/' .botnode-files`)
	n.start("")
	proposed, quorum := make(chan struct{}), make(chan struct{})
	n.intercept(func(_ fsm.Command, apply func()) error {
		n.hook.Store(nil)
		close(proposed)
		<-quorum
		apply()
		return nil
	})
	n.sh("rm data/big")
	<-proposed
	n.write(texts{"data/b": "3"})
	n.holds()
	close(quorum)
	n.commits(texts{"data/a": "2", "data/b": "3"})
	if why := n.files().Unreplicated; why != "" {
		t.Error(why)
	}
}

func TestAnUnreadableFileIsNamed(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("no mode makes a file unreadable for root: run it as another user")
	}
	n, _ := running(t, texts{"data/a": "1"})
	n.sh("chmod 0 data/a")
	n.commits(texts{"data/a": "1"})
	if why := n.files().Unreplicated; !strings.Contains(why, "data/a") {
		t.Errorf("%q", why)
	}
}

func TestAWipeIsNotReplicated(t *testing.T) {
	n, r := running(t, texts{"data/a": "1"})
	n.sh("rm -r data")
	n.commits(texts{"data/a": "1"})
	r.Close(t.Context(), true)
	if _, err := n.tryStart(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "accept-loss") {
		t.Fatal(err)
	}
	n.endCopies()
	n.must(&fsm.ResetFiles{Bot: "b", Rev: n.files().Rev})
	n.start("")
	same(t, n.disk("data"), texts{"a": "1"})
}

// BenchmarkCommit changes 100 bytes of a database that is held open, without a journal.
func BenchmarkCommit(b *testing.B) {
	for _, size := range []int{0, 4, 10, 256} {
		b.Run(fmt.Sprint(size, "MiB"), func(b *testing.B) {
			n, _ := running(b, texts{"data/x.db": sqliteMagic + string(make([]byte, size<<20))})
			file, before := n.openFile("data/x.db", 0), n.bytes.Load()
			b.ReportAllocs()
			for i := 1; b.Loop(); i++ {
				if size > 0 {
					_, _ = file.WriteAt(fmt.Appendf(nil, "%100d", i), int64(100+i*4096%(size<<20)))
				}
				if err := n.Commit(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(n.bytes.Load()-before)/float64(b.N), "log-B/op")
		})
	}
}
