package status

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/shard"
)

var joe, mike, robert = fsm.NodeRef{ID: "joe", Inc: 1}, fsm.NodeRef{ID: "mike", Inc: 4}, fsm.NodeRef{ID: "robert", Inc: 2}

func arrive(r *Recorder, index uint32, why fsm.Why, from fsm.NodeRef, gap time.Duration) {
	r.Arrived(fsm.ShardRef{Bot: "b", Shard: fsm.ShardKey{Layout: 8, Index: index}}, shard.Takeover{Why: why, From: from, Gap: gap, At: time.Now()})
}

// brief is a happening in a line.
func brief(h api.Happening) string {
	return fmt.Sprintf("%s %s<%s %v %v %s*%d", h.Kind, h.Node, h.From, h.Shards, h.SilenceMS, h.Code, h.Times)
}

func briefs(list []api.Happening) (out []string) {
	for _, h := range list {
		out = append(out, brief(h))
	}
	return out
}

// TestTakeover: two nodes see one die and take over its shards. Whoever puts it together has
// one death, and a take-over of each, with the longest silence of its shards.
func TestTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := NewRecorder(mike), NewRecorder(robert)
		var timeline Timeline
		for _, r := range []*Recorder{a, b} {
			r.Ended(joe, false, time.Now())
			time.Sleep(time.Millisecond)
		}
		time.Sleep(8 * time.Millisecond)
		arrive(a, 1, fsm.WhyFailover, joe, 10*time.Millisecond)
		timeline.Merge("mike", a.UpdateAfter(timeline.Cursor("mike")))
		time.Sleep(5 * time.Millisecond)
		arrive(a, 3, fsm.WhyFailover, joe, 15*time.Millisecond)
		arrive(b, 2, fsm.WhyFailover, joe, 14*time.Millisecond)
		timeline.Merge("mike", a.UpdateAfter(timeline.Cursor("mike")))
		timeline.Merge("robert", b.UpdateAfter(timeline.Cursor("robert")))
		want := []string{"takeover robert<joe [2] 14 *0", "takeover mike<joe [1 3] 15 *0", "died joe< [] 0 *0"}
		if got := briefs(timeline.List(nil)); !slices.Equal(got, want) {
			t.Errorf("got  %q\nwant %q", got, want)
		}
		if changes := a.UpdateAfter(timeline.Cursor("mike")).Happenings; len(changes) > 0 {
			t.Errorf("told twice: %q", briefs(changes))
		}
		// Another process of the node tells all that it has.
		again := NewRecorder(fsm.NodeRef{ID: "mike", Inc: 5})
		again.Started("v2")
		if changes := again.UpdateAfter(timeline.Cursor("mike")).Happenings; len(changes) != 1 {
			t.Errorf("a new process tells %q", briefs(changes))
		}
		// A planned move later is another happening, and its silence its own.
		time.Sleep(time.Minute)
		arrive(a, 1, fsm.WhyHandoff, joe, 7*time.Millisecond)
		if h := a.UpdateAfter(timeline.Cursor("mike")).Happenings; len(h) != 1 || brief(h[0]) != "moved mike<joe [1] 7 *0" {
			t.Errorf("%q", briefs(h))
		}
	})
}

// TestWarnings: coded lines are remembered with who they are about, repeats as one, and no
// number of them pushes out a death.
func TestWarnings(t *testing.T) {
	r := NewRecorder(mike)
	r.Ended(joe, true, time.Now())
	log := zap.New(r.Log(zapcore.NewNopCore(), strings.Clone)).With(zap.String("bot", "b"))
	log.Info("quiet", zap.String("code", "x"))
	log.Warn("no code")
	for i := range 3 {
		log.Warn("handler failed", zap.String("code", "handler_failed"), zap.String("handler", "h"), zap.String("command", "ban"),
			zap.Int("times", 5), zap.String("error", fmt.Sprint("e", i)))
	}
	log.With(zap.Uint32("shard", 7)).Error("lost", zap.String("code", "session_lost"), zap.Error(errors.New("closed")))
	changes := r.UpdateAfter(Cursor{}).Happenings
	if got, want := briefs(changes), []string{"stopped joe< [] 0 *0", "warning mike< [] 0 handler_failed*15", "warning mike< [7] 0 session_lost*1"}; !slices.Equal(got, want) {
		t.Fatalf("got  %q\nwant %q", got, want)
	}
	if h := changes[1]; h.Handler != "ban" || h.Error != "e2" || h.Bot != "b" {
		t.Errorf("%+v", h)
	}
	for i := range 2 * maxWarnings {
		log.Warn(fmt.Sprint("line ", i), zap.String("code", "x"))
	}
	if changes = r.UpdateAfter(Cursor{}).Happenings; len(changes) != 1+maxWarnings || changes[0].Kind != api.HappenedStop {
		t.Errorf("%d are left, the first is %q", len(changes), brief(changes[0]))
	}
}

