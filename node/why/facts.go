package why

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// facts is all that is known of one event, from the records of all nodes and from the replicated state.
type facts struct {
	story.Event
	story.Arrival
	// reader is the node that recorded the event's arrival, and version is that node's. Both are "" if the record of
	// the arrival is missing.
	reader, version string
	runs            []*run // in the order of their beginnings
	// textless names the worker or client that got the message without its text, since it hadn't asked for the intent
	// MESSAGE_CONTENT.
	textless string

	// pending names the handlers and consumers that haven't finished the event.
	pending []string
	dead    *fsm.DeadLetter // the event's dead letter, or nil
}

// run is a run with its node, and with what became of its timers.
type run struct {
	story.Run
	node, version string
	followed      []*timer
}

// timer is a timer that a run has set. Either it still waits, or it has fired, or neither is known.
type timer struct {
	story.Timer
	set   time.Time // when the run that set the timer began
	after uint64    // the position of that run's event
	depth int       // how many timers come before this one in a chain of timers that set each other

	waits bool   // the state still has the timer
	fired *facts // the event that the timer has fired, or nil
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

// add merges one node's record of the event into the facts.
func (f *facts) add(r *story.Record) {
	f.Name = cmp.Or(f.Name, r.Event.Name)
	f.Text = cmp.Or(f.Text, r.Event.Text)
	if r.Arrival != nil {
		f.addArrival(r)
	}
	for _, one := range r.Runs {
		f.addRun(&run{Run: one, node: r.Node, version: r.Version})
	}
}

// addArrival merges the arrival of a record, which has one, into the facts.
func (f *facts) addArrival(r *story.Record) {
	a := r.Arrival
	if a.NoContent && len(a.Wanted)+len(a.Skipped) == 0 && len(r.Runs) > 0 {
		// This is not the event's arrival at a shard. It only says that a worker or client got no text.
		f.textless = r.Runs[0].Handler
		return
	}
	// An arrival without Wanted may only add a later skip, and come from another node than the reader.
	if f.reader == "" || len(a.Wanted) > 0 {
		f.reader = r.Node
		f.version = r.Version
	}
	f.Wanted = union(f.Wanted, a.Wanted)
	f.Skipped = union(f.Skipped, a.Skipped)
	f.Skipped = slices.DeleteFunc(f.Skipped, func(s story.Skip) bool {
		// That botnode's own handlers filter an event out tells the author nothing.
		return s.Reason == story.Filtered && strings.HasPrefix(s.Handler, ownPrefix)
	})
	f.NoContent = f.NoContent || a.NoContent
}

// addRun adds the record of a run. A long run is recorded several times. Of those records addRun keeps the one of the
// run's end, or else the newest.
func (f *facts) addRun(r *run) {
	i := slices.IndexFunc(f.runs, func(o *run) bool {
		return o.node == r.node && o.Handler == r.Handler && o.Attempt == r.Attempt && o.Began.Equal(r.Began)
	})
	switch {
	case i < 0 || r.End == story.Late:
		f.runs = append(f.runs, r)
	case r.supersedes(f.runs[i]):
		f.runs[i] = r
	}
}

// supersedes reports whether r tells more than another record of the same run.
func (r *run) supersedes(other *run) bool {
	if r.hasEnded() {
		return true
	}
	return !other.hasEnded() && r.Took >= other.Took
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
		if r.End == story.Late || r.End == story.Deferred || r.End.IsNotice() {
			continue // these records stand for no run
		}
		i := slices.IndexFunc(last, func(o *run) bool { return o.Handler == r.Handler })
		switch {
		case i < 0:
			last = append(last, r)
		case r.End != story.Queued:
			last[i] = r
		}
	}
	return last
}

// skips reports whether a handler was kept from the event. The handler may have a run all the same, if the reason to
// skip the event was found only in that run.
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

// withFollowed returns the events, together with the events that their timers have fired, and so on.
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

// isRefusalMeanwhile reports whether the record stands for a refused request that may be for another event.
func (r *run) isRefusalMeanwhile() bool { return r.End == story.Late && r.NoAddon && r.Err != "" }

func succeeded(q *story.Request) bool { return q.Status/100 == 2 }

func inFlight(q *story.Request) bool { return q.Status == 0 && q.Err == "" }
