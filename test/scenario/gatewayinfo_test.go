//go:build unix

package scenario

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	gatewayBotRoute = "GET /gateway/bot"
	// always is the Count of a fault that lasts.
	always = 1 << 30
)

// limitedFor has Discord answer the requests of a bucket with 429.
func limitedFor(bucket string, length time.Duration) sim.Fault {
	return sim.Fault{Kind: "rest_429", Bucket: bucket, MS: int(length.Milliseconds()), Count: always}
}

// endSessions has Discord end all sessions, and waits until it has seen a number of IDENTIFYs in all.
func (c *cluster) endSessions(identifies int) {
	c.T.Helper()
	c.Inject(sim.Fault{Kind: "close", Code: 4009})
	c.waitIdentifies(identifies)
}

func (c *cluster) waitIdentifies(want int) {
	c.T.Helper()
	wait.For(c.T, "new sessions", func() error {
		got := c.Summary().Identifies
		return wait.That(got == want, "%d IDENTIFYs, want %d", got, want)
	})
	c.WaitServed()
}

// waitFinding waits until each node's status has a problem or a note with a code, and with words in its message.
func (c *cluster) waitFinding(code string, words ...string) {
	c.T.Helper()
	c.WaitAll(code, func(st api.Status) error {
		all := slices.Concat(st.Problems, st.Notes)
		isIt := func(p api.Problem) bool {
			isMissing := func(word string) bool { return !strings.Contains(p.Message, word) }
			return p.Code == code && !slices.ContainsFunc(words, isMissing)
		}
		return wait.That(slices.ContainsFunc(all, isIt), "%+v", all)
	})
}

func TestSessionsBeginWithoutGetGatewayBot(t *testing.T) {
	ban := limitedFor("gateway.bot", 24*time.Hour)
	ban.Scope = "ban"
	for name, tt := range map[string]struct {
		fault sim.Fault
		most  time.Duration
	}{
		"limited for a day": {limitedFor("gateway.bot", 24*time.Hour), 2 * time.Second},
		"banned for a day":  {ban, 15 * time.Second},
		"failing":           {sim.Fault{Kind: "rest_error", Bucket: "gateway.bot", Count: always}, 7 * time.Second},
		"silent":            {sim.Fault{Kind: "rest_hang", Bucket: "gateway.bot", Count: always}, 17 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				c := newCluster(t, testcluster.FewGuilds(1))
				c.Three()
				time.Sleep(6 * time.Second) // Discord's wait between two IDENTIFYs
				c.Inject(tt.fault)
				c.Lead(c.Follower()) // a new leader reads the budget before its first permit
				begun := time.Now()
				c.endSessions(2)
				t.Logf("a new session after %v", time.Since(begun))
				c.AtMost("the wait for a session", time.Since(begun), tt.most)
				c.Answers(5)
				c.waitFinding("gateway_info_unread", gatewayBotRoute, "998 of 1000")
			})
		})
	}
}

func TestStoredBudgetIsKeptUntilGetGatewayBotAnswers(t *testing.T) {
	run(t, func(t *testing.T) {
		const limit = 2 * time.Minute
		o := testcluster.FewGuilds(1)
		o.SessionStarts = 7 // two more than the reserve
		c := newCluster(t, o)
		c.Three()
		c.Inject(limitedFor("gateway.bot", limit))
		c.Lead(c.Follower())
		c.endSessions(2)
		c.Inject(sim.Fault{Kind: "close", Code: 4009})
		time.Sleep(limit / 2)
		if got := c.Summary().Identifies; got != 2 {
			t.Errorf("%d IDENTIFYs: the reserve is being used", got)
		}
		c.waitFinding("shards_not_ready", gatewayBotRoute, "used up")

		c.Inject(sim.Fault{Kind: "clear"})
		time.Sleep(limit)
		c.WaitAll("the route has answered", func(st api.Status) error {
			namesRoute := func(p api.Problem) bool { return strings.Contains(p.Message, gatewayBotRoute) }
			all := slices.Concat(st.Problems, st.Notes)
			return wait.That(!slices.ContainsFunc(all, namesRoute), "%+v", all)
		})
		if got := c.Summary().Statuses[http.StatusTooManyRequests]; got != 1 {
			t.Errorf("Discord has had to answer %d requests with 429, want 1", got)
		}
	})
}

func TestFirstStartWaitsForGetGatewayBot(t *testing.T) {
	run(t, func(t *testing.T) {
		const limit = time.Minute
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Inject(limitedFor("gateway.bot", limit))
		c.Start("joe", "--bootstrap")
		c.waitFinding("shards_not_ready", gatewayBotRoute, "rate limited until", "no earlier answer")
		c.Inject(sim.Fault{Kind: "clear"})
		time.Sleep(limit)
		c.waitIdentifies(1)
	})
}

func TestAllNodesStartWhileGetGatewayIsLimited(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Three()
		c.Inject(limitedFor("gateway", 24*time.Hour))
		c.switchOff(time.Hour)
		c.Inject(sim.Fault{Kind: "expire"})
		c.restart(c.IDs()...)
		c.waitIdentifies(2)
	})
}

func TestWorkerStartsWhileGetGatewayBotIsLimited(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		messages := make(chan struct{}, 1)
		script := func(p *testworker.Process) {
			if err := p.Request(new(testworker.Event), http.MethodGet, "/gateway/bot", nil); err != nil {
				p.Exit(1) // as discord.js does
				return
			}
			p.Serve(discord.IntentGuilds|discord.IntentGuildMessages, func(e *testworker.Event) error {
				if e.Type == discord.EventMessageCreate {
					messages <- struct{}{}
				}
				return nil
			})
		}
		c := clusterWithWorker(t, script, nil)
		before := c.Summary().Identifies
		c.Inject(limitedFor("gateway.bot", 24*time.Hour))
		c.switchOff(time.Hour)
		c.Inject(sim.Fault{Kind: "expire"})
		c.restart(c.IDs()...)
		c.waitIdentifies(before + 1)
		c.OK("joe", "wait", "--for", "worker")
		c.Say(0, "hello")
		wait.Until(t, "the worker gets the message", func() bool { return len(messages) > 0 })
		c.waitFinding("gateway_info_unread", gatewayBotRoute, "rate limited until")
	})
}
