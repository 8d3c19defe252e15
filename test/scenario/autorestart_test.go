//go:build unix

package scenario

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// leakingBot takes 2 MiB more each second, if it has a shard.
func leakingBot(shard int) testworker.Script {
	return func(p *testworker.Process) {
		p.Go(func() {
			for p.Shards.IsZero() || p.Shards.HasShard(shard) {
				p.Sleep(time.Second)
				p.Leaked.Add(2 << 20)
			}
		})
		idleBot(p)
	}
}

// awaitWorker waits for up to three minutes until the worker is active, and as wanted.
func (c *cluster) awaitWorker(what string, isWanted func(*api.Worker) bool) {
	c.T.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		w := c.Bot().Worker
		if w.State == api.WorkerActive && isWanted(w) {
			return
		}
		if time.Now().After(end) {
			c.T.Fatalf("%s: %+v", what, w)
		}
	}
}

func TestMemoryLimitRestartsAndSaysWhy(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, leakingBot(0), nil)
		c.OK("mike", "config", "set", "worker_max_memory=150M")
		c.matches("joe", `worker_max_memory +150MiB`, "config", "get")
		c.awaitWorker("a restart", func(w *api.Worker) bool { return w.Started == 1 && w.Crashes == 0 })
		const why = `the bot used 1\d\dMiB of memory, and worker_max_memory is 150MiB`
		c.matches("joe", "last automatic restart: .*, because "+why, "status")
		c.matches("joe", "restarting in order: "+why, "logs")
		wait.For(t, "the timeline", func() error {
			var overview api.Overview
			c.Must(c.Request(http.MethodGet, "joe", "/v1/overview", nil, &overview))
			isRestart := func(h api.Happening) bool { return h.Kind == "auto_restart" && h.Code == "worker_max_memory" }
			return wait.That(slices.ContainsFunc(overview.Timeline, isRestart), "%+v", overview.Timeline)
		})

		c.OK("mike", "config", "set", "worker_max_memory=50MiB")
		time.Sleep(time.Minute) // in which no restart may come
		p := c.Problem("robert", "worker_memory_limit_low")
		c.Wants("the problem", 0, 0, p.Message+p.Hint, "is only 50MiB", "`botnode config set worker_max_memory=")
		if w := c.Bot().Worker; w.Version != 1 {
			t.Errorf("%+v", w)
		}
		c.OK("mike", "config", "set", "worker_max_memory=off")
		c.WaitAll("no problem", func(st api.Status) error {
			return wait.That(len(st.Problems) == 0, "%+v", st.Problems)
		})
	})
}

func TestSettingsRestartASpreadBot(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, leakingBot(1), nil)
		c.OK("mike", "config", "set", "worker_parts=2/2")
		c.awaitWorker("the parts", func(w *api.Worker) bool { return len(w.Parts) == 2 && w.Restart == nil })
		before := c.Bot().Worker
		restarts := func(want ...uint64) func(*api.Worker) bool {
			return func(w *api.Worker) bool {
				got := []uint64{w.Parts[0].Started - before.Parts[0].Started,
					w.Parts[1].Started - before.Parts[1].Started}
				return slices.Equal(got, want) && w.Crashes == 0
			}
		}
		c.OK("mike", "config", "set", "worker_max_memory=150M")
		c.awaitWorker("only the part that leaks", restarts(0, 1))
		c.OK("mike", "config", "set", "worker_max_memory=off", "worker_restart_at="+onceAt(nextMinute()))
		c.awaitWorker("each part", restarts(1, 2))
		time.Sleep(time.Minute) // in which no restart may come
		c.awaitWorker("each part once", restarts(1, 2))
	})
}

// nextMinute returns a full minute that is at least five seconds away.
func nextMinute() time.Time { return time.Now().Add(65 * time.Second).Truncate(time.Minute).UTC() }

// onceAt returns a daily schedule as pm2 takes it.
func onceAt(at time.Time) string { return fmt.Sprintf("0 %d %d * * *", at.Minute(), at.Hour()) }

func TestScheduledRestartOutlastsAnElection(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, idleBot, nil)
		leader := c.Other(c.Bot().Worker.Node)
		c.Lead(leader)
		at := nextMinute()
		c.OK("mike", "config", "set", "worker_restart_at="+onceAt(at))
		c.matches("joe", "next scheduled restart: ", "status")
		time.Sleep(time.Until(at) - 50*time.Millisecond)
		c.Kill9(leader)
		time.Sleep(70 * time.Second) // in which only one restart may come
		if w := c.Bot().Worker; w.Version != 1 || w.Started != 1 || w.Crashes != 0 || w.LastAutoRestart == nil {
			t.Errorf("%+v", w)
		}
	})
}

// heartbeatMonitor stands for Healthchecks or Uptime Kuma.
type heartbeatMonitor struct {
	url    string
	answer atomic.Pointer[http.HandlerFunc]

	mu    sync.Mutex
	calls []time.Time
}

