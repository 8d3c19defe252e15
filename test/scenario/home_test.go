//go:build unix

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// awaitPlaces waits until the worker, its shard and the leader are on three given nodes.
func (c *cluster) awaitPlaces(worker, shard, leader string) {
	c.T.Helper()
	c.awaitWorker("the worker on "+worker+", its shard on "+shard+", the leader on "+leader, func(w *api.Worker) bool {
		return w.Node == worker && c.Shard(0).Owner == shard && c.Leader() == leader
	})
}

func (c *cluster) nothingMovesFor(d time.Duration) {
	c.T.Helper()
	places := func() []any {
		w := c.Bot().Worker
		active := slices.IndexFunc(w.Copies, func(c api.WorkerCopy) bool { return c.State == "active" })
		return []any{w.Copies[max(active, 0)].ID, w.Crashes, c.Shard(0).Epoch, c.Status().Term}
	}
	before := places()
	time.Sleep(d) // on the virtual clock
	if after := places(); !slices.Equal(before, after) {
		c.T.Errorf("the process, its crashes, the shard's epoch and the term were %v, and are %v", before, after)
	}
}

func clusterWithHome(t *testing.T, script testworker.Script) *cluster {
	t.Helper()
	c := clusterWithWorker(t, script, []string{"--placement", "prefer:robert", "--failback"})
	c.awaitPlaces("robert", "robert", "robert")
	return c
}

func TestWorkerReturnsHomeAndTheClusterFollows(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, idleBot)
		c.OK("joe", "files", "add", "data/")
		var waits []time.Duration
		for range 2 {
			c.Kill9("robert")
			c.awaitPlaces("joe", "joe", "joe")
			c.matches("mike", "runs on node joe, away from its home node robert", "status")
			c.Restart("robert")
			restarted := time.Now()
			c.awaitWorker("its return", func(w *api.Worker) bool { return w.Node == "robert" })
			waits = append(waits, time.Since(restarted))
			c.awaitPlaces("robert", "robert", "robert")
		}
		if waits[0] < 9*time.Second || waits[1] < waits[0]*3/2 {
			t.Errorf("a home that keeps dying got the worker back after %v", waits)
		}
		c.lacks(c.OK("mike", "status"), "away from")
		c.OneSessionEach()
	})
}

// clusterWithPlainHome has the settings of `botnode setup`: a home, and no failback.
func clusterWithPlainHome(t *testing.T, script testworker.Script) *cluster {
	t.Helper()
	c := clusterWithWorker(t, script, []string{"--placement", "prefer:robert"})
	c.OK("joe", "restart") // the worker has started before robert joined
	c.awaitPlaces("robert", "robert", "robert")
	return c
}

// rebootHome has the worker fail over to joe, and returns when robert could run it again.
func (c *cluster) rebootHome() {
	c.T.Helper()
	c.Kill9("robert")
	c.awaitPlaces("joe", "joe", "joe")
	c.Restart("robert")
	c.waitForSupervisors("robert")
}

func TestWorkerReturnsAtItsNextRestart(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var newest atomic.Pointer[testworker.Process]
		var starts atomic.Int32
		c := clusterWithPlainHome(t, func(p *testworker.Process) {
			newest.Store(p)
			starts.Add(1)
			idleBot(p)
		})
		for _, restart := range []func(){
			func() { c.OK("mike", "restart") },
			func() { newest.Load().Kill() },
		} {
			c.rebootHome()
			c.nothingMovesFor(45 * time.Second)
			c.matches("mike", "(?s)away from its home node robert.*returns at its next restart", "status")
			if p := c.Problem("mike", "worker_away"); p.Code != "" {
				t.Errorf("a bot that doesn't need its home has the problem: %s", p.Message)
			}
			before := starts.Load()
			restart()
			c.awaitPlaces("robert", "robert", "robert")
			c.nothingMovesFor(25 * time.Second)
			if n := starts.Load() - before; n != 1 {
				t.Errorf("the return has taken %d starts", n)
			}
		}
		c.OneSessionEach()
	})
}

