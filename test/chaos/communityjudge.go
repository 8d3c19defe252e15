//go:build unix

package chaos

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// This file checks the rules of docs/design/late-events.md. It takes them from the manual, and shares no code with the
// nodes. That no listener runs twice is checked by judgeRuns, as for all jobs.

// How long an event must have waited to give way to one that undoes it, and to a newer one.
const (
	undoneAfter   = second / 2
	replacedAfter = 5 * second
)

// judge checks that each event has run, was lost with a node, or was superseded, and that the caches are true.
func (c *community) judge() {
	if err := wait.Try(commitTime, c.cachesAreTrue); err != nil {
		c.r.violate("the worker's cache of guild %v: %v", c.guild, err)
	}
	events := c.readEvents()
	for i, e := range events {
		if _, hasBegun := c.r.worker.lastRun(e.job()); hasBegun || c.mayBeWithheld(e.sent) {
			continue
		}
		if !c.r.o.replaysAll && c.deletesMissingMessage(&e, events[:i]) {
			continue // the message is judged in its place
		}
		for _, problem := range c.problemsOfMissing(&e, events[i+1:]) {
			c.r.violate("the event %s of %.1fs isn't superseded, and %s", e.job(), c.r.since(e.sent.to), problem)
		}
		c.judgeOtherHalf(&e, events[i+1:])
	}
}

// deletesMissingMessage reports whether an event is the deletion of a message that has never begun.
func (c *community) deletesMissingMessage(e *communityEvent, earlier []communityEvent) bool {
	return e.kind == discord.EventMessageDelete && slices.ContainsFunc(earlier, func(message communityEvent) bool {
		_, hasBegun := c.r.worker.lastRun(message.job())
		return message.ID == e.ID && !hasBegun
	})
}

// judgeOtherHalf checks that a process which has missed a message from after its login hasn't got its deletion.
func (c *community) judgeOtherHalf(missing *communityEvent, later []communityEvent) {
	for _, e := range later {
		if e.kind != discord.EventMessageDelete || e.ID != missing.ID {
			continue
		}
		run, hasBegun := c.r.worker.lastRun(e.job())
		if hasBegun && run.start.LoggedInAt.Load().Before(missing.sent.from) {
			c.r.violate("the event %s of %.1fs has stayed out, and its deletion has run",
				missing.job(), c.r.since(missing.sent.to))
		}
	}
}

// logEvents writes the first of some events to the test's log, with their runs.
func (c *community) logEvents(events []communityEvent) {
	for _, e := range events[:min(len(events), 6)] {
		c.r.o.logf("%7.1fs  Discord sent %s; author: %v", c.r.since(e.sent.to), e.job(), e.Author.ID)
		c.r.worker.logRuns(e.job())
	}
}

// mayBeWithheld reports whether the end of a session may have taken the events of a span of time.
func (c *community) mayBeWithheld(s span) bool {
	covers := func(w withheld) bool { return w.shard == c.shard && s.meets(span{w.from, w.to}) }
	return slices.ContainsFunc(c.r.books.withheldBy(c.r.cluster.Sim.Ledger()), covers)
}

func (c *community) problemsOfMissing(e *communityEvent, later []communityEvent) []string {
	w := c.r.worker
	waiting := span{e.sent.from, c.firstBeginning(later)}
	if c.r.restoredMeanwhile(waiting.from, []time.Time{waiting.to}) {
		return nil
	}
	waited := waiting.to.Sub(waiting.from)
	// Only a message's id tells its age. The nodes take another event to be as old as those that were delayed with it.
	if e.kind != discord.EventMessageCreate && c.r.mayDelayEvents(e.sent) {
		waited += replacedAfter
	}
	isBeforeLogin := c.mayPrecedeLogin(waiting)
	supersedes := func(next communityEvent) bool {
		mayGiveWay := isBeforeLogin || next.kind == discord.EventMessageDelete
		return mayGiveWay && next.sent.from.Before(waiting.to) && next.supersedes(e, waited)
	}
	if !c.r.o.replaysAll && c.mayHaveBeenAway(waiting) && slices.ContainsFunc(later, supersedes) {
		if !c.r.mayLoseNode(waiting) { // nothing else explains it
			c.r.did("supersede")
			c.r.o.logf("%7.1fs  %s is superseded", c.r.since(e.sent.to), e.job())
		}
		return nil
	}
	c.r.o.logf("%7.1fs  %s has never begun; these events follow it:", c.r.since(e.sent.to), e.job())
	c.logEvents(later)
	if c.r.o.reruns {
		return []string{"it has never begun"}
	}
	return w.problemsOfMissedTurn(waiting)
}

// firstBeginning returns when the first of some events began, or else the present. Events begin in order, so the turn
// of all earlier events had come by then.
func (c *community) firstBeginning(events []communityEvent) time.Time {
	for _, e := range events {
		if run, hasBegun := c.r.worker.lastRun(e.job()); hasBegun && !run.began.Before(e.sent.from) {
			return run.began
		}
	}
	return time.Now()
}

