package shard

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/shard/protocol"
)

// recorded is a story.Tracer that keeps its records. The span of a run is its handler's name.
type recorded struct {
	mu   sync.Mutex
	list []story.Record
}

type spanKey struct{}

func (r *recorded) Record(record *story.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, *record)
}

func (*recorded) Trace(ctx context.Context, _ *story.Event, run *story.Run) context.Context {
	run.Span = run.Handler
	return context.WithValue(ctx, spanKey{}, run.Span)
}

func (r *recorded) all() []story.Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.list)
}

// await returns the runs of a handler once one of them has an end.
func (r *recorded) await(t *testing.T, handler string, end story.End) (runs []story.Run) {
	t.Helper()
	wait.Until(t, fmt.Sprintf("a run of %s is %s", handler, end), func() bool {
		runs = nil
		for _, record := range r.all() {
			runs = append(runs, record.Runs...)
		}
		runs = slices.DeleteFunc(runs, func(run story.Run) bool { return run.Handler != handler })
		return slices.ContainsFunc(runs, func(run story.Run) bool { return run.End == end })
	})
	return runs
}

// storyBot is a program whose handler "ordered" takes a channel's events one at a time.
type storyBot func(context.Context, Delivery) Outcome

func (f storyBot) Handle(ctx context.Context, d Delivery) Outcome { return f(ctx, d) }

func (storyBot) Policy(handler string) HandlerPolicy {
	p := HandlerPolicy{Attempts: 2, Backoff: time.Millisecond, Timeout: time.Hour, Order: protocol.OrderNone}
	switch handler {
	case "ordered":
		p.Order = protocol.OrderChannel
	case "hangs":
		p.Timeout = time.Millisecond
	}
	return p
}

// recording returns a manager that records, and isn't started. Its program has handlers of messages.
func recording(t *testing.T, bot storyBot, handlers ...string) (*Manager, *fakeProposer, *recorded) {
	t.Helper()
	m, p := newTestManager(t, withoutDiscord(bot))
	r := new(recorded)
	m.o.Stories = r
	m.o.Hide = func(s string) string { return strings.ReplaceAll(s, "secret", "***") }
	p.do(&fsm.Rules{N: fsm.KnownRules})
	journal(t, p, 0)
	p.do(&fsm.RegisterHandlers{Node: refJoe, Bots: []fsm.BotHandlers{{Bot: "default", Handlers: []fsm.Interest{
		{Type: discord.EventMessageCreate, Handlers: handlers},
	}}}})
	return m, p, r
}

func startLeading(t *testing.T, m *Manager) {
	t.Helper()
	lead(t, m)
	wait.Until(t, "the node is fresh", m.Fresh)
}

// said returns the event of user 3's message in channel 2 of guild 1. Its id is its number.
func said(s int64, content string, skips ...string) fsm.Event {
	raw := fmt.Appendf(nil, `{"id":"%d","guild_id":"1","channel_id":"2","author":{"id":"3"},"content":%q}`, s, content)
	return fsm.Event{S: s, Type: discord.EventMessageCreate, Guild: 1, Lane: 2, Raw: raw, Skips: skips}
}

func commitEvents(p *fakeProposer, events ...fsm.Event) {
	p.do(&fsm.Events{
		Bot: "default", Shard: testShard, Epoch: 1, SID: "s", Session: 1, Prev: events[0].S - 1, At: 5, Evs: events,
	})
}

func TestArrivalsSayWhoWantedThem(t *testing.T) {
	t.Parallel()
	m, p, r := recording(t, nil, "a", "b")
	m.started.Store(true) // without its loops, so that no handler runs
	reaction := []byte(`{"guild_id":"1","channel_id":"2","user_id":"3","message_id":"2"}`)
	commitEvents(p, said(2, "hi"), said(3, "hi", "b"), said(4, "hi", "a", "b"),
		fsm.Event{S: 5, Type: discord.EventMessageReactionAdd, Guild: 1, Raw: reaction},
		fsm.Event{S: 6, Type: discord.EventTypingStart, Guild: 1, Raw: reaction})
	m.stories.flush()
	var got []string
	for _, record := range r.all() {
		e := record.Event
		if e.Guild != 1 || e.Channel != 2 || e.User != 3 || e.Session != "s#1" || e.At.UnixMilli() != 5 || e.Text != "" {
			t.Errorf("%+v", e)
		}
		got = append(got, fmt.Sprint(e.Seq, e.Message, e.Pos > 0, *record.Arrival))
	}
	want := []string{
		"2 2 true {[a b] [] false}",
		"3 3 true {[a] [{b filtered}] false}",
		"4 4 true {[] [{a filtered} {b filtered}] false}",
		"5 2 false {[] [{ no_handler}] false}",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyTheOwnerRecordsAnArrival(t *testing.T) {
	t.Parallel()
	m, p, r := recording(t, nil, "a")
	m.started.Store(true)
	m.o.Self = refMike
	commitEvents(p, said(2, "hi"))
	if m.stories.flush(); len(r.all()) > 0 {
		t.Errorf("%+v", r.all())
	}
}

func TestArrivalsTellOfTheirText(t *testing.T) {
	t.Parallel()
	for intents, want := range map[discord.Intents]string{
		discord.IntentGuildMessages:                                "[true  false hi]",
		discord.IntentGuildMessages | discord.IntentMessageContent: "[false  false hi]",
	} {
		r := new(recorded)
		s := newStories(&Options{Self: refJoe, Stories: r, StoryText: true})
		for _, e := range []fsm.Event{said(2, ""), said(3, "hi")} {
			sh := &fsm.Shard{Owner: refJoe, Intents: uint64(intents)}
			s.arrived([]fsm.Intake{{Event: e, Bot: new(fsm.Bot), Shard: sh}})
			clear(e.Raw) // as the next entry of the log overwrites it
		}
		s.flush()
		var got []any
		for _, record := range r.all() {
			got = append(got, record.Arrival.NoContent, record.Event.Text)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("with %v: got %v, want %s", intents, got, want)
		}
	}
}

func TestQuickRunsShareTheirArrivalsRecord(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, r := recording(t, func(context.Context, Delivery) Outcome { return Outcome{} }, "a", "b")
		m.stories.awake = true // so that only Stop flushes
		startLeading(t, m)
		commitEvents(p, said(2, "hi"))
		awaitDone(t, p)
		m.Stop()
		all := r.all()
		if len(all) != 1 || all[0].Arrival == nil || len(endsOf(all[0].Runs)) != 2 {
			t.Errorf("%+v", all)
		}
	})
}

