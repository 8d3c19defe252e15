package node_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
)

// askDiscord sends a GET from a node. It may wait for ten seconds.
func askDiscord(ctx context.Context, t *testing.T, n *node.Node, path string) error {
	t.Helper()
	trip, base, err := n.REST("default")
	must(t, err)
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+path, nil)
	must(t, err)
	res, err := trip.RoundTrip(req)
	if err != nil {
		return err
	}
	return res.Body.Close()
}

func TestBannedRouteStopsNoOtherAndIsInTheStatus(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := cluster(t, "joe", "mike", "robert")
		guild := "/guilds/" + l.Discord().GuildIDs()[0].String()
		ban := sim.Fault{Kind: "rest_429", Scope: "ban", Bucket: "bans.list", MS: int(time.Hour.Milliseconds())}
		must(t, l.Discord().Inject(ban))
		if err := askDiscord(ctx, t, l.Node("mike"), guild+"/bans"); !errors.Is(err, rest.ErrRateLimited) {
			t.Fatalf("the banned route: %v", err)
		}
		must(t, askDiscord(ctx, t, l.Node("mike"), guild))
		for _, id := range labtest.Others(l, "mike") {
			must(t, askDiscord(ctx, t, l.Node(id), guild))
			problem(ctx, t, l.Node(id), "rest_banned", "node mike", "GET /guilds/{id}/bans")
		}
	})
}
