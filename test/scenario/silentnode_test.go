//go:build unix

package scenario

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// launches records the processes of a worker.
type launches struct {
	mu  sync.Mutex
	all []launch
}

type launch struct {
	*testworker.Process
	at time.Time
	// isBesideAnother means that an earlier process was running at that time.
	isBesideAnother bool
}

// of returns a script that records its process, and then runs another script.
func (l *launches) of(script testworker.Script) testworker.Script {
	return func(p *testworker.Process) {
		isBesideAnother := slices.ContainsFunc(l.after(time.Time{}), launch.Runs)
		l.mu.Lock()
		l.all = append(l.all, launch{p, time.Now(), isBesideAnother})
		l.mu.Unlock()
		script(p)
	}
}

func (l *launches) after(t time.Time) []launch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.all), func(x launch) bool { return x.at.Before(t) })
}

// slowLine adds a delay to all that robert sends, and another to all that it gets.
func slowLine(out, in time.Duration) func(*cluster) (heal func()) {
	return func(c *cluster) func() {
		self := []int{c.Nodes["robert"].Machine}
		others := []int{c.Nodes["joe"].Machine, c.Nodes["mike"].Machine, testcluster.Discord}
		healOut := c.System.Break(memnet.Fault{From: self, To: others, Link: memnet.Link{Delay: out}})
		healIn := c.System.Break(memnet.Fault{From: others, To: self, Link: memnet.Link{Delay: in}})
		return func() {
			healOut()
			healIn()
		}
	}
}

func unplug(c *cluster) (heal func()) { return c.Unplug("robert") }

func TestWorkerOutlastsItsNodesTrouble(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		begin    func(*cluster) (heal func())
		commands int // two a second, while it lasts
	}{
		"what it sends takes 300 ms longer":  {slowLine(300*ms, 0), 24},
		"what it gets takes 300 ms longer":   {slowLine(0, 300*ms), 24},
		"its round trips take 300 ms longer": {slowLine(150*ms, 150*ms), 24},
		"it is silent for two seconds":       {unplug, 4},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var processes launches
			c := clusterWithHome(t, processes.of(replyingBot))
			begun := time.Now()
			const rounds = 2 // the node leads in the first, and no longer in the second
			for range rounds {
				heal := tt.begin(c)
				c.useCommands(tt.commands)
				heal()
				c.idleFor(15 * time.Second)
			}
			if n := len(processes.after(begun)); n > 0 {
				t.Errorf("the worker was restarted %d times", n)
			}
			if answers := len(c.Visible("done")); answers != rounds*tt.commands {
				t.Errorf("%d commands have %d answers", rounds*tt.commands, answers)
			}
			c.lacks(c.OK("joe", "errors"), "crash")
		})
	}
}

func TestWhenAWorkerIsGivenAway(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	useless := slowLine(400*ms, 400*ms) // the leader hears the node, but its answers come too late
	kill := func(c *cluster) func() {
		c.Kill9("robert")
		return func() { c.Restart("robert") }
	}
	for name, tt := range map[string]struct {
		setting string
		begin   func(*cluster) (heal func())
		// The worker's next process starts between least and most after the fault. The shard moves within shard.
		least, most, shard time.Duration
	}{
		"a silent node":                 {"", unplug, 3800 * ms, 4800 * ms, 1500 * ms},
		"the wait of 0.4":               {"worker_failover_after=1.25s", unplug, 1050 * ms, 2500 * ms, 1500 * ms},
		"a longer wait":                 {"worker_failover_after=20s", unplug, 19800 * ms, 20800 * ms, 1500 * ms},
		"a node that is dead":           {"worker_failover_after=20s", kill, 0, 200 * ms, 200 * ms},
		"a useless line":                {"", useless, 3800 * ms, 8000 * ms, 8000 * ms},
		"a useless line, a longer wait": {"worker_failover_after=20s", useless, 19800 * ms, 28000 * ms, 8000 * ms},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var processes launches
			c := clusterWithHome(t, processes.of(replyingBot))
			if tt.setting != "" {
				c.OK("joe", "config", "set", tt.setting)
			}
			resumes := len(c.Sim.Ledger().Resumes())
			begun := time.Now()
			heal := tt.begin(c)
			c.idleFor(tt.most + 10*time.Second)
			next := processes.after(begun)
			if len(next) != 1 || next[0].isBesideAnother {
				t.Fatalf("the next processes: %+v", next)
			}
			took := next[0].at.Sub(begun)
			t.Logf("FIGURE the next process starts after %v", took)
			if took < tt.least || took > tt.most {
				t.Errorf("the next process has started after %v, want %v to %v", took, tt.least, tt.most)
			}
			c.AtMost("the shard's move", c.Sim.Ledger().Resumes()[resumes].At.Sub(begun), tt.shard)
			c.answersCommands(2)
			heal()
			c.awaitPlaces("robert", "robert", "robert")
		})
	}
}