// TestMergedWarningHasItsOwnTime, not that of the line that sums up its minute.
func TestMergedWarningHasItsOwnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(mike)
		log := zap.New(r.Log(zapcore.NewNopCore(), strings.Clone))
		var failures logthrottle.Log[string]
		defer failures.Close()
		var last time.Time
		for range 3 {
			time.Sleep(time.Second)
			last = time.Now()
			at := logthrottle.Now()
			failures.Add("", func(times int) {
				log.Warn("failed", zap.String("code", "x"), zap.Int("times", times), at)
			})
		}
		time.Sleep(logthrottle.Every)
		if changes := r.UpdateAfter(Cursor{}).Happenings; len(changes) != 1 || changes[0].Times != 3 || changes[0].AtMS != last.UnixMilli() {
			t.Errorf("%+v, want three times up to %d", changes, last.UnixMilli())
		}
	})
}

// TestActivity: the seconds and the handlers of two nodes are put together, and forgotten
// when they are old.
func TestActivity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := NewRecorder(mike), NewRecorder(robert)
		for i := range 100 {
			a.RunEnded("b", "ping", shard.ResultOK, time.Duration(i+1)*time.Millisecond)
		}
		b.RunEnded("b", "ping", shard.ResultFailed, 200*time.Millisecond)
		b.RunEnded("b", "ping", shard.ResultCancelled, time.Second) // it runs elsewhere
		time.Sleep(time.Second)
		a.Count("b", Totals{Events: 30})
		b.Count("b", Totals{Events: 12})
		time.Sleep(time.Second)
		got := Activity([]Update{a.UpdateAfter(Cursor{}), b.UpdateAfter(Cursor{})})[0]
		last := activitySeconds - 1
		if got.Events[last] != 42 || got.Answers[last] != 100 || got.Failures[last] != 1 {
			t.Errorf("%d events, %d answers, %d failures", got.Events[last], got.Answers[last], got.Failures[last])
		}
		h := got.Handlers[0]
		if h.Name != "ping" || h.Count != 101 || h.Failed != 1 || h.P50MS < 45 || h.P50MS > 56 || h.P95MS < 86 || h.P95MS > 106 {
			t.Errorf("%+v", h)
		}
		time.Sleep(handlerMinutes * time.Minute)
		if got = Activity([]Update{a.UpdateAfter(Cursor{})})[0]; len(got.Handlers) > 0 || slices.Max(got.Answers) > 0 {
			t.Errorf("after %d minutes: %+v", handlerMinutes, got)
		}
	})
}

// TestWorkerDeploys: only another copy with a newer version is a deploy, and all nodes tell it as one.
func TestWorkerDeploys(t *testing.T) {
	var timeline Timeline
	for _, self := range []fsm.NodeRef{joe, mike} {
		r := NewRecorder(self)
		var watch workerWatch
		for _, active := range []fsm.Copy{
			{ID: 1, Version: 3}, {ID: 2, Version: 3}, {ID: 3, Version: 4, Node: robert}, {ID: 4, Version: 4},
			{ID: 4, Version: 5},
		} {
			for _, h := range watch.deploys(&fsm.Releases{}, active) {
				r.happened(h, h.ID)
			}
		}
		timeline.Merge(self.ID, r.UpdateAfter(Cursor{}))
	}
	if got := briefs(timeline.List(nil)); !slices.Equal(got, []string{"deployed robert< [] 0 restart*0"}) {
		t.Errorf("%q", got)
	}
}

func TestOneWitnessOfAPlannedStopIsEnough(t *testing.T) {
	var timeline Timeline
	for id, told := range map[string]bool{"mike": true, "robert": false} {
		r := NewRecorder(fsm.NodeRef{ID: id, Inc: 1})
		r.Ended(fsm.NodeRef{ID: "joe", Inc: 1}, told, time.Now())
		timeline.Merge(id, r.UpdateAfter(Cursor{}))
	}
	if list := timeline.List(nil); len(list) != 1 || list[0].Kind != api.HappenedStop {
		t.Errorf("%+v", list)
	}
}
