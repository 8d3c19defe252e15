package files

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func (c *cluster) leaveOut(paths ...string) {
	f := c.files()
	c.must(&fsm.ChangePaths{Bot: "b", Old: f.Wanted, New: f.Wanted, OldLeftOut: f.LeftOut.Wanted, NewLeftOut: paths})
}

func TestLeftOutPathsStayOnTheirMachines(t *testing.T) {
	joe, r := running(t, texts{"data/a": "1", "data/logs/bot.log": "joe", "data/cache/x": "joe"})
	joe.leaveOut("data/cache", "data/logs/bot.log")
	r.Close(t.Context(), false)
	r = joe.start("")
	changes := joe.current.Load().watcher.count()
	joe.sh("printf 2 >> data/logs/bot.log; printf 2 >> data/cache/x")
	if joe.current.Load().watcher.count() != changes {
		t.Error("an answer would wait for a cut")
	}
	joe.commits(texts{"data/a": "1"})
	r.Close(t.Context(), false)

	mike := joe.node("mike", "data")
	r = mike.start("")
	mike.sh("printf mike > data/cache/y; printf 2 > data/a; rmdir data/logs")
	r.Close(t.Context(), false)
	r = joe.start("")
	joe.commits(texts{"data/a": "2"})

	joe.leaveOut()
	r.Close(t.Context(), false)
	r = joe.start("")
	joe.commits(texts{"data/a": "2", "data/logs/bot.log": "joe2", "data/cache/x": "joe2"})
	same(t, joe.aside(), texts{})
	r.Close(t.Context(), false)
	mike.start("")
	same(t, mike.disk("data"), joe.disk("data"))
	same(t, mike.aside(), texts{"data/cache/y": "mike"})
}

func TestLeavingOutTheNamedPathResumesReplication(t *testing.T) {
	n := newCluster(t).node("joe", "data")
	n.o.times.tick = 5 * time.Millisecond
	r := n.start("")
	for _, step := range []struct{ script, says string }{
		{"mkdir cache; truncate -s 100M $(seq -f cache/%g 6); mv cache data", `"data/cache" has 600 MiB`},
		{"truncate -s 100M data/cache/7; printf 1 > data/a", `"data/cache" has 700 MiB`},
	} {
		n.sh(step.script)
		wait.Until(t, step.says, func() bool { return strings.HasSuffix(n.files().Unreplicated, step.says) })
	}
	n.leaveOut("data/cache")
	r.Close(t.Context(), false)
	n.start("")
	n.commits(texts{"data/a": "1"})
	if why := n.files().Unreplicated; why != "" || !exists(n.at("data/cache/7")) {
		t.Errorf("replication hasn't resumed (%s), or the cache is gone", why)
	}
}

func TestALeftOutFolderReplacesNoLinkOrFile(t *testing.T) {
	for _, script := range []string{"printf mine > big; ln -s ../big data/cache", "printf mine > data/cache"} {
		joe, r := running(t, texts{"data/a": "1"})
		joe.leaveOut("data/cache")
		r.Close(t.Context(), false)
		joe.sh(script)
		mike := joe.node("mike", "data")
		r = mike.start("")
		mike.sh("mkdir data/cache; printf 2 > data/a")
		r.Close(t.Context(), false)
		joe.start("")
		joe.sh("grep -x mine data/cache && grep -x 2 data/a")
	}
}

func TestALateCutLacksAPathThatWasTakenBack(t *testing.T) {
	n, r := running(t, texts{"data/a": "1", "data/log": "only here"})
	n.leaveOut("data/log")
	r.Close(t.Context(), false)
	r = n.start("")
	n.sh("truncate -s 600M data/large")
	check(t, n.Commit(t.Context()))
	n.leaveOut()
	n.endCopies() // as after a lost link
	n.sh("rm data/large")
	r.Close(t.Context(), false)
	if f := n.files(); f.Set.Get("data/log") == nil && len(f.LeftOut.OfSet) == 0 {
		t.Error("the cluster lacks data/log, and doesn't know that")
	}
	n.start("")
	n.commits(texts{"data/a": "1", "data/log": "only here"})
}
