// Package why (not public API) explains what became of events, and why a user got no answer. [Stories] keeps a node's
// records and searches those of all nodes. [Explainer] merges them with the replicated state, and ends each story in
// a verdict. It states as a cause only what a record proves: all else is marked as possible. See docs/why.md and
// docs/design/stories.md.
package why

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
)

// Explainer implements admin.Explainer. All fields are required.
type Explainer struct {
	State   *replica.Replica
	Search  func(context.Context, story.Query) (Found, error)
	Status  func(context.Context) (api.Status, error)
	Outages func(context.Context) []api.Happening
	// Printed is logs.Logs.Printed.
	Printed func(
		ctx context.Context, bot string, nodes []string, events []uint64, since time.Time,
	) (lines map[uint64][]api.LogLine, complete bool)
	// Now reads the clock by which events get their times.
	Now func() time.Time
}

var _ admin.Explainer = (*Explainer)(nil)

const (
	// defaultLimit is the number of stories in an answer if the query sets none.
	defaultLimit = 20
	// eventsPerStory is how many events are searched for each story of the answer. Some of them are firings of timers,
	// which become parts of other stories.
	eventsPerStory = 3
	// A search that finds a message or command younger than youngFor, without the end of its run, is repeated once
	// after settleWait. A user sees the bot's answer before the run has ended, and may ask at once.
	youngFor   = time.Second
	settleWait = 300 * time.Millisecond
)

// search is what was found for a query.
type search struct {
	Found
	query  story.Query
	events []*facts // the newest first
	full   bool     // the query's limit was reached
}

// Why answers a query. It needs no quorum.
func (e *Explainer) Why(ctx context.Context, bot string, q api.WhyQuery) (api.Why, error) {
	asked, err := parse(bot, q, e.Now())
	if err != nil {
		return api.Why{}, err
	}
	q.Limit = cmp.Or(q.Limit, defaultLimit)
	asked.Limit = min(eventsPerStory*q.Limit, story.MaxLimit)
	if q.Failed {
		asked.Limit = story.MaxLimit
		asked.withOwn = true
	}
	env := &environment{names: make(names), writable: make(map[discord.Snowflake]bool)}
	var wg sync.WaitGroup
	var statusErr error
	wg.Go(func() { env.outages = e.Outages(ctx) })
	wg.Go(func() { statusErr = e.readStatus(ctx, bot, env) })
	s, err := e.findSettled(ctx, &asked)
	wg.Wait()
	if err = cmp.Or(err, statusErr); err != nil {
		return api.Why{}, err
	}
	if err := e.readState(env, &s); err != nil {
		return api.Why{}, err
	}
	why := env.explain(&s, q)
	why.More = why.More || s.full
	if !q.NoText {
		e.addPrinted(ctx, &why)
	}
	return why, nil
}

// findSettled finds a query's events and what followed from them. It searches a second time if the newest event is
// still under way.
func (e *Explainer) findSettled(ctx context.Context, asked *query) (search, error) {
	for again := false; ; again = true {
		began := e.Now()
		s, err := e.find(ctx, asked)
		if err != nil {
			return s, err
		}
		s.full = len(s.events) >= asked.Limit
		s.events = e.follow(ctx, asked.Bot, s.events)
		newest := slices.IndexFunc(s.events, func(f *facts) bool { return expectsAnswer(f.Type) })
		if again || newest < 0 || !s.events[newest].isUnderWay(began) {
			return s, nil
		}
		if err := pause.For(ctx, settleWait); err != nil {
			return s, err
		}
	}
}

// isUnderWay reports whether an event is so young that its missing records are probably still to come.
func (f *facts) isUnderWay(now time.Time) bool { return now.Sub(f.At) < youngFor && !f.recorded() }