func TestWorkerReturnsByItselfForItsDatabase(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithPlainHome(t, func(p *testworker.Process) {
			if _, err := os.Stat(filepath.Join(p.Dir, ".env")); err != nil {
				_ = os.WriteFile(filepath.Join(p.Dir, ".env"), []byte("DB=redis://:hush@localhost"), 0o600)
			}
			idleBot(p)
		})
		c.OK("joe", "files", "add", ".env")
		c.OK("joe", "config", "set", "failback_if_needed=false")
		c.rebootHome()
		c.nothingMovesFor(25 * time.Second)
		c.matches("mike", "(?s)localhost or a unix socket in DB.*at its next restart", "status")
		if p := c.Problem("mike", "worker_away"); p.Code == "" || strings.Contains(p.Message, "hush") {
			t.Errorf("the problem is %+v", p)
		}
		c.OK("joe", "config", "set", "failback_if_needed=default")
		c.matches("joe", "returns by itself in up to 10", "status")
		c.awaitPlaces("robert", "robert", "robert")
	})
}

func TestHomeThatCannotStartTheBotIsTriedOnce(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var brokenDir atomic.Value
		var tries atomic.Int32
		c := clusterWithHome(t, func(p *testworker.Process) {
			if brokenDir.Load() == p.Dir {
				tries.Add(1)
				p.Exit(3)
			}
			idleBot(p)
		})
		brokenDir.Store(c.Nodes["robert"].Home)
		c.Kill9("robert")
		c.Restart("robert")
		c.awaitWorker("a failed return", func(w *api.Worker) bool { return w.Home.FailedMoves["robert"] != "" })
		c.awaitPlaces("joe", "joe", "joe")
		c.nothingMovesFor(90 * time.Second)
		p := c.Problem("mike", "worker_home_failed")
		c.Wants("the tries", int(tries.Load()), 1, p.Message+p.Hint, "failed on robert: exit status 3", "botnode restart")
		c.Refused("mike", 1, []string{"exit status 3"}, "takeover", "--to", "robert")
		c.OK("mike", "takeover", "--release")
		c.OK("mike", "wait", "--for", "worker")
		brokenDir.Store("")
		c.matches("mike", "active on robert", "restart")
	})
}

func TestCrashingBotStaysOnItsMachine(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var newest atomic.Pointer[testworker.Process]
		c := clusterWithWorker(t, func(p *testworker.Process) {
			newest.Store(p)
			idleBot(p)
		}, nil)
		machine := newest.Load().Dir
		for crashes := range uint64(5) {
			newest.Load().Kill()
			c.awaitWorker("the next process", func(w *api.Worker) bool { return w.Crashes == crashes+1 })
			if newest.Load().Dir != machine {
				t.Fatalf("the bot has moved after %d crashes", crashes+1)
			}
		}
	})
}

func TestOperatorsOrdersWinOverTheWorker(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, idleBot)
		c.OK("joe", "leader", "transfer", "--to", "joe")
		c.OK("joe", "shard", "move", "0", "--to", "mike")
		c.nothingMovesFor(70 * time.Second)
		c.matches("joe", "the worker is active on mike", "takeover", "--to", "mike")
		c.nothingMovesFor(30 * time.Second)
		c.OK("joe", "leader", "transfer", "--to", "mike")
		c.OK("joe", "takeover", "--release")
		c.awaitPlaces("robert", "robert", "robert")

		c.OK("joe", "config", "set", "follow_worker=false")
		c.OK("joe", "config", "set", "placement=prefer:joe")
		c.awaitPlaces("joe", "joe", "robert")
		c.nothingMovesFor(15 * time.Second)
	})
}

func TestLeadershipStaysWhileANodeIsSilent(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithPlainHome(t, idleBot)
		heal := c.Break([]string{"mike"}, []string{"joe", "robert"}, memnet.Link{Cut: true})
		c.idleFor(5 * time.Second)
		c.OK("robert", "config", "set", "placement=prefer:joe")
		c.idleFor(20 * time.Second)
		st, err := c.StatusAt("joe")
		c.Must(err)
		if worker := st.Bots[0].Worker.Node; worker != "joe" || st.Leader.ID != "robert" {
			t.Errorf("the worker is on %s, and %s leads", worker, st.Leader.ID)
		}
		heal()
		c.awaitPlaces("joe", "joe", "joe")
	})
}

func TestLeadershipFollowsNoSlowLine(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, idleBot)
		heal := c.Break([]string{"robert"}, []string{"joe", "mike"}, memnet.Link{Delay: 300 * time.Millisecond})
		c.awaitWorker("another leader", func(w *api.Worker) bool {
			return w.Node == "robert" && c.Leader() != "robert"
		})
		c.idleFor(5 * time.Second) // an election over that line may cost robert the worker, which then returns
		c.awaitPlaces("robert", "robert", c.Leader())
		c.nothingMovesFor(80 * time.Second)
		heal()
		c.awaitPlaces("robert", "robert", "robert")
	})
}
