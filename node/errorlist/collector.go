// Package errorlist (not public API) makes the list of a bot's errors from the records of its runs, has the cluster
// replicate it, and reads it. See docs/design/errorlist.md.
package errorlist

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/replica"
)

// reportEvery is the least time between two reports of a node, however often a bot fails.
const reportEvery = time.Second

// Collector groups the errors that a node sees, and reports them to the cluster.
type Collector struct {
	Node, Version string
	State         *replica.Replica
	// Hide removes secrets from a text.
	Hide func(string) string
	// KeepEvents says that the node keeps stories, and may thus replicate those of failed events.
	KeepEvents bool
	// Others gets the records of the events that a lost node has interrupted, if this node has reported them.
	Others story.Recorder

	counted  countedEvents
	outcomes outcomes
	// suspicions belongs to Run.
	suspicions map[judged]fsm.Suspicions

	mu      sync.Mutex               // guards pending and selves
	pending map[string]fsm.ErrorList // by bot
	// selves are the bots' own user ids. They are copied from the state, for whose lock Record must not wait.
	selves map[string]discord.Snowflake

	reporting pause.Mutex // guards what follows
	erased    *uint64     // the last erasure that this node had carried out when take last ran; nil before
	unsent    []*fsm.ReportErrors
}

// Record implements story.Recorder.
func (c *Collector) Record(r *story.Record) {
	for i := range r.Runs {
		c.noteOutcome(&r.Event, &r.Runs[i])
		for _, f := range failuresOf(&r.Runs[i]) {
			g := c.groupOf(f, r, &r.Runs[i])
			if c.counted.hasCounted(g.ID, &r.Event, &r.Runs[i]) {
				g.Count = 0
			}
			c.add(r.Event.Bot, g)
		}
	}
}

func (c *Collector) groupOf(f failure, r *story.Record, run *story.Run) fsm.ErrorGroup {
	f.text = c.Hide(f.text)
	counted := r.Event
	counted.User = c.affectedUser(&r.Event)
	g := f.group(&counted, run)
	g.Nodes = []string{c.Node}
	if !ofWorker(run) {
		g.Version = c.Version
	}
	for i := range g.ByRelease {
		g.ByRelease[i].Release = c.releaseOf(run)
	}
	if c.KeepEvents && r.Event.Pos != 0 {
		g.Events = []fsm.FailedEvent{c.failedEvent(r, *run)}
	}
	if f.kind == api.ErrorCrashed || f.kind == api.ErrorInterrupted {
		c.addInterrupted(&g, run.Interrupted)
	}
	return g
}

// releaseOf returns the number under which a run's code is judged.
func (c *Collector) releaseOf(run *story.Run) uint64 {
	if ofWorker(run) {
		return run.Release
	}
	return fsm.BuildNumber(c.Version)
}

// affectedUser returns the user of an event, or 0 if the bot has caused the event itself.
func (c *Collector) affectedUser(e *story.Event) discord.Snowflake {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.User == c.selves[e.Bot] {
		return 0
	}
	return e.User
}

func (c *Collector) readSelves() {
	selves := make(map[string]discord.Snowflake)
	c.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			selves[name] = s.Bot(name).Cache().SelfID()
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.selves = selves
}

func (c *Collector) failedEvent(r *story.Record, run story.Run) fsm.FailedEvent {
	e := &r.Event
	return fsm.FailedEvent{At: e.At.UnixMilli(), Guild: e.Guild, User: e.User, Record: c.encode(r, run)}
}

// encode returns the record of a failed event that is replicated with its group. The record includes the run only if no
// attempt follows it. A later success wouldn't be replicated, so `botnode why` would give a wrong verdict.
func (c *Collector) encode(r *story.Record, run story.Run) []byte {
	kept := story.Record{Event: r.Event, Node: c.Node, Version: c.Version}
	if r.Node != "" && r.Node != c.Node { // the record is about a lost node
		kept.Node = r.Node
		kept.Version = ""
	}
	kept.Event.Text = ""
	if run.Final || run.End == story.Done || run.End == story.Late {
		run.Err = cut(c.Hide(run.Err), maxText)
		run.Caught = slices.Clone(run.Caught) // other recorders get the same list
		for i := range run.Caught {
			run.Caught[i].Text = cut(c.Hide(run.Caught[i].Text), maxText)
		}
		kept.Arrival = r.Arrival
		kept.Runs = []story.Run{run}
	}
	return kept.Encode()
}