// supersedes reports whether e supersedes an older event that has waited for some time. The bot may punish everywhere.
func (e *communityEvent) supersedes(older *communityEvent, waited time.Duration) bool {
	isSameObject := e.ID == older.ID && e.User == older.User
	switch e.kind {
	case discord.EventMessageDelete:
		return isSameObject && waited >= undoneAfter
	case discord.EventMessageCreate:
		return e.isChat() && older.isChat() && e.Author == older.Author && waited > replacedAfter
	}
	return isSameObject && waited > replacedAfter
}

// mayPrecedeLogin reports whether a process has logged in while an event waited. Only such an event may give way to a
// newer one.
func (c *community) mayPrecedeLogin(waiting span) bool {
	w := c.r.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.starts, func(s *workerStart) bool {
		at := s.LoggedInAt.Load()
		return at != nil && waiting.meets(span{*at, *at})
	})
}

// mayHaveBeenAway reports whether an event may have waited for a process to start or to be resumed, or behind the
// backlog of such a time.
func (c *community) mayHaveBeenAway(waiting span) bool {
	w := c.r.worker
	waiting.from = waiting.from.Add(-answerLimit)
	w.mu.Lock()
	defer w.mu.Unlock()
	hasStarted := func(s *workerStart) bool { return waiting.meets(span{s.launched, c.whenDelivered(s.at)}) }
	return slices.ContainsFunc(w.starts, hasStarted) || w.r.mayLoseNode(waiting) || w.r.wasSick(waiting)
}

// whenDelivered returns when the nodes got an event that was sent at a time. If Discord had an outage then, that is at
// the shard's first RESUME after it. So a process that starts in an outage may get its backlog much later.
func (c *community) whenDelivered(sent time.Time) time.Time {
	c.r.mu.Lock()
	records := slices.Clone(c.r.records)
	c.r.mu.Unlock()
	resumes := c.r.cluster.Sim.Ledger().Resumes()
	delivered := sent
	for _, x := range records {
		if x.kind.name != "dc-outage" || x.begun.After(sent) {
			continue
		}
		first := slices.IndexFunc(resumes, func(resume sim.Resume) bool {
			return resume.Shard[0] == int64(c.shard) && resume.At.After(x.begun)
		})
		if first >= 0 && resumes[first].Result == "ok" && resumes[first].At.After(delivered) {
			delivered = resumes[first].At
		}
	}
	return delivered
}

// cachesAreTrue compares the guild in the living processes with Discord's.
func (c *community) cachesAreTrue() error {
	processes := 0
	for _, s := range c.r.worker.alive() {
		if cached, isCached := s.Cache.Guild(discord.Snowflake(c.guild)); isCached {
			processes++
			if err := c.compareWithTruth(cached); err != nil {
				return err
			}
		}
	}
	return wait.That(processes > 0, "no process has it")
}

func (c *community) compareWithTruth(cached testworker.CachedGuild) error {
	truth, _ := c.r.cluster.Sim.Truth(c.guild)
	channels := map[discord.Snowflake]testworker.CachedChannel{}
	for _, raw := range truth.Channels {
		var channel testworker.CachedChannel
		if err := json.Unmarshal(raw, &channel); err != nil {
			return err
		}
		channels[channel.ID] = channel
	}
	if !maps.Equal(cached.Channels, channels) {
		return fmt.Errorf("it has the channels %v, and Discord has %v", cached.Channels, channels)
	}
	for user, roles := range cached.Roles { // a library needn't have all members
		var member struct{ Roles []discord.Snowflake }
		if err := json.Unmarshal(truth.Members[sim.ID(user)], &member); err != nil {
			return err
		}
		if !slices.Equal(roles, member.Roles) && !c.mayBeWithheld(c.sinceLastEventOf(user)) {
			return fmt.Errorf("member %v has the roles %v, and at Discord %v", user, roles, member.Roles)
		}
	}
	return nil
}

// sinceLastEventOf returns the time since a member's last update. A new session doesn't repeat one that was lost.
func (c *community) sinceLastEventOf(user discord.Snowflake) span {
	since := span{c.r.started, time.Now()}
	for _, e := range c.readEvents() {
		if e.User.ID == user {
			since.from = e.sent.from
		}
	}
	return since
}

// judgeMisses checks that a process has seen its own changes. The caller holds w.mu.
func (w *workerBooks) judgeMisses() {
	for _, miss := range w.misses {
		at := w.r.since(miss.to)
		if miss.wasCached {
			w.r.violate("the worker's cache has lost its own change at %.1fs: %+v", at, miss.givenRole)
		} else if !w.r.mayDelayEvents(miss.span) {
			w.r.violate("a response has overtaken its event at %.1fs, after %v: %+v",
				at, miss.to.Sub(miss.from), miss.givenRole)
		}
	}
}

// mayDelayEvents reports whether the cluster may have been slow to read or commit events in a span of time. No fault of
// the worker alone explains that.
func (r *run) mayDelayEvents(s span) bool {
	for _, resume := range r.cluster.Sim.Ledger().Resumes() {
		if s.meets(span{resume.At.Add(-moveLimit), resume.At.Add(moveLimit)}) {
			return true
		}
	}
	if slices.ContainsFunc(r.excusedSilences(), s.meets) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		return !x.kind.ofWorker && s.meets(span{x.begun, x.end.Add(deadConnectionsLast)})
	})
}
