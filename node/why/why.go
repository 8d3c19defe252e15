// Package why tells what became of events, and why a user got no answer. It merges the nodes' records (package stories)
// with what the replicated state knows, and ends each story in a sentence. It stores nothing, and states as a cause
// only what a record proves: all else is marked as possible. See docs/why.md.
package why

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/node/stories"
	"github.com/botnode/botnode/replica"
)

// Explainer implements admin.Explainer. All fields are required.
type Explainer struct {
	State   *replica.Replica
	Search  func(context.Context, story.Query) (stories.Found, error)
	Status  func(context.Context) (admin.Status, error)
	Outages func(context.Context) []admin.Happening
	// Now reads the clock by which events get their times.
	Now func() time.Time
}

var _ admin.Explainer = (*Explainer)(nil)

const (
	// defaultLimit is the number of stories in an answer if the query sets none.
	defaultLimit = 20
	// eventsPerStory leaves room in a search for the timers that become parts of other stories.
	eventsPerStory = 3
	// A search that finds a message or command younger than youngFor without the end of a run is repeated once, after
	// settleWait: a user sees the answer before its run has ended.
	youngFor, settleWait = time.Second, 300 * time.Millisecond
)

// search is what was found for a query.
type search struct {
	stories.Found
	query  story.Query
	events []*facts // the newest first
	full   bool     // the query's limit was reached
}

// Why answers a query. It needs no quorum.
func (e *Explainer) Why(ctx context.Context, bot string, q admin.WhyQuery) (admin.Why, error) {
	asked, err := parse(bot, q, e.Now())
	if err != nil {
		return admin.Why{}, err
	}
	q.Limit = cmp.Or(q.Limit, defaultLimit)
	if asked.Limit = min(eventsPerStory*q.Limit, story.MaxLimit); q.Failed {
		asked.Limit = story.MaxLimit
	}
	w := &world{names: make(names), writable: make(map[discord.Snowflake]bool)}
	var wg sync.WaitGroup
	var statusErr error
	wg.Go(func() { w.outages = e.Outages(ctx) })
	wg.Go(func() { statusErr = e.readStatus(ctx, bot, w) })
	s, err := e.findSettled(ctx, &asked)
	wg.Wait()
	if err = cmp.Or(err, statusErr); err != nil {
		return admin.Why{}, err
	}
	if err := e.readState(w, &s); err != nil {
		return admin.Why{}, err
	}
	why := w.explain(&s, q)
	why.More = why.More || s.full
	return why, nil
}

// findSettled finds a question's events and what followed from them.
func (e *Explainer) findSettled(ctx context.Context, asked *question) (search, error) {
	for again := false; ; again = true {
		began := e.Now()
		s, err := e.find(ctx, asked)
		if err != nil {
			return s, err
		}
		s.full = len(s.events) >= asked.Limit
		s.events = e.follow(ctx, asked.Bot, s.events)
		newest := slices.IndexFunc(s.events, func(f *facts) bool { return asks(f.Type) })
		if again || newest < 0 || !s.events[newest].isUnderWay(began) {
			return s, nil
		}
		if err := pause.For(ctx, settleWait); err != nil {
			return s, err
		}
	}
}

func (f *facts) isUnderWay(now time.Time) bool { return now.Sub(f.At) < youngFor && !f.recorded() }

// find tries the readings of a question until one has events.
func (e *Explainer) find(ctx context.Context, asked *question) (first search, err error) {
	var readings []story.Query
	if _, err := e.State.Bot(asked.Bot, func(b *fsm.Bot) { readings = asked.readings(b.Cache()) }); err != nil {
		return first, fmt.Errorf("%w: %s", admin.ErrUnknownBot, asked.Bot)
	}
	for i, q := range readings {
		s := search{query: q}
		if s.Found, err = e.Search(ctx, q); err != nil {
			return s, err
		}
		s.events = slices.DeleteFunc(merge(append(s.Records, e.fromJournal(q)...)), asked.excludes)
		if len(s.events) > 0 {
			return s, nil
		}
		if i == 0 {
			first = s
		}
	}
	return first, nil
}

func (e *Explainer) fromJournal(q story.Query) (records []story.Record) {
	var generation uint64
	var pending, dead, retained []*fsm.Entry
	e.State.View(func(st *fsm.State) {
		if b := st.Bot(q.Bot); b != nil {
			generation = st.Generation
			pending, dead, retained = candidates(b, q)
		}
	})
	for _, entries := range [][]*fsm.Entry{pending, dead, retained} {
		records = append(records, matching(entries, generation, q)...)
	}
	return records
}

func (e *Explainer) readStatus(ctx context.Context, bot string, w *world) error {
	st, err := e.Status(ctx)
	w.leaderless, w.held = st.Stale, st.BotsHeld
	w.shards = slices.DeleteFunc(slices.Clone(st.Shards), func(sh admin.Shard) bool { return sh.Bot != bot })
	if i := slices.IndexFunc(st.Bots, func(b admin.Bot) bool { return b.Name == bot }); i >= 0 {
		w.bot = st.Bots[i]
	}
	return err
}

// readState adds what the replicated state knows to the world and to the events.
func (e *Explainer) readState(w *world, s *search) (err error) {
	w.now = e.Now()
	e.State.View(func(st *fsm.State) {
		b := st.Bot(s.query.Bot)
		if b == nil {
			err = fmt.Errorf("%w: %s", admin.ErrUnknownBot, s.query.Bot)
			return
		}
		handlers, _ := b.WantsType(discord.EventMessageCreate)
		w.gaps, w.intents, w.listens = slices.Clone(b.Gaps), discord.Intents(b.Config.Intents), len(handlers) > 0
		shards := b.Shards()
		for _, f := range withFollowed(s.events) {
			if f.Pos != 0 && f.Generation == st.Generation {
				f.readProgress(b, shards)
				f.trustRecentEnds(w.now)
			}
			for _, t := range f.timers() {
				t.readTimer(b)
			}
			w.readPlaces(b.Cache(), f)
		}
		w.readScope(b, s.query, s.events)
	})
	return err
}

// explain writes the answer.
func (w *world) explain(s *search, q admin.WhyQuery) admin.Why {
	why := admin.Why{Bot: s.query.Bot, Stories: []admin.Story{}, Findings: []admin.Verdict{}, Names: w.names}
	since := s.query.Since
	if !since.IsZero() {
		why.SinceMS = since.UnixMilli()
	}
	for _, f := range s.events {
		if q.Failed && w.verdict(f).Level != levelError {
			continue
		}
		if why.More = len(why.Stories) == q.Limit; why.More {
			break
		}
		why.Stories = append(why.Stories, w.tell(f))
	}
	switch {
	case len(s.events) > 0 && (s.query.Pos != 0 || s.query.Message != 0): // the event that was asked for has come
		since = s.events[len(s.events)-1].At
	case s.query.Pos == 0: // a position shows that an event has come
		why.Findings = w.findings(since)
	}
	why.Verdict, why.Missing = conclude(why.Stories, why.Findings), w.missing(s, since)
	if q.Failed && len(why.Stories) == 0 && len(s.events) > 0 {
		why.Verdict = nothing.say("", "nothing went wrong at the events that were searched")
	}
	return why
}
