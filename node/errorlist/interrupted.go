package errorlist

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard"
)

// The events that the end of a worker's process has interrupted are listed with the group of that end. The process's
// own node reports them with the crash. If that node was lost, any node reports them from the state's fsm.Loss.

// addInterrupted adds the records of interrupted events to a group, before the record of the event that it has already.
func (c *Collector) addInterrupted(g *fsm.ErrorGroup, records []story.Record) {
	// A group keeps only its last records, and a command is of more interest than the chat around it.
	records = slices.SortedStableFunc(slices.Values(records), func(a, b story.Record) int {
		return cmp.Or(cmp.Compare(interestOf(&a), interestOf(&b)), cmp.Compare(a.Event.Pos, b.Event.Pos))
	})
	var events []fsm.FailedEvent
	for i := range records {
		r := &records[i]
		g.Guilds = g.Guilds.With(fsm.DistinctOf(r.Event.Guild))
		g.Users = g.Users.With(fsm.DistinctOf(c.affectedUser(&r.Event)))
		if c.KeepEvents {
			run := r.Runs[0]
			run.Requests = nil // they would take the room of other events
			events = append(events, c.failedEvent(r, run))
		}
	}
	g.Events = append(events, g.Events...)
}

func interestOf(r *story.Record) int {
	switch {
	case r.Event.Type == discord.EventInteractionCreate:
		return 2
	case len(r.Runs[0].Requests) > 0:
		return 1
	}
	return 0
}

// reportLosses adds the state's losses to the list of errors. All nodes try, and the state takes the first report.
func (c *Collector) reportLosses(ctx context.Context) {
	for _, l := range c.losses() {
		run := story.Run{
			Handler: fsm.HandlerOf(fsm.WorkerConsumer), Release: l.Release, Part: l.Part, Began: time.Now(),
		}
		f := failure{kind: api.ErrorInterrupted, title: "The worker was lost", text: l.Reason(), cause: "lost node"}
		g := f.group(&story.Event{Bot: l.bot}, &run)
		g.Nodes = []string{l.Node}
		records := l.records(run)
		c.addInterrupted(&g, records)
		report := &fsm.ReportErrors{
			Bot: l.bot, ID: rand.Uint64(), Erased: l.erased, Groups: fsm.ErrorList{}.With(g), Loss: l.Copy,
		}
		result, err := c.propose(ctx, report)
		if err != nil {
			return // the loss is still there next time
		}
		if result.Code == fsm.OK {
			for i := range records {
				c.Others.Record(&records[i])
			}
		}
	}
}

// loss is an fsm.Loss with those of its events that the journal still has.
type loss struct {
	fsm.Loss
	bot                string
	generation, erased uint64
	entries            []*fsm.Entry
}

func (c *Collector) losses() (all []loss) {
	c.State.View(func(s *fsm.State) {
		for _, bot := range s.BotNames() {
			b := s.Bot(bot)
			for _, lost := range b.Losses() {
				l := loss{Loss: lost, bot: bot, generation: s.Generation, erased: s.ErasedBy(c.Node)}
				for _, pos := range lost.Events {
					if e, isRetained := b.Retained(pos); isRetained && !e.Blanked() {
						l.entries = append(l.entries, e)
					}
				}
				all = append(all, l)
			}
		}
	})
	return all
}

// records returns a record for each event of the loss. loss is the run that stands for the loss itself.
func (l *loss) records(loss story.Run) (records []story.Record) {
	for _, e := range l.entries {
		event := shard.StoryEvent(e, l.generation)
		run := loss
		run.Attempt = 1
		run.Began = event.At // only the lost node knew when the event began
		run.Took = loss.Began.Sub(event.At)
		run.End = story.Interrupted
		run.Final = true
		run.Err = l.Reason()
		records = append(records, story.Record{Event: event, Node: l.Node, Runs: []story.Run{run}})
	}
	return records
}

// interruptedIn returns the events that a group's crashes or restarts have interrupted, those of the latest first.
func interruptedIn(g *fsm.ErrorGroup, generation uint64) (events []api.InterruptedEvent) {
	if g.Kind != api.ErrorCrashed && g.Kind != api.ErrorInterrupted {
		return nil
	}
	for _, failed := range slices.Backward(g.Events) {
		r, _ := story.Decode(failed.Record) // the node that reported it has encoded it
		if len(r.Runs) == 0 {               // the event has run again
			continue
		}
		e := &r.Event
		event := api.InterruptedEvent{
			EndedMS: r.Runs[0].Began.Add(r.Runs[0].Took).UnixMilli(), Type: e.Type, Kind: string(e.Kind), Name: e.Name,
			Guild: id(e.Guild), Channel: id(e.Channel), User: id(e.User), Message: id(e.Message),
		}
		if e.Generation == generation { // after a restore, the position may belong to another event
			event.Pos = e.Pos
		}
		events = append(events, event)
	}
	return events
}
