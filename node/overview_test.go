package node_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/lab"
)

// TestOverviewTellsOfADeath: after the leader has died, each survivor tells of it, and who
// took over its shards after what silence.
func TestOverviewTellsOfADeath(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		o := lab.Options{Discord: sim.Options{Shards: 3, MaxConcurrency: 3, Latency: -1}}
		l, ctx := labtest.Settled(t, o, "joe", "mike", "robert")
		// Discord is some way off, or a take-over would leave no silence.
		l.Net().Break(memnet.Fault{
			From: []int{memnet.Outside}, To: []int{0, 1, 2}, Link: memnet.Link{Delay: 10 * time.Millisecond},
		})
		dead, _, _ := l.Leader()
		l.Kill(dead)
		must(t, l.WaitSettled(ctx))
		for _, id := range l.Living() {
			wait.For(t, id+" tells of it", func() error {
				v, err := l.Node(id).Overview(ctx)
				must(t, err)
				return wait.That(tellsOf(v.Timeline, dead), "%+v", v.Timeline)
			})
		}
	})
}

// TestTimelineOutlivesAllNodes: what happened before all of them were restarted is told after it.
func TestTimelineOutlivesAllNodes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ids := []string{"joe", "mike", "robert"}
		l, ctx := labtest.Settled(t, lab.Options{Discord: sim.Options{Latency: -1}}, ids...)
		dead, _, _ := l.Leader()
		l.Kill(dead)
		wait.Until(t, "the death is on record", func() bool {
			found := false
			must(t, l.View(func(b *fsm.Bot) {
				for _, item := range b.KVScan("botnode/timeline/", "") {
					var h api.Happening
					found = found || json.Unmarshal(item.Value, &h) == nil && h.Kind == api.HappenedDeath &&
						h.Node == dead
				}
			}))
			return found
		})
		for _, id := range l.Living() {
			l.Kill(id)
		}
		for _, id := range ids {
			must(t, l.Restart(ctx, id))
		}
		v, err := l.Node(dead).Overview(ctx)
		must(t, err)
		if !slices.ContainsFunc(v.Timeline, func(h api.Happening) bool {
			return h.Kind == api.HappenedDeath &&
				h.Node == dead
		}) {
			t.Errorf("the timeline: %+v", v.Timeline)
		}
	})
}

// tellsOf reports whether a timeline has the death of a node and a take-over after it.
func tellsOf(list []api.Happening, dead string) bool {
	died, taken := false, false
	for _, h := range list {
		died = died || h.Kind == api.HappenedDeath && h.Node == dead
		taken = taken || h.Kind == api.HappenedTakeover && h.From == dead && len(h.Shards) > 0 && h.SilenceMS > 0
	}
	return died && taken
}
