package rest

import (
	"testing"
	"testing/synctest"
	"time"
)

// relayed is an API that has a global limit and no buckets.
func relayed(perSecond int) *strictAPI {
	way := func() time.Duration { return 10 * time.Millisecond }
	return &strictAPI{perSec: perSecond, there: way, back: way}
}

func TestTheFirstGlobal429SwitchesTheLimitOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := relayed(DiscordsLimit)
		m, nodes := trio(t, Options{}, api)
		for _, n := range nodes {
			n.c.SetGlobalPerSecond(OnDemand(DiscordsLimit))
		}
		leader, refused := m.lead(nodes)
		burst(t, DiscordsLimit+1, refused)
		if n := api.refused(); n != 1 {
			t.Fatalf("%d 429s for one request too many, want 1: no limit is kept before it", n)
		}
		api.forget()
		for _, n := range nodes {
			n.c.SetGlobalPerSecond(OnDemand(DiscordsLimit)) // as a node does before each request
		}
		burst(t, 300, nodes...)
		if n := api.refused(); n > 0 {
			t.Errorf("%d 429s after the first", n)
		}

		// The node that remains has never got a 429 itself.
		last := without(without(nodes, leader), refused)[0]
		leader.kill()
		refused.kill()
		m.show(atOnce, last)
		burst(t, 300, last)
		if n := api.refused(); n > 0 {
			t.Errorf("%d 429s under the next leader", n)
		}
	})
}

// Discord counts the requests of all clusters of a bot together.
func TestClustersKeepTheGlobalLimitByShares(t *testing.T) {
	for name, setting := range map[string]func(int) int{"fixed": func(n int) int { return n }, "on demand": OnDemand} {
		synctest.Test(t, func(t *testing.T) {
			api := relayed(DiscordsLimit)
			var all []*meshNode
			for _, share := range []int{12, 37} {
				_, nodes := trio(t, Options{}, api)
				for _, n := range nodes {
					n.c.SetGlobalPerSecond(setting(share))
				}
				all = append(all, nodes...)
			}
			burst(t, 300, all...) // a limit on demand needs its 429
			api.forget()
			burst(t, 600, all...)
			if n := api.refused(); n > 0 {
				t.Errorf("%s: %d 429s", name, n)
			}
		})
	}
}

func TestOnlyAGlobal429SwitchesOnlyALimitOnDemandOn(t *testing.T) {
	for _, tt := range []struct {
		setting int
		scope   string
	}{{OnDemand(5), "user"}, {OnDemand(5), "shared"}, {Unlimited, "global"}, {400, "global"}} {
		synctest.Test(t, func(t *testing.T) {
			api := &script{}
			api.replies = append(api.replies, status(429, limitedBy(tt.scope, "1")))
			_, nodes := trio(t, Options{}, api)
			for _, n := range nodes {
				n.c.SetGlobalPerSecond(tt.setting)
			}
			mustSend(t, nodes[1].rt, "GET", "/channels/1")
			if took := burst(t, 300, nodes...); took > time.Second {
				t.Errorf("with the limit %d, 300 requests took %v after a 429 of scope %s", tt.setting, took, tt.scope)
			}
		})
	}
}