// find tries the interpretations of a query until one has events.
func (e *Explainer) find(ctx context.Context, asked *query) (first search, err error) {
	var interpretations []story.Query
	var self discord.Snowflake
	_, err = e.State.Bot(asked.Bot, func(b *fsm.Bot) {
		interpretations = asked.interpretations(b.Cache())
		self = b.Cache().SelfID()
	})
	if err != nil {
		return first, fmt.Errorf("%w: %s", errs.ErrUnknownBot, asked.Bot)
	}
	for i, q := range interpretations {
		if !asked.withOwn && q.User == 0 && q.Message == 0 && q.Pos == 0 {
			q.NotUser = self // the bot's own messages and edits would use up the limit
		}
		s := search{query: q}
		if s.Found, err = e.Search(ctx, q); err != nil {
			return s, err
		}
		s.Records = slices.DeleteFunc(s.Records, func(r story.Record) bool { return q.Excludes(&r.Event) })
		s.Records = append(s.Records, e.fromErrorList(q, s.Records)...)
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

func (e *Explainer) readStatus(ctx context.Context, bot string, env *environment) error {
	st, err := e.Status(ctx)
	env.leaderless = st.Stale
	env.held = st.BotsHeld
	env.shards = slices.DeleteFunc(slices.Clone(st.Shards), func(sh api.Shard) bool { return sh.Bot != bot })
	if i := slices.IndexFunc(st.Bots, func(b api.Bot) bool { return b.Name == bot }); i >= 0 {
		env.bot = st.Bots[i]
	}
	return err
}

// readState adds what the replicated state knows to the environment and to the events.
func (e *Explainer) readState(env *environment, s *search) (err error) {
	env.now = e.Now()
	var caches *cache.Cache
	e.State.View(func(st *fsm.State) {
		b := st.Bot(s.query.Bot)
		if b == nil {
			err = fmt.Errorf("%w: %s", errs.ErrUnknownBot, s.query.Bot)
			return
		}
		handlers, _ := b.WantsType(discord.EventMessageCreate)
		env.gaps = slices.Clone(b.Gaps)
		worker, _ := b.Consumer(fsm.WorkerConsumer)
		env.lastStop = worker.Stop
		env.intents = discord.Intents(b.Config.Intents)
		env.listens = len(handlers) > 0
		shards := b.Shards()
		for _, f := range withFollowed(s.events) {
			if f.Pos != 0 && f.Generation == st.Generation {
				f.readProgress(b, shards)
				f.dropJustFinished(env.now)
			}
			for _, t := range f.timers() {
				t.readTimer(b)
			}
			env.readNames(b.Cache(), f)
		}
		env.readScope(b, s.query, s.events)
		caches = b.Cache().Freeze()
	})
	if err == nil {
		env.readHidden(caches, s.query, s.events)
	}
	return err
}

// explain writes the answer.
func (env *environment) explain(s *search, q api.WhyQuery) api.Why {
	why := api.Why{Bot: s.query.Bot, Stories: []api.Story{}, Findings: []api.Verdict{}, Names: env.names}
	if q.NoText {
		for _, f := range withFollowed(s.events) {
			f.hideText()
		}
	}
	since := s.query.Since
	if !since.IsZero() {
		why.SinceMS = since.UnixMilli()
	}
	for _, f := range s.events {
		if q.Failed && env.verdict(f).Level != levelError {
			continue
		}
		why.More = len(why.Stories) == q.Limit
		if why.More {
			break
		}
		why.Stories = append(why.Stories, env.story(f))
	}
	// Findings explain why an event may not have arrived. They are left out if the query names one event and that was
	// found, or if it names a position, which only an event that has arrived can have.
	namesOneEvent := s.query.Pos != 0 || s.query.Message != 0
	switch {
	case namesOneEvent && len(s.events) > 0:
		since = s.events[len(s.events)-1].At
	case s.query.Pos == 0:
		why.Findings = env.findings(since)
	}
	why.Verdict = conclude(why.Stories, why.Findings)
	why.Missing = env.missing(s, since)
	if q.Failed && len(why.Stories) == 0 && len(s.events) > 0 {
		why.Verdict = nothing.say("", "no failure was found among the newest matching events")
	}
	return why
}
