//go:build unix

package scenario

import (
	"slices"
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
