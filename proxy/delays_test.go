package proxy

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker/link"
)

// wantDelayed lets half a minute pass, and expects that requests have waited for that long, all for one cause.
func (n *bedNode) wantDelayed(cause rest.Cause, requests int) {
	n.t.Helper()
	const long = 30 * time.Second
	<-time.After(long + time.Second)
	trip, _ := n.trip.(*rest.RoundTripper)
	if got := trip.Delayed(long); len(got) != 1 || got[cause].Requests != requests {
		n.t.Errorf("want %d requests that wait for %s: %+v", requests, cause, got)
	}
}

func TestWorkersRequestSaysWhatItWaitsFor(t *testing.T) {
	var written atomic.Bool
	commit := func(ctx context.Context) error { return pause.Until(ctx, func() bool { return !written.Load() }) }
	onBed(t, bedOptions{nodes: 1, guilds: 1, commitFiles: commit}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		api := newSlowAPI(n)
		c := n.supervise(bedSecret, link.Settings{Files: []string{"data"}}).launch()
		c.gets("active")
		var requests sync.WaitGroup
		write := func(method, path string) {
			requests.Go(func() {
				if status := c.status(method, path, strings.NewReader("{}"), ""); status != 200 {
					t.Errorf("%s %s: %d", method, path, status)
				}
			})
		}

		written.Store(true)
		write("PATCH", "/channels/1")
		n.wantDelayed(rest.ForFiles, 1)
		written.Store(false)
		requests.Wait()

		n.setAway("no leader")
		write("PATCH", "/channels/1")
		n.wantDelayed(rest.ForCluster, 1)
		n.setAway("")
		requests.Wait()

		end := c.sendSlowly(32)
		n.wantDelayed(rest.ForBuffers, 1)
		requests.Go(end)

		write("POST", "/interactions/1/token/callback")
		write("POST", "/interactions/1/token/callback")
		n.wantDelayed(rest.ForEarlier, 1)
		close(api.open)
		requests.Wait()
	})
}
