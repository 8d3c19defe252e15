package errorlist

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/memlog"
)

func failAt(c *Collector, file string, at int64) {
	run := threw("Error: x", file, 1)
	run.Began = time.UnixMilli(at)
	c.Record(&story.Record{Event: story.Event{Bot: "b", Pos: 1, User: 7, At: run.Began}, Runs: []story.Run{run}})
}

func TestExpiryKeepsWhatIsFresh(t *testing.T) {
	c := newCollector()
	failAt(c, "old.js", 1)
	failAt(c, "both.js", 1)
	failAt(c, "both.js", 3)
	c.Expire(time.UnixMilli(2))
	if l := c.pending["b"]; len(l) != 1 || l[0].Text == "" || len(l[0].Events) != 1 || l[0].Users.Count() != 1 {
		t.Errorf("%d groups, the first is %+v", len(l), l[0])
	}
	c.Forget()
	if g := c.pending["b"][0]; g.Text != "" || g.Events != nil || g.Users.Count() != 0 {
		t.Errorf("after an erasure: %+v", g)
	}
}

func TestTheLastReportLeavesNothing(t *testing.T) {
	c := newCollector()
	c.State = memlog.Replica(t)
	if err := c.State.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.unsent = []*fsm.ReportErrors{{Bot: "b", ID: 1}}
	failAt(c, "bot.js", 1)
	c.Report(t.Context())
	if len(c.pending)+len(c.unsent) > 0 {
		t.Errorf("pending: %v, unsent: %v", c.pending, c.unsent)
	}
}
