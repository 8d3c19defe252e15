//go:build unix

package scenario

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestMessagesOutliveANode: clients that repeat a message under a key of theirs at
// another node, when the one that they asked dies or doesn't know what came of
// it, make each message once. The leader is killed in the middle, and comes back.
func TestMessagesOutliveANode(t *testing.T) {
	run(t, func(t *testing.T) {
		const messages, workers = 400, 8
		c := newCluster(t, testcluster.Options(3))
		c.Proxies = true
		c.Three()
		key := strings.TrimSuffix(c.OK("mike", "client-key", "create", "web"), "\n")
		if strings.ContainsAny(key, " \n") || strings.Count(key, ".") != 2 {
			t.Fatalf("standard output has more than the key: %q", key)
		}
		ids := c.IDs()
		for _, id := range ids {
			c.WaitProxy(id, key, http.StatusOK)
		}
		c.Inject(sim.Fault{Kind: "rest_delay", MS: 15, On: true}) // so that a death meets requests on their way
		room := c.Sim.TextChannels(c.Sim.GuildIDs()[0])[0].String()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		victim := c.Leader()
		var done, repeats atomic.Int64
		var wg sync.WaitGroup
		for w := range workers {
			wg.Go(func() {
				for n := w; n < messages; n += workers {
					for try := 0; ; try++ {
						id := ids[(n+try)%len(ids)]
						status, err := c.AskProxy(id, key, http.MethodPost, "/channels/"+room+"/messages",
							fmt.Sprintf(`{"content":"message %d, try %d"}`, n, try),
							"Botnode-Idempotency-Key", fmt.Sprint("message ", n))
						if err == nil && status == http.StatusOK {
							break
						}
						if ctx.Err() != nil || err == nil && status < 500 {
							t.Errorf("message %d at %s: %d, %v", n, id, status, err)
							return
						}
						repeats.Add(1)
					}
					done.Add(1)
				}
			})
		}
		wait.For(t, "a quarter of the messages", func() error {
			return wait.That(done.Load() >= messages/4, "%d", done.Load())
		})
		c.Kill9(victim)
		wait.For(t, "half of the messages", func() error {
			return wait.That(done.Load() >= messages/2, "%d", done.Load())
		})
		c.Restart(victim)
		wg.Wait()
		made := make(map[string]int)
		tries := 0
		for _, p := range c.Sim.Ledger().Posted() {
			what, _, ok := strings.Cut(p.Content, ",")
			if !ok || !strings.HasPrefix(what, "message ") {
				continue
			}
			tries++
			if !p.Deduped {
				made[what]++
			}
		}
		for n := range messages {
			if times := made[fmt.Sprint("message ", n)]; times != 1 {
				t.Errorf("message %d was made %d times", n, times)
			}
		}
		if repeats.Load() == 0 {
			t.Error("nobody noticed the death: the test shows nothing")
		}
		t.Logf("%d messages, %d repeated by their clients, %d reached Discord more than once", messages, repeats.Load(),
			tries-messages)
		if status, err := c.AskProxy(victim, key, http.MethodGet, "/users/@me", ""); status != http.StatusOK {
			t.Errorf("the node that came back: %d, %v", status, err)
		}
		c.OK("robert", "client-key", "revoke", "web")
		for _, id := range ids {
			c.WaitProxy(id, key, http.StatusUnauthorized)
		}
		c.Unharmed()
	})
}
