package node_test

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestOverviewTellsOfADeath: after the leader has died, each survivor tells of it, and who
// took over its shards after what silence.
func TestOverviewTellsOfADeath(t *testing.T) {
	t.Parallel()
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Shards: 3, MaxConcurrency: 3, Latency: -1},
		Program: func(string) node.Program { return node.Program{} },
		Fatal:   func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, id := range []string{"joe", "mike", "robert"} {
		if err := l.Add(ctx, id); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.WaitSettled(ctx); err != nil {
		t.Fatal(err)
	}
	dead, _, _ := l.Leader()
	l.Kill(dead)
	if err := l.WaitSettled(ctx); err != nil {
		t.Fatal(err)
	}
	for _, id := range l.Living() {
		for told := false; !told; <-time.After(10 * time.Millisecond) {
			v, err := l.Node(id).Overview(ctx)
			if err != nil {
				t.Fatalf("%s: %v", id, err)
			}
			told = tellsOf(v.Timeline, dead)
		}
	}
}

// TestTimelineOutlivesAllNodes: what happened before all of them were restarted is told after it.
func TestTimelineOutlivesAllNodes(t *testing.T) {
	t.Parallel()
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Latency: -1}, Program: func(string) node.Program { return node.Program{} },
		Fatal: func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ids := []string{"joe", "mike", "robert"}
	for _, id := range ids {
		must(t, l.Add(ctx, id))
	}
	must(t, l.WaitSettled(ctx))
	dead, _, _ := l.Leader()
	l.Kill(dead)
	until(ctx, t, "the death is on record", func() bool {
		found := false
		must(t, l.View(func(b *fsm.Bot) {
			for _, item := range b.KVScan("botnode/timeline/", "") {
				var h api.Happening
				found = found || json.Unmarshal(item.Value, &h) == nil && h.Kind == api.HappenedDeath && h.Node == dead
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
	if !slices.ContainsFunc(v.Timeline, func(h api.Happening) bool { return h.Kind == api.HappenedDeath && h.Node == dead }) {
		t.Errorf("the timeline: %+v", v.Timeline)
	}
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
