//go:build unix

package scenario

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

// TestSessionsBeginWhileLeadersChange ends the sessions of three shards that share one identify key, and passes the
// leadership on every second. The new sessions begin as they would under one leader: not later, and not sooner.
func TestSessionsBeginWhileLeadersChange(t *testing.T) {
	const (
		shards   = 3
		interval = 5 * time.Second // Discord's, between two IDENTIFYs of a key
		slack    = time.Second     // a new leader reads the budget, and an owner asks it within half a second
	)
	for name, tt := range map[string]struct {
		endSessions func(*cluster)
		firstWait   time.Duration
	}{
		"Discord ends them": {endSessions: func(c *cluster) {
			c.Inject(sim.Fault{Kind: "close", Code: 4009}) // unlike after op 9, an owner dials again at once
		}},
		"a restore ends them": {firstWait: 7 * time.Second, endSessions: func(c *cluster) {
			file := filepath.Join(c.Dir, "state.backup")
			c.OK("joe", "snapshot", "save", file)
			c.OK("joe", "snapshot", "restore", "--yes", file)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				o := testcluster.FewGuilds(shards)
				o.MaxConcurrency = 1
				c := newCluster(t, o)
				c.Three()
				time.Sleep(interval)
				last := time.Now()
				tt.endSessions(c)
				ids := c.IDs()
				for turn := 0; c.Summary().Identifies < 2*shards; turn++ {
					if turn == 30 {
						t.Fatalf("%d new sessions under %d leaders", c.Summary().Identifies-shards, turn)
					}
					c.Lead(ids[turn%len(ids)])
					time.Sleep(time.Second)
				}
				least := tt.firstWait
				for _, id := range c.Sim.Ledger().Identifies()[shards:] {
					waited := id.At.Sub(last)
					t.Logf("shard %d identifies after %v", id.Shard[0], waited)
					if id.Result != "ok" || waited < least {
						t.Errorf("an IDENTIFY after %v is %s, want it ok after %v at least", waited, id.Result, least)
					}
					c.AtMost("the wait for an IDENTIFY", waited, least+slack)
					last = id.At
					least = interval
				}
				c.WaitServed()
			})
		})
	}
}
