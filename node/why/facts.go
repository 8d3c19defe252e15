package why

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/story"
)

// facts is all that is known of one event.
type facts struct {
	story.Event
	story.Arrival
	// reader is the node that recorded the arrival; "" if that record is missing.
	reader, version string
	runs            []*run // by their beginnings
	// textless names the worker or client that got the message without its text, since it hadn't asked for that.
	textless string

	// pending names the handlers and consumers that haven't finished the event.
	pending []string
	dead    *fsm.DeadLetter
}

// run is a run with its node, and with what became of its timers.
type run struct {
	story.Run
	node, version string
	followed      []*timer
}

// timer is a timer that a run has set. It waits, or has fired, or neither is known.
type timer struct {
	story.Timer
	// set is when its run began, and after is the position of that run's event. depth counts the timers before it.
	set   time.Time
	after uint64
	depth int

	waits bool
	fired *facts
}

// merge returns the facts of each event that has a record, the newest event first.
func merge(records []story.Record) []*facts {
	var all []*facts
	byKey := make(map[story.Key]*facts)
	for i := range records {
		r := &records[i]
		f := byKey[r.Event.Key()]
		if f == nil {
			f = &facts{Event: r.Event}
			byKey[r.Event.Key()] = f
			all = append(all, f)
		}
		f.add(r)
	}
	for _, f := range all {
		slices.SortStableFunc(f.runs, func(a, b *run) int { return a.Began.Compare(b.Began) })
	}
	slices.SortStableFunc(all, newestFirst)
	return all
}

func newestFirst(a, b *facts) int {
	return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.Pos, a.Pos), cmp.Compare(b.Seq, a.Seq))
}

// ownPrefix begins the names of the handlers that botnode adds to a program.
const ownPrefix = "botnode."

func (f *facts) add(r *story.Record) {
	f.Name = cmp.Or(f.Name, r.Event.Name)
	f.Text = cmp.Or(f.Text, r.Event.Text)
	switch a := r.Arrival; {
	case a == nil:
	case a.NoContent && len(a.Wanted)+len(a.Skipped) == 0 && len(r.Runs) > 0:
		f.textless = r.Runs[0].Handler
	default:
		if f.reader == "" || len(a.Wanted) > 0 { // a later skip may come from another node
			f.reader = r.Node
			f.version = r.Version
		}
		f.Wanted, f.Skipped = union(f.Wanted, a.Wanted), union(f.Skipped, a.Skipped)
		f.Skipped = slices.DeleteFunc(f.Skipped, func(s story.Skip) bool {
			return s.Reason == story.Filtered && strings.HasPrefix(s.Handler, ownPrefix) // it is not for them
		})
		f.NoContent = f.NoContent || a.NoContent
	}
	for _, one := range r.Runs {
		f.addRun(&run{Run: one, node: r.Node, version: r.Version})
	}
}

// addRun keeps one record of each run: that of its end, if there is one.
func (f *facts) addRun(r *run) {
	i := slices.IndexFunc(f.runs, func(o *run) bool {
		return o.node == r.node && o.Handler == r.Handler && o.Attempt == r.Attempt && o.Began.Equal(r.Began)
	})
	switch {
	case i < 0 || r.End == story.Late:
		f.runs = append(f.runs, r)
	case r.hasEnded() || !f.runs[i].hasEnded() && r.Took >= f.runs[i].Took:
		f.runs[i] = r
	}
}

func (r *run) hasEnded() bool { return r.End != story.Running && r.End != story.Queued }

func union[T comparable](have, more []T) []T {
	for _, item := range more {
		if !slices.Contains(have, item) {
			have = append(have, item)
		}
	}
	return have
}

func (f *facts) isInteraction() bool { return f.Type == discord.EventInteractionCreate }

// sent returns when the user acted, as far as Discord's id tells it. That is earlier than At after a replay.
func (f *facts) sent() time.Time {
	if expectsAnswer(f.Type) && f.Message != 0 && f.Message.Time().Before(f.At) {
		return f.Message.Time()
	}
	return f.At
}

// lastRuns returns the newest run of each handler.
func (f *facts) lastRuns() (last []*run) {
	for _, r := range f.runs {
		i := slices.IndexFunc(last, func(o *run) bool { return o.Handler == r.Handler })
		switch {
		case r.End == story.Late, r.End == story.Deferred:
		case i < 0:
			last = append(last, r)
		case r.End != story.Queued:
			last[i] = r
		}
	}
	return last
}

// skips reports whether a handler was kept from the event. It may have a run all the same, in which that was found.
func (f *facts) skips(handler string) bool {
	return slices.ContainsFunc(f.Skipped, func(s story.Skip) bool { return s.Handler == handler || s.Handler == "" })
}

// skippedFor returns the handlers that didn't get the event for a reason. "" stands for all.
func (f *facts) skippedFor(reason story.Reason) (handlers []string) {
	for _, s := range f.Skipped {
		if s.Reason == reason {
			handlers = append(handlers, s.Handler)
		}
	}
	return handlers
}

// timers returns the timers of all runs.
func (f *facts) timers() (all []*timer) {
	for _, r := range f.runs {
		all = append(all, r.followed...)
	}
	return all
}

// withFollowed returns the events, and all that followed from them.
func withFollowed(events []*facts) (all []*facts) {
	for _, f := range events {
		all = append(all, f)
		for _, t := range f.timers() {
			if t.fired != nil {
				all = append(all, withFollowed([]*facts{t.fired})...)
			}
		}
	}
	return all
}

func (r *run) hasFailed() bool {
	return r.End == story.Failed || r.End == story.Panicked || r.End == story.TimedOut || r.End == story.DeadLetter
}

func succeeded(q *story.Request) bool { return q.Status/100 == 2 }

func inFlight(q *story.Request) bool { return q.Status == 0 && q.Err == "" }