// endsOf describes the runs that have ended.
func endsOf(runs []story.Run) (ends []string) {
	slices.SortStableFunc(runs, func(a, b story.Run) int { return a.Began.Compare(b.Began) })
	for _, run := range runs {
		if run.End != story.Running && run.End != story.Queued {
			ends = append(ends, strings.TrimSpace(fmt.Sprintf("%d %s %v %s", run.Attempt, run.End, run.Final, run.Err)))
		}
	}
	return ends
}

func TestRunsSayHowTheyEnded(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs calls
		long := strings.Repeat("x", maxErrorText)
		outcomes := map[string]struct {
			first func(Delivery) Outcome
			ends  []string
		}{
			"fails": {func(Delivery) Outcome { return Outcome{Err: errors.New("a secret")} },
				[]string{"1 failed false a ***", "2 done false"}},
			"quotes": {func(Delivery) Outcome {
				return Outcome{Err: errors.New(`Post "/api/webhooks/9/aW50ZXI": EOF`)}
			},
				[]string{`1 failed false Post "/api/webhooks/9/[hidden]": EOF`, "2 done false"}},
			"final": {func(Delivery) Outcome { return Outcome{Err: fmt.Errorf("%w: %sy", ErrFinal, long)} },
				[]string{"1 dead_letter true " + long + "..."}},
			"panics": {func(Delivery) Outcome { panic("no") }, []string{"1 panicked false panic: no", "2 done false"}},
			"conflicts": {func(Delivery) Outcome { return Outcome{Reads: []fsm.KVRead{{Key: "k", Version: 7}}} },
				[]string{"1 conflict false", "1 done false"}},
			"rejects": {func(d Delivery) Outcome { d.Notes.Reject("no secret"); return Outcome{} },
				[]string{"1 rejected false no ***"}},
			"limited": {func(Delivery) Outcome { return Outcome{Err: errors.New("later"), Postpone: time.Millisecond} },
				[]string{"1 postponed false handler limited: later", "1 done false"}},
			"stopped": {func(Delivery) Outcome { return Outcome{Err: ErrNotFresh} },
				[]string{"1 stopped false handler stopped: " + ErrNotFresh.Error(), "1 done false"}},
		}
		var names []string
		for name := range outcomes {
			names = append(names, name)
		}
		slices.Sort(names)
		m, p, r := recording(t, func(ctx context.Context, d Delivery) Outcome {
			if span := ctx.Value(spanKey{}); span != d.Handler {
				t.Errorf("%s has the span %v", d.Handler, span)
			}
			if runs.add(d.Handler) > 1 {
				return Outcome{}
			}
			return outcomes[d.Handler].first(d)
		}, names...)
		startLeading(t, m)
		commitEvents(p, said(2, "hi"))
		awaitDone(t, p)
		for name, o := range outcomes {
			last := story.End(strings.Fields(o.ends[len(o.ends)-1])[1])
			wait.Until(t, "all runs of "+name, func() bool {
				return len(endsOf(r.await(t, name, last))) >= len(o.ends)
			})
			got := r.await(t, name, last)
			if ends := endsOf(got); !slices.Equal(ends, o.ends) || got[len(got)-1].Span != name {
				t.Errorf("%s: got %q, want %q; span %v", name, ends, o.ends, got[len(got)-1].Span)
			}
		}
		line := p.logs.FilterMessage("handler failed and won't be retried: the event is kept as a dead letter").All()[0].ContextMap()
		if line["guild"] != "1" || line["channel"] != "2" || line["user"] != "3" {
			t.Errorf("the dead letter's log line has %v", line)
		}
	})
}

func TestAHangingRunIsRecordedOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs calls
		hang := make(chan struct{})
		m, p, r := recording(t, func(_ context.Context, d Delivery) Outcome {
			if runs.add(d.Handler) == 1 {
				<-hang
			}
			return Outcome{}
		}, "hangs")
		m.disp.grace = time.Millisecond
		startLeading(t, m)
		commitEvents(p, said(2, "hi"))
		r.await(t, "hangs", story.TimedOut)
		close(hang)
		m.Stop()
		ends := endsOf(r.await(t, "hangs", story.TimedOut))
		if ends[0] != "1 timed_out false "+errDeadline.Error() || len(ends) > 1 && ends[1][0] != '2' {
			t.Errorf("%q", ends)
		}
	})
}

func TestATimerIsFollowedFromItsRun(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, r := recording(t, func(_ context.Context, d Delivery) Outcome {
			if d.Handler == "later" {
				return Outcome{}
			}
			timer := fsm.KVChange{Key: fsm.TimerKey("later", "k"), Value: []byte(`{"by":"3"}`), Expires: -9}
			return Outcome{Writes: []fsm.KVChange{{Key: "k", Value: []byte("v")}, timer}}
		})
		p.do(&fsm.RegisterHandlers{Node: refJoe, Bots: []fsm.BotHandlers{{Bot: "default", Handlers: []fsm.Interest{
			{Type: fsm.EventTimer, Handlers: []string{"later"}}, {Type: discord.EventMessageCreate,
				Handlers: []string{"a"}},
		}}}})
		startLeading(t, m)
		commitEvents(p, said(2, "hi"))
		runs := r.await(t, "a", story.Done)
		set, want := runs[len(runs)-1], []story.Timer{{Name: "later/k", Due: time.UnixMilli(9)}}
		if set.Writes != 1 || !reflect.DeepEqual(set.Timers, want) {
			t.Errorf("%+v", set)
		}
		r.await(t, "later", story.Done)
		if !slices.ContainsFunc(r.all(), func(record story.Record) bool {
			e := record.Event
			return e.Name == want[0].Name && e.User == 3 && !e.At.Before(want[0].Due) && record.Arrival != nil
		}) {
			t.Errorf("the timer has no arrival: %+v", r.all())
		}
	})
}

func TestWaitsAreRecordedWhileTheyLast(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		release := make(chan struct{})
		m, p, r := recording(t, func(_ context.Context, d Delivery) Outcome {
			if d.Handler == "crowded" {
				d.Notes.Requests.Observe(story.Request{Began: time.Now()}, story.ForLimit)
			}
			<-release
			return Outcome{}
		}, "crowded", "ordered")
		m.disp.lanes.Slots = 1
		startLeading(t, m)
		defer close(release)
		commitEvents(p, said(2, "hi"), said(3, "hi"))
		awaits := func(handler string, end story.End, waits story.Wait, behind bool) {
			t.Helper()
			wait.Until(t, fmt.Sprintf("%s is %s and waits for %q", handler, end, waits), func() bool {
				return slices.ContainsFunc(r.await(t, handler, end), func(run story.Run) bool {
					return run.End == end && run.WaitsFor == waits && (run.Behind > 0) == behind
				})
			})
		}
		awaits("crowded", story.Running, story.ForLimit, false)
		awaits("crowded", story.Queued, story.ForPlace, false)
		awaits("ordered", story.Running, "", false)
		awaits("ordered", story.Queued, story.ForLane, true)
	})
}

func TestAnInteractionThatCameTooLate(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, r := recording(t, func(_ context.Context, d Delivery) Outcome {
			if d.Handler == "slow" {
				d.Notes.Requests.Observe(story.Request{Began: time.Now(), Status: 404}, "")
			}
			return Outcome{Late: true}
		}, "old", "slow")
		startLeading(t, m)
		commitEvents(p, said(2, "hi"))
		r.await(t, "slow", story.Failed)
		r.await(t, "old", story.Done)
		var skipped []story.Skip
		for _, record := range r.all() {
			if record.Arrival != nil {
				skipped = append(skipped, record.Arrival.Skipped...)
			}
		}
		if want := []story.Skip{{Handler: "old", Reason: story.TooOld}}; !slices.Equal(skipped, want) {
			t.Errorf("got %v, want %v", skipped, want)
		}
	})
}

func TestStoriesLackTheTextOfTheBotsDMs(t *testing.T) {
	s := newStories(&Options{StoryText: true})
	for author, want := range map[string]string{`{"id":"9","bot":true}`: "", `{"id":"7"}`: "hello"} {
		event := story.Event{Type: "MESSAGE_CREATE"}
		s.describe(&event, []byte(`{"content":"hello","author":`+author+`}`))
		if event.Text != want {
			t.Errorf("a direct message of %s has the text %q", author, event.Text)
		}
	}
}
