package node_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/why"
)

// storyUser is nobody in the simulated Discord, so the test's records are the only ones.
const storyUser discord.Snowflake = 42

// recordRun has a node record a run for the event at a position, in the current generation.
func recordRun(n *node.Node, bot string, pos uint64) {
	ev := story.Event{Bot: bot, Pos: pos, User: storyUser, At: time.Now()}
	n.View(func(s *fsm.State) { ev.Generation = s.Generation })
	n.Recorder().Record(&story.Record{Event: ev, Runs: []story.Run{{Handler: "echo", Began: ev.At, End: story.Failed}}})
	time.Sleep(time.Millisecond) // records are ordered by their times
}

// searched waits for a search from which no nodes but the given ones are missing.
func searched(ctx context.Context, t *testing.T, n *node.Node, q story.Query, missing ...string) (f why.Found) {
	t.Helper()
	q.User = storyUser
	wait.Until(t, "the nodes answer", func() bool {
		var err error
		f, err = n.Stories().Search(ctx, q)
		is := func(m why.MissingNode, id string) bool { return m.Node == id }
		return err == nil && slices.EqualFunc(f.Missing, missing, is)
	})
	return f
}

func expectRecorders(t *testing.T, f why.Found, want ...string) {
	t.Helper()
	var got []string
	for _, r := range f.Records {
		got = append(got, r.Node)
	}
	if !slices.Equal(got, want) {
		t.Errorf("records of %v, want %v", got, want)
	}
}

func hasGap(f why.Found, id string, cause story.Cause) bool {
	return slices.ContainsFunc(f.Gaps, func(g story.Gap) bool { return g.Node == id && g.Cause == cause })
}

func TestStoriesOfAllNodes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		off := false
		l, ctx := secureLab(t, 3, func(_ string, o *node.Options) {
			if off {
				o.Stories = new(story.Limits)
			}
		})
		one := l.Node("node1")
		recordRun(l.Node("node3"), "default", 1)
		recordRun(one, "default", 1)
		recordRun(l.Node("node2"), "default", 2)
		all := searched(ctx, t, one, story.Query{})
		if expectRecorders(t, all, "node2", "node3", "node1"); len(all.Gaps) > 0 {
			t.Errorf("gaps of a new cluster: %+v", all.Gaps)
		}
		expectRecorders(t, searched(ctx, t, one, story.Query{Limit: 1}), "node2")
		expectRecorders(t, searched(ctx, t, one, story.Query{Pos: 1}), "node3", "node1")

		l.Kill("node3")
		down := searched(ctx, t, one, story.Query{}, "node3")
		if expectRecorders(t, down, "node2", "node1"); down.Missing[0].Old {
			t.Errorf("missing: %+v", down.Missing)
		}
		must(t, l.Restart(ctx, "node3"))
		back := searched(ctx, t, one, story.Query{})
		if expectRecorders(t, back, "node2", "node3", "node1"); !hasGap(back, "node3", story.Killed) {
			t.Errorf("gaps after a kill: %+v", back.Gaps)
		}

		for _, off = range []bool{true, false} { // switching them off deletes them
			restart(ctx, t, l, "node3")
			f := searched(ctx, t, one, story.Query{})
			expectRecorders(t, f, "node2", "node1")
			if !hasGap(f, "node3", story.Off) || (l.Node("node3").Stories().Recorder() == nil) != off {
				t.Errorf("off: %v; gaps: %+v", off, f.Gaps)
			}
		}

		l.Node("node2").KnowNoRequests()
		if f := searched(ctx, t, one, story.Query{}, "node2"); !f.Missing[0].Old {
			t.Errorf("missing: %+v", f.Missing)
		}
	})
}

func TestStoriesOfARemovedBotAndOfAnotherGeneration(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 1, func(_ string, o *node.Options) { withMusic(o) })
		one := l.Node("node1")
		wait.Until(t, "both bots are connected", connections(l, 2))
		recordRun(one, "default", 1)
		recordRun(one, "music", 1)
		must(t, apiOf(t, one).RemoveBot(ctx, "music"))
		wait.Until(t, "its stories are gone", func() bool {
			return len(searched(ctx, t, one, story.Query{Bot: "music"}).Records) == 0
		})

		other := story.Event{Bot: "default", Generation: 9, Pos: 1, User: storyUser, At: time.Now()}
		one.Recorder().Record(&story.Record{Event: other, Node: "restored"})
		expectRecorders(t, searched(ctx, t, one, story.Query{Pos: 1}), "node1")
		expectRecorders(t, searched(ctx, t, one, story.Query{Pos: 1, Generation: 9}), "restored")
	})
}
