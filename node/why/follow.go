package why

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

const (
	// maxTimerDepth is how many timers in a row a story follows. Without a bound, a timer that sets itself again would
	// make a story endless.
	maxTimerDepth = 3
	// maxTimerSearches bounds the searches for timers that one query causes.
	maxTimerSearches = 16
	// maxFirings is how many firings of one name are looked at, from the newest.
	maxFirings = 100
)

// follow finds out what became of the timers that the events' runs have set, and attaches that to the runs. A timer's
// firing thereby becomes part of the story of the event that set it. follow returns the events that aren't part of
// another event's story. A timer whose firing isn't found stays unexplained.
func (e *Explainer) follow(ctx context.Context, bot string, events []*facts) []*facts {
	p := pool{byName: make(map[string][]*facts), taken: make(map[story.Key]bool)}
	p.add(events)
	var roots []*facts
	var open []*timer
	for _, f := range slices.Backward(events) { // a timer fires after the event that set it
		if !p.taken[f.Key()] {
			roots = append(roots, f)
			open = append(open, p.attach(f, 0)...)
		}
	}
	slices.Reverse(roots)
	slices.Reverse(open)
	for budget := maxTimerSearches; budget > 0 && len(open) > 0; {
		open = slices.DeleteFunc(open, func(t *timer) bool { return t.Due.After(e.Now().Add(discordClockSkew)) })
		open = open[:min(len(open), budget)]
		budget -= len(open)
		p.add(e.searchTimers(ctx, bot, open))
		var next []*timer
		for _, t := range open {
			next = append(next, p.fire(t)...)
		}
		open = next
	}
	return slices.DeleteFunc(roots, func(f *facts) bool { return p.taken[f.Key()] })
}

// searchTimers asks all nodes for the firings of timers.
func (e *Explainer) searchTimers(ctx context.Context, bot string, timers []*timer) []*facts {
	found := make([][]story.Record, len(timers))
	var wg sync.WaitGroup
	for i, t := range timers {
		wg.Go(func() {
			// Errors are ignored: the main search has reported the nodes that are missing, and an ended context.
			since := t.set.Add(-discordClockSkew)
			result, _ := e.Search(ctx, story.Query{Bot: bot, Name: t.Name, Since: since, Limit: maxFirings})
			found[i] = result.Records
		})
	}
	wg.Wait()
	return merge(slices.Concat(found...))
}

// pool has the firings of timers that have been found. Each firing becomes part of at most one story.
type pool struct {
	byName map[string][]*facts
	taken  map[story.Key]bool
}

// add adds those events that are firings. Only they have no session.
func (p *pool) add(events []*facts) {
	for _, f := range events {
		if f.Session == "" {
			p.byName[f.Name] = append(p.byName[f.Name], f)
		}
	}
}

// attach follows the timers of an event's runs, and returns the timers whose firing isn't in the pool.
func (p *pool) attach(f *facts, depth int) (open []*timer) {
	for _, r := range f.runs {
		r.followed = nil
		for _, set := range r.Timers {
			t := &timer{Timer: set, set: r.Began, after: f.Pos, depth: depth}
			r.followed = append(r.followed, t)
			if depth < maxTimerDepth {
				open = append(open, p.fire(t)...)
			}
			if t.fired == nil && depth < maxTimerDepth {
				open = append(open, t)
			}
		}
	}
	return open
}

// nodeClockSkew is how far the clocks of two nodes may differ.
const nodeClockSkew = 2 * time.Second

// fire gives a timer the first firing of its name since the timer was due, and attaches what followed from that firing.
// It returns the later timers whose firing isn't in the pool.
func (p *pool) fire(t *timer) (open []*timer) {
	for _, f := range p.byName[t.Name] {
		sinceDue := f.Pos > t.after && !f.At.Before(t.Due.Add(-nodeClockSkew))
		if !sinceDue || p.taken[f.Key()] {
			continue
		}
		if t.fired == nil || f.Pos < t.fired.Pos {
			t.fired = f
		}
	}
	if t.fired == nil {
		return nil
	}
	p.taken[t.fired.Key()] = true
	return p.attach(t.fired, t.depth+1)
}