func (c *Collector) add(bot string, g fsm.ErrorGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == nil {
		c.pending = make(map[string]fsm.ErrorList)
	}
	c.pending[bot] = c.pending[bot].With(g)
}

// Run reports, and judges new code, until ctx ends.
func (c *Collector) Run(ctx context.Context) {
	pause.Every(ctx, reportEvery, func(time.Time) {
		c.Report(ctx)
		c.judge(ctx)
	})
}

// Report proposes the pending errors to the cluster. A report that may have been lost is repeated unchanged, so that
// the state can count it only once.
func (c *Collector) Report(ctx context.Context) {
	c.readSelves()
	c.reporting.Lock()
	defer c.reporting.Unlock()
	c.flush(ctx)
	if len(c.unsent) == 0 && c.State.CaughtUp() {
		c.reportOutcomes(ctx)
		c.take()
		c.flush(ctx)
		c.reportLosses(ctx)
	}
}

func (c *Collector) flush(ctx context.Context) {
	for len(c.unsent) > 0 && c.State.Freshness().Leader != "" {
		if _, err := c.propose(ctx, c.unsent[0]); err != nil {
			return
		}
		c.unsent = c.unsent[1:]
	}
}

// propose commits one report.
func (c *Collector) propose(ctx context.Context, report *fsm.ReportErrors) (fsm.Result, error) {
	c.State.View(func(s *fsm.State) {
		// Users' data has been erased since the report was made. The state would drop that data from the report, but
		// the log would keep it, and may have been purged already.
		if report.Erased < s.LastErasure() {
			report.Groups = report.Groups.Anonymous()
		}
	})
	return c.command(ctx, report)
}

// command commits a command. It waits only briefly, since a node that stops waits for it. A refusal counts as done: a
// command for a removed bot would be refused for good.
func (c *Collector) command(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, reportEvery)
	defer cancel()
	result, err := c.State.Command(ctx, cmd)
	if errors.Is(err, replica.ErrRefused) {
		return result, nil
	}
	return result, err
}

// take turns the pending errors into reports.
func (c *Collector) take() {
	var erased uint64
	c.State.View(func(s *fsm.State) { erased = s.ErasedBy(c.Node) })
	before := erased
	if c.erased != nil {
		before = *c.erased
	}
	c.erased = &erased
	c.mu.Lock()
	defer c.mu.Unlock()
	for bot, list := range c.pending {
		c.unsent = append(c.unsent, &fsm.ReportErrors{Bot: bot, ID: rand.Uint64(), Erased: before, Groups: list})
	}
	c.pending = nil
}

// Forget removes what concerns users and guilds from the errors that aren't reported yet.
func (c *Collector) Forget() {
	c.outcomes.forget()
	c.mu.Lock()
	defer c.mu.Unlock()
	for bot, list := range c.pending {
		c.pending[bot] = list.Anonymous()
	}
}

// Expire drops the unreported groups and events from before a time, as the state does with the reported ones.
func (c *Collector) Expire(before time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for bot, list := range c.pending {
		c.pending[bot] = list.Since(before.UnixMilli())
	}
}

// lists returns the lists by bot, and the state's generation.
func (c *Collector) lists() (lists map[string]fsm.ErrorList, generation uint64) {
	lists = make(map[string]fsm.ErrorList)
	c.State.View(func(s *fsm.State) {
		generation = s.Generation
		for _, bot := range s.BotNames() {
			lists[bot] = s.Bot(bot).Errors()
		}
	})
	return lists, generation
}
