package files

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

// dead are processes that have ended.
type dead struct{ terminated time.Time }

func (d dead) Terminated() time.Time { return d.terminated }

func (dead) Group() int { return 0 }
func (dead) Pause()     {}
func (dead) Resume()    {}

const roomLeft = 2 << 20

// onFullDisk lets no file of this process grow past roomLeft, so its test must not be parallel.
func onFullDisk(t *testing.T, f func()) {
	var was syscall.Rlimit
	check(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &was))
	check(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: roomLeft, Max: was.Max}))
	defer func() { check(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &was)) }()
	f()
}

func TestAFullDiskCostsNoWholeVersion(t *testing.T) {
	whole := texts{"data/a.json": "[" + strings.Repeat(" ", roomLeft) + "]"}
	n, r := running(t, whole)
	n.write(texts{"data/a.json": ""})
	r.Started(dead{})
	onFullDisk(t, func() { r.Close(t.Context(), true) })
	n.commits(whole)
	if why := n.files().Unreplicated; why != "" {
		t.Errorf("no other node may take over: %s", why)
	}
	n.start("")
	n.commits(whole)
}

func TestStartsOnAFullDiskPileNothingUp(t *testing.T) {
	joe, _ := running(t, texts{"data/x.db": sqliteMagic, "data/x.db-wal": strings.Repeat("w", roomLeft+1)})
	bob := joe.node("bob", "data")
	onFullDisk(t, func() {
		if _, err := bob.tryStart(t.Context(), ""); err == nil {
			t.Error("it has started")
		}
	})
	bob.start("")
	same(t, bob.aside(), nil)
}

func TestAnExitInMidRewriteCompletesNoWrite(t *testing.T) {
	for left, want := range (texts{"": "[1]", "[2,": "[1]", "[2] // two": "[2] // two"}) {
		n, r := running(t, texts{"data/a.json": "[1]"})
		n.write(texts{"data/a.json": left})
		r.Close(t.Context(), false)
		n.commits(texts{"data/a.json": want})
	}
}

func TestASlowSaveAfterSIGTERMIsKept(t *testing.T) {
	for signalIn, want := range map[time.Duration]string{0: "short", time.Hour: "a long text"} {
		n, r := running(t, texts{"data/a": "a long text"})
		end := dead{terminated: time.Now().Add(signalIn)}
		file := n.openFile("data/a", os.O_TRUNC)
		fmt.Fprint(file, "short")
		for range 3 {
			n.holds()
		}
		r.Started(end)
		check(t, file.Close())
		r.Close(t.Context(), true)
		n.commits(texts{"data/a": want})
		n.sh("grep -r 'a long text' data " + worker.AsideDir)
	}
}

func TestASuccessorWaitsForTheRepair(t *testing.T) {
	n, r := running(t, texts{"data/a.json": "[1]"})
	n.write(texts{"data/a.json": ""})
	r.Started(dead{})
	_, _ = n.tryStart(soon(t), "")
	r.Close(t.Context(), true)
	n.start("")
	same(t, n.disk("data"), texts{"a.json": "[1]"})
}

func TestLinesOfJSONAreNotTorn(t *testing.T) {
	n, _ := running(t, texts{"data/a": "[1]\n"})
	fmt.Fprint(n.openFile("data/a", os.O_TRUNC), "[2]\n[3]\n")
	n.commits(texts{"data/a": "[2]\n[3]\n"})
}

func TestARestoreToALowerRevisionEndsTheClaim(t *testing.T) {
	n, _ := running(t, texts{"data/a": "1"})
	backup := newCluster(t)
	backup.must(&fsm.Renew{Generation: 7})
	backup.node("joe", "data")
	n.machine = backup.machine
	if _, err := n.tryStart(soon(t), ""); err == nil {
		t.Error("a copy runs under a claim that commits nothing")
	}
}

func TestAFolderMayBeAheadOfARecoveredState(t *testing.T) {
	n, r := running(t, texts{"data/a": "1"})
	r.Close(t.Context(), false)
	n.sh(`printf 2 >data/a; sed -i 's/"rev":/&9/' .botnode-files`)
	n.start("")
	n.commits(texts{"data/a": "2"})
}

func TestAFirstCutOutlivesTheStartTimeout(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.write(texts{"data/a": "1"})
	starting, timeOut := context.WithCancel(t.Context())
	n.intercept(func(cmd fsm.Command, apply func()) error {
		if fsm.KindOf(cmd) == fsm.KindOf(new(fsm.WriteFiles)) && starting.Err() == nil {
			timeOut()
			return context.DeadlineExceeded
		}
		apply()
		return nil
	})
	_, _ = n.tryStart(starting, "")
	n.commits(texts{"data/a": "1"})
}

// Only its journal shows that an encrypted file is a database.
func TestADatabaseNeverStandsInWithoutItsJournal(t *testing.T) {
	page := func(text string) string { return strings.Repeat(text, smallestPage) }
	n, r := running(t, texts{"data/x": page("1") + page("1")})
	c, file := r.(*run).folder.newCut(n.files().Set), n.openFile("data/x", 0)
	n.write(texts{"data/x-journal": "the old pages"})
	fmt.Fprint(file, page("2"))
	_, err := c.round()
	check(t, err)
	fmt.Fprint(file, page("2"))
	check(t, os.Remove(n.at("data/x-journal")))
	check(t, c.take(t.Context()))
	if string(c.set.Contents("data/x").Bytes()) != page("2")+page("2") {
		t.Error("the cut has half a transaction, and no journal")
	}
}

func TestAnEditBesideAReleasesFileIsKept(t *testing.T) {
	for _, crashed := range []bool{false, true} {
		n := newCluster(t).node("joe", "a.txt")
		n.o.times.tick = 5 * time.Millisecond
		r := n.start("r1")
		n.sh("printf 1 >t; touch -t 200001010000 t; mv t r1/a.txt")
		wait.Until(t, "the file is in the home", func() bool { return exists(n.at("a.txt")) })
		if crashed {
			n.crash()
		}
		n.sh("printf edited >t; mv t a.txt")
		r.Close(t.Context(), false)
		n.start("r1")
		n.sh("grep -r edited " + worker.AsideDir)
	}
}

func TestACrashOfTwoReleasesKeepsTheLastWrite(t *testing.T) {
	n := newCluster(t).node("joe", "a.txt")
	n.start("r1")
	n.start("r2")
	n.sh("printf 1 >t; touch -t 200001010000 t; mv t r2/a.txt; printf 2 >t; mv t r1/a.txt")
	n.commits(texts{"a.txt": "2"})
	n.crash()
	n.start("r2")
	n.commits(texts{"a.txt": "2"})
}

func TestAPlaceholderIsNoData(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.write(texts{"data/.gitkeep": "", "data/.gitignore": "*"})
	if n.o.Paths.HasFiles(n.home) {
		t.Error("a fresh checkout may supply the first files")
	}
	n.write(texts{"data/a": "1"})
	n.start("").Close(t.Context(), false)
	n.sh("rm data/*")
	n.start("")
	if n.committed()["data/a"] != "1" {
		t.Error("an emptied folder has replaced the cluster's")
	}
}
