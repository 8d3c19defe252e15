package node_test

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node/status"
)

func TestRequestThatWaitsIsInTheStatus(t *testing.T) {
	const waitMS = 50_000
	for name, tt := range map[string]struct {
		fault               sim.Fault
		code, words, health string
	}{
		"a rate limit":    {sim.Fault{Kind: "rest_429"}, "requests_rate_limited", "without botnode too", "ok"},
		"a ban":           {sim.Fault{Kind: "rest_429", Scope: "ban"}, "requests_wait", "end of a ban", "degraded"},
		"Discord is slow": {fault: sim.Fault{Kind: "rest_hang"}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			l, ctx := cluster(t, "joe", "mike", "robert")
			tt.fault.Bucket = "bans.list"
			tt.fault.MS = waitMS
			must(t, l.Discord().Inject(tt.fault))
			trip, base, err := l.Node("mike").REST("default")
			must(t, err)
			asking, giveUp := context.WithCancel(ctx)
			url := base + "/guilds/" + l.Discord().GuildIDs()[0].String() + "/bans"
			req, err := http.NewRequestWithContext(asking, http.MethodGet, url, nil)
			must(t, err)
			var request sync.WaitGroup
			request.Go(func() {
				if res, err := trip.RoundTrip(req); err == nil {
					_ = res.Body.Close()
				}
			})
			wantNone := func(when string) {
				st := labtest.Status(ctx, t, l.Node("joe"))
				if hasProblem(st, "requests_wait") || hasProblem(st, "requests_rate_limited") {
					t.Errorf("%s: %+v", when, st.Problems)
				}
			}

			<-time.After(status.LongDelay - time.Second)
			wantNone("too early")
			<-time.After(2 * time.Second)
			if tt.code == "" {
				wantNone("while Discord has the request")
			} else if st := labtest.Status(ctx, t, l.Node("joe")); st.Health != tt.health ||
				!hasProblem(st, tt.code, "1 request", "node mike", "GET /guilds/{id}/bans", tt.words) {
				t.Errorf("%s: %+v", st.Health, st.Problems)
			}
			giveUp()
			request.Wait()
			wantNone("after its end")
		})
	}
}

func TestRouteThatKeepsFailingIsInTheStatus(t *testing.T) {
	for words, fault := range map[string]sim.Fault{
		"Discord answers 503":    {Kind: "rest_error", Status: 503},
		"Discord answers 429":    {Kind: "rest_429", MS: 5000},
		"Discord doesn't answer": {Kind: "rest_cut"},
	} {
		simtest.Sub(t, words, func(t *testing.T) {
			l, ctx := cluster(t, "joe")
			fault.Bucket = "bans.list"
			fault.Count = 1000
			must(t, l.Discord().Inject(fault))
			trip, base, err := l.Node("joe").REST("default")
			must(t, err)
			url := base + "/guilds/" + l.Discord().GuildIDs()[0].String() + "/bans"
			isReportedAfter := func(d time.Duration) bool {
				for end := time.Now().Add(d); time.Now().Before(end); <-time.After(time.Second) {
					req, err := http.NewRequestWithContext(rest.CallerRetries(ctx), http.MethodGet, url, nil)
					must(t, err)
					if res, err := trip.RoundTrip(req); err == nil {
						_ = res.Body.Close()
					}
				}
				return hasProblem(labtest.Status(ctx, t, l.Node("joe")), "requests_failing", "/bans", words)
			}
			if isReportedAfter(15*time.Second) || !isReportedAfter(25*time.Second) {
				t.Error("the failures aren't reported after half a minute")
			}
			must(t, l.Discord().Inject(sim.Fault{Kind: "clear"}))
			if isReportedAfter(time.Second) {
				t.Error("they are still reported after a success")
			}
		})
	}
}
