//go:build clients

package clients

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestAtTheSimulator lets libraries judge the simulator. It has Discord's own limits: 200 channels are enough for 40
// answers a second without a 429.
func TestAtTheSimulator(t *testing.T) {
	t.Parallel()
	for _, l := range libraries[:2] {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			c := testcluster.New(t, testcluster.Real{}, sim.Options{
				Guilds: 20, Channels: 10, Shards: 2, IdentifyWindow: 200 * time.Millisecond, AckWindow: wait.Patience,
			})
			cl := launch(t, l, c.Dir, "API="+strings.TrimSuffix(c.Sim.APIURL(), "/v10"), "TOKEN="+c.Token)
			defer cl.end(t)
			judge(t, c)
		})
	}
}

// judge is the same trial for every library: connect, answer, survive.
func judge(t *testing.T, c *testcluster.Cluster) {
	until := func(what string, cond func(sim.Summary) bool) (s sim.Summary) {
		t.Helper()
		wait.For(t, what, func() error {
			s = c.Summary()
			return wait.That(cond(s), "%+v", s)
		})
		return s
	}
	answered := func(n int) func(sim.Summary) bool {
		return func(s sim.Summary) bool { return s.AnsweredOnce+len(s.Duplicated) == n }
	}
	wait.Until(t, "both shards have all their guilds", func() bool {
		sessions := c.Sim.Info().Sessions
		behind := func(x sim.SessionState) bool { return x.Pending+x.Queued > 0 }
		return len(sessions) == 2 && !slices.ContainsFunc(sessions, behind)
	})
	must(t, c.Sim.RunLoad(t.Context(), sim.Load{Kind: "ping", Rate: 40, N: 200}))
	before := until("200 pings are answered", answered(200))
	t.Logf("before the cuts: p50 %.2f ms, p99 %.2f ms", before.P50MS, before.P99MS)
	answersCommand(c, "ping")
	load := c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: 40, N: 200})
	until("load runs", func(s sim.Summary) bool { return s.Sent >= 230 })
	c.Inject(sim.Fault{Kind: "cut"})
	until("the cut sessions resume", func(s sim.Summary) bool { return s.ResumesOK >= before.ResumesOK+2 })
	// discordgo doesn't survive an op 7 that comes before it has read RESUMED.
	until("the backlog is answered", func(s sim.Summary) bool { return len(s.Unanswered) < 5 })
	c.Inject(sim.Fault{Kind: "reconnect"})
	until("the sessions resume after op 7", func(s sim.Summary) bool { return s.ResumesOK >= before.ResumesOK+4 })
	must(t, load.Wait())
	s := until("400 pings are answered", answered(400))
	t.Logf("after: %d resumes, longest silence %.0f ms, max %.0f ms", s.ResumesOK, s.LongestSilenceMS, s.MaxMS)
	if s.Sent != 400 || s.AnsweredOnce != 400 || len(s.Duplicated) > 0 || s.Undeliverable > 0 || s.Strays > 0 {
		t.Errorf("ledger: %+v", s)
	}
	if s.IdentifiesOK != before.IdentifiesOK {
		t.Errorf("%d sessions began anew", s.IdentifiesOK-before.IdentifiesOK)
	}
	// The burst of answers after a resume may pass the global limit, which no header announces. A bucket's limit is
	// announced, so reaching it means that the headers misled the client.
	for _, r := range c.Sim.Ledger().Requests() {
		if r.Status == 429 && r.Scope != "global" {
			t.Errorf("%s %s was limited by bucket %s", r.Method, r.Path, r.Bucket)
		}
	}
}

// answersCommand lets a user run a slash command, which is to answer "pong".
func answersCommand(c *testcluster.Cluster, name string) {
	c.T.Helper()
	sent, err := c.Sim.Interact(sim.Interact{Name: name})
	c.Must(err)
	ctx, cancel := context.WithTimeout(c.T.Context(), wait.Patience)
	defer cancel()
	if p, err := sent.Answer(ctx); err != nil || p.Content != "pong" {
		c.T.Errorf("/%s is answered with %+v: %v", name, p, err)
	}
}
