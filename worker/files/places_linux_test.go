package files

import (
	"os"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

func TestWhatAProgramDoesToItsLinksReachesTheNextRelease(t *testing.T) {
	for script, want := range map[string]texts{
		"printf 2 >a.txt; printf 2 >data/b":        {"a.txt": "2", "data/b": "2"},
		"printf 2 >t; mv t a.txt":                  {"a.txt": "2", "data/b": "1"},
		"rm a.txt":                                 {"data/b": "1"},
		"rm a.txt; printf 2 | tee a.txt a.txt-wal": {"a.txt": "2", "a.txt-wal": "2", "data/b": "1"},
		"rm -r data; mkdir data; printf 2 >data/c": {"a.txt": "1", "data/c": "2"},
	} {
		for _, end := range []string{"exit", "overlap", "crash", "crash and lose the release"} {
			t.Run(end, func(t *testing.T) {
				t.Parallel()
				t.Log(script)
				n := newCluster(t).node("joe", "data", "a.txt")
				n.write(texts{"a.txt": "1", "data/b": "1"})
				r := n.start("r1")
				n.sh("cd r1; " + script)
				n.commits(want)
				switch end {
				case "exit":
					r.Close(t.Context(), false)
				case "overlap":
					n.start("r2")
					r.Close(t.Context(), false)
				case "crash":
					n.crash()
				default:
					n.crash()
					n.sh("rm -r r1")
				}
				n.start("r2")
				n.sh("rm -rf r1")
				n.commits(want)
				for _, path := range []string{"a.txt", "data/b", "data/c"} {
					if b, _ := os.ReadFile(n.at("r2/" + path)); string(b) != want[path] {
						t.Errorf("%s has %q", path, b)
					}
				}
			})
		}
	}
}

func TestARenameIsMirroredAndSurvivesACrash(t *testing.T) {
	n := newCluster(t).node("joe", "a.txt")
	n.o.times.tick = 5 * time.Millisecond
	n.start("r1")
	n.sh("printf 1 >t; mv t r1/a.txt")
	wait.Until(t, "the file is in the home", func() bool { return exists(n.at("a.txt")) })
	n.crash()
	n.sh("printf 2 >t; mv t r1/a.txt")
	n.start("r1")
	same(t, n.committed(), texts{"a.txt": "2"})
	same(t, n.aside(), nil)
}

func TestAMovedPathIsReplicatedFromItsRelease(t *testing.T) {
	n := newCluster(t).node("joe", "data", "a.txt")
	const release = worker.ReleasesDir + "/node-joe/1-1/app"
	n.sh("mkdir -p " + release + "/data; ln -s " + release + " r1; ln -s $PWD/r1/data $PWD/r1/a.txt .")
	n.must(&fsm.Offer{ConsumerRef: consumer, Copy: fsm.Copy{ID: 1, Node: n.Self(), Supervisor: 1}})
	r, err := n.Open(t.Context(), &worker.Place{Dir: n.at("r1"), Files: n.replicated(), Moved: n.replicated()})
	check(t, err)
	for script, want := range map[string]string{
		"rm -r r1/data; mkdir r1/data":                           "the folder is made anew",
		"rm -f data a.txt; mkdir data; printf stale | tee a.txt": "the links at home are replaced",
	} {
		n.sh("rm -rf data; " + script + "; printf '" + want + "' | tee t >r1/data/a; mv t r1/a.txt")
		n.commits(texts{"data/a": want, "a.txt": want})
	}
	r.Close(t.Context(), false)
	check(t, n.AwaitEnd(t.Context()))
	n.sh("test -d r1/data -a ! -L r1/data -a ! -L r1/a.txt")
	same(t, n.aside(), nil)
}

func TestADeployByHandMayRepointTheHome(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.sh("mkdir r1 r2 r3; ln -s ../shared r1/data; ln -s ../shared r2/data; ln -s r1 current")
	n.o.Home = n.at("current")
	first := n.start("current")
	n.sh("ln -sfn r2 current")
	n.start("current")
	first.Close(t.Context(), false)
	n.sh("rm -r r1; printf 1 >r2/data/a; ln -sfn r3 current")
	if _, err := n.tryStart(t.Context(), "current"); err == nil {
		t.Error("two copies run with different files")
	}
	n.commits(texts{"data/a": "1"})
}

func TestARootOnAnotherFileSystem(t *testing.T) {
	disk, err := os.MkdirTemp("/dev/shm", "botnode")
	if err != nil {
		t.Skipf("it needs /dev/shm as a second file system: %v", err)
	}
	defer os.RemoveAll(disk)
	joe, _ := running(t, texts{"data/a": "1"})
	bob := joe.node("bob", "data")
	bob.sh("ln -s " + disk + "/d data; mkdir " + disk + "/d; printf 0 >data/old")
	r := bob.start("r1")
	bob.sh("cd r1; rm data; mkdir data; printf 2 >data/b")
	r.Close(t.Context(), false)
	bob.commits(texts{"data/b": "2"})
	same(t, bob.disk("data"), texts{"b": "2"})
	same(t, bob.aside(), texts{"data/old": "0", "data/a": "1"})
}

func TestCopyAll(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.sh("mkdir -p a/b; printf 1 >a/b/c; chmod +x a/b/c; ln -s b/c a/link")
	check(t, copyAll(n.at("a"), n.at("z")))
	n.sh("test -L z/link; test -x z/link; cmp a/b/c z/b/c")
}