func TestStandbyDoesNotWaitForASilentNode(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, replyingBot)
		c.OK("joe", "config", "set", "standby=true", "worker_failover_after=20s")
		c.OK("joe", "restart")
		c.awaitWorker("a standby", func(w *api.Worker) bool {
			return slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Standby && c.State == "ready" })
		})
		c.awaitPlaces("robert", "robert", "robert")
		defer unplug(c)()
		begun := time.Now()
		c.answersCommands(1)
		c.AtMost("the answer", time.Since(begun), 2500*time.Millisecond)
	})
}

func TestWorkerWaitsForItsHomeAfterAnOutage(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		order     []string
		apart     time.Duration
		wantsHome bool
		most      time.Duration // from the last node's start
	}{
		"together":            {[]string{"joe", "mike", "robert"}, 0, true, 3 * time.Second},
		"the home first":      {[]string{"robert", "mike", "joe"}, 2 * time.Second, true, 3 * time.Second},
		"the home last":       {[]string{"joe", "mike", "robert"}, 4 * time.Second, true, 3 * time.Second},
		"the home stays down": {[]string{"joe", "mike"}, 0, false, 8 * time.Second},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var processes launches
			c := clusterWithHome(t, processes.of(replyingBot))
			for _, id := range c.IDs() {
				c.Nodes[id].Proc.Close()
			}
			begun := time.Now()
			for _, id := range tt.order {
				c.idleFor(tt.apart)
				c.Launch(c.Nodes[id])
			}
			allStarted := time.Now()
			c.idleFor(30 * time.Second)
			next := processes.after(begun)
			if len(next) != 1 || (next[0].Dir == c.Nodes["robert"].Home) != tt.wantsHome {
				t.Fatalf("%d processes were started; the worker is on %s", len(next), c.Bot().Worker.Node)
			}
			c.AtMost("the worker's start", next[0].at.Sub(allStarted), tt.most)
		})
	}
}

// A node that restarts beside a running worker must be ready for a failover at once.
func TestRestartedNodeDoesNotWaitForTheHome(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, idleBot)
		c.Kill9("joe")
		c.idleFor(time.Second)
		begun := time.Now()
		c.Restart("joe")
		c.waitForSupervisors("joe")
		c.AtMost("its offer", time.Since(begun), 2*time.Second)
	})
}

func TestWorkerDoesNotReturnHomeDuringABacklog(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var finished atomic.Int32
		var processes launches
		c := clusterWithHome(t, processes.of(func(p *testworker.Process) {
			p.Serve(discord.IntentGuilds|discord.IntentGuildMessages, func(e *testworker.Event) error {
				if e.Type == discord.EventMessageCreate {
					p.Sleep(900 * time.Millisecond)
					finished.Add(1)
				}
				return nil
			})
		}))
		c.OK("joe", "config", "set", "worker_replay=all", "failback_after=2s")
		c.Kill9("robert")
		c.awaitPlaces("joe", "joe", "joe")
		c.OK("joe", "stop")
		const messages = 30
		for range messages {
			_, err := c.Sim.Say(sim.Say{Guild: c.Sim.GuildIDs()[0], Content: "hello"})
			c.Must(err)
			c.idleFor(time.Second)
		}
		c.OK("joe", "resume")
		c.Restart("robert")
		restarted := time.Now()
		c.idleFor(20 * time.Second)
		if n := len(processes.after(restarted)); n > 0 || finished.Load() == messages {
			t.Fatalf("%d restarts, and %d of %d messages are finished", n, finished.Load(), messages)
		}
		c.matches("joe", "when it has worked off its backlog", "status")
		c.awaitPlaces("robert", "robert", "robert")
		c.AtMost("the return", processes.after(restarted)[0].at.Sub(restarted), (messages+5)*time.Second)
	})
}
