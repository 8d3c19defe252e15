package why

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// fromErrorList returns the records of failed events that match a query, from the bot's replicated list of errors. It
// leaves out the records that are in found.
func (e *Explainer) fromErrorList(q story.Query, found []story.Record) (records []story.Record) {
	var list fsm.ErrorList
	e.State.View(func(s *fsm.State) {
		if b := s.Bot(q.Bot); b != nil {
			list = b.Errors()
		}
		if q.Pos != 0 {
			q.Generation = cmp.Or(q.Generation, s.Generation)
		}
	})
	for _, g := range list {
		for _, failed := range g.Events {
			r, ok := story.Decode(failed.Record)
			if ok && matches(&q, &r.Event) && !e.resolved(&r) {
				records = append(records, r)
			}
		}
	}
	return slices.DeleteFunc(story.Merge(records, q.Limit), func(r story.Record) bool { return hasRun(found, &r) })
}

func matches(q *story.Query, e *story.Event) bool {
	return fits(q.Guild, e.Guild) && fits(q.Channel, e.Channel) && fits(q.User, e.User) &&
		fits(q.Message, e.Message) && fits(q.Name, e.Name) && fits(q.Pos, e.Pos) && fits(q.Generation, e.Generation) &&
		!e.At.Before(q.Since) && !q.Excludes(e)
}

// hasRun reports whether a record's run is among those found.
func hasRun(found []story.Record, r *story.Record) bool {
	same := func(run story.Run) bool { return run.End == r.Runs[0].End && run.Began.Equal(r.Runs[0].Began) }
	return len(r.Runs) > 0 && slices.ContainsFunc(found, func(f story.Record) bool {
		return f.Event.Pos == r.Event.Pos && slices.ContainsFunc(f.Runs, same)
	})
}

// resolved reports whether a record is of a dead letter that is gone, and so may have been retried with success.
func (e *Explainer) resolved(r *story.Record) (gone bool) {
	if len(r.Runs) == 0 || r.Runs[0].End != story.DeadLetter || r.Event.Type == discord.EventInteractionCreate {
		return false
	}
	gone = true
	_, _ = e.State.Bot(r.Event.Bot, func(b *fsm.Bot) { // a removed bot has no letters
		for d := range b.DeadLettersFrom(r.Event.Pos) {
			gone = d.Entry.Pos != r.Event.Pos
			break
		}
	})
	return gone
}