func (c *cluster) newMonitor() *heartbeatMonitor {
	ln := c.Listen()
	const target = "/api/push/open-sesame?status=up&msg=OK&ping="
	m := &heartbeatMonitor{url: "http://" + ln.Addr().String() + target}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || r.RequestURI != target {
			c.T.Errorf("the call is %s %s", r.Method, r.RequestURI)
		}
		m.mu.Lock()
		m.calls = append(m.calls, time.Now())
		m.mu.Unlock()
		if answer := m.answer.Load(); answer != nil {
			(*answer)(w, r)
		}
	})}
	go func() { _ = server.Serve(ln) }()
	c.T.Cleanup(func() { _ = server.Close() })
	return m
}

// callsWithin waits for a time, and returns the number of calls in it.
func (m *heartbeatMonitor) callsWithin(d time.Duration) int {
	from := time.Now()
	time.Sleep(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(m.calls), from.After))
}

func (c *cluster) setHeartbeat(url string) {
	res := c.Pipe(url+"\n", "joe", "config", "set", "heartbeat_url")
	c.Wants("config set", res.Code, 0, res.Stdout+res.Stderr, "once a minute")
}

func TestHeartbeatIsCalledOnlyWhileTheBotIsUp(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		var crashes atomic.Bool
		c := clusterWithWorker(t, func(p *testworker.Process) {
			p.Go(func() {
				for p.Sleep(2 * time.Second); !crashes.Load(); {
					p.Sleep(2 * time.Second)
				}
				p.Exit(1)
			})
			p.Serve(discord.IntentGuilds, func(*testworker.Event) error { return nil })
		}, nil)
		m := c.newMonitor()
		expect := func(what string, d time.Duration, want int) {
			t.Helper()
			if got := m.callsWithin(d); got != want {
				t.Errorf("%s: %d calls in %v, want %d", what, got, d, want)
			}
		}
		c.setHeartbeat(m.url)
		expect("three nodes", 110*time.Second, 2)
		c.OK("joe", "stop")
		expect("stopped", 20*time.Second, 0)
		resumed := make(chan struct{})
		go func() {
			defer close(resumed)
			expect("up again", 4*time.Second, 1)
		}()
		c.OK("joe", "resume")
		<-resumed
		crashes.Store(true)
		expect("crashing", 80*time.Second, 0)
	})
}

func TestFailingHeartbeatKeepsItsURLSecret(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := failingCluster(t) // a bot with handlers in Go
		c.Three()
		m := c.newMonitor()
		c.Refused("joe", 2, []string{"is a secret"}, "config", "set", "heartbeat_url="+m.url)
		c.Refused("joe", 2, []string{"is a secret"}, "config", "set", "heartbeat_url", m.url)
		for want, answer := range map[string]http.HandlerFunc{
			"status 404": http.NotFound,
			"redirects": func(w http.ResponseWriter, r *http.Request) {
				http.Redirect(w, r, "/login", http.StatusFound)
			},
			"doesn't know": func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "OK (not found)") },
			"the connection failed": func(w http.ResponseWriter, r *http.Request) {
				conn, _, _ := http.NewResponseController(w).Hijack()
				_, _ = io.WriteString(conn, "open-sesame\r\n\r\n")
				_ = conn.Close()
			},
		} {
			c.OK("joe", "config", "set", "heartbeat_url=off")
			c.WaitAll("no problem", func(st api.Status) error {
				return wait.That(len(st.Problems) == 0, "%+v", st.Problems)
			})
			m.answer.Store(&answer)
			c.setHeartbeat(m.url)
			c.matches(c.Follower(), "couldn't be called: .*"+want, "status")
			c.lacks(c.Get("joe", "/v1/status"), "sesame")
		}
		m.answer.Store(nil)
		if calls := m.callsWithin(12 * time.Second); calls != 1 || c.Problem("joe", "heartbeat_failed").Code != "" {
			t.Errorf("%d calls, and %+v", calls, c.Status().Problems)
		}
		c.matches("mike", `heartbeat_url +\[hidden\]`, "config", "get")
		c.Say(0, "private, and quotes "+m.url)
		c.waitErrors("joe", 1)
		for _, path := range []string{"/v1/config", "/v1/status", "/v1/overview", "/v1/errors"} {
			c.lacks(c.Get("joe", path), "sesame")
		}
		for _, id := range c.Alive() {
			c.lacks(c.Nodes[id].Proc.Log(), "sesame")
		}

		leader := c.Leader()
		c.Kill9(leader)
		if calls := m.callsWithin(20 * time.Second); calls != 1 {
			t.Errorf("the next leader has made %d calls", calls)
		}
		c.Kill9(c.Follower())
		if calls := m.callsWithin(70 * time.Second); calls != 0 {
			t.Errorf("%d calls without a quorum", calls)
		}
	})
}
