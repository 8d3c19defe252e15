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

// judge checks the community's events against the rule of absences, and that the caches are true. That no listener runs
// twice is checked by judgeRuns, as for all jobs.
func (c *community) judge() {
	if err := wait.Try(commitTime, c.cachesAreTrue); err != nil {
		c.r.violate("the worker's cache of guild %v: %v", c.guild, err)
	}
	w := c.r.worker
	events := c.readEvents()
	for i, e := range events {
		a := arrival{
			job: e.job(), shard: c.shard, guild: e.Guild, sent: e.sent, tellsAge: e.kind == discord.EventMessageCreate,
			isAlwaysOwed: e.kind == discord.EventEntitlementCreate,
		}
		problems := w.problemsOfRuns(a)
		if _, hasBegun := w.lastRun(a.job); !hasBegun && !c.mayBeWithheld(e.sent) {
			turn := c.firstBeginning(events[i+1:])
			if !c.r.restoredMeanwhile(e.sent.from, []time.Time{turn}) {
				problems = w.problemsOfMissing(a, turn)
			}
		}
		for _, problem := range problems {
			c.r.violate("the event %s of %.1fs: %s", a.job, c.r.since(e.sent.to), problem)
			w.logRuns(a.job)
		}
	}
}

// mayBeWithheld reports whether the end of a session may have taken the events of a span of time.
func (c *community) mayBeWithheld(s span) bool {
	covers := func(w withheld) bool { return w.shard == c.shard && s.meets(span{w.from, w.to}) }
	return slices.ContainsFunc(c.r.books.withheldBy(c.r.cluster.Sim.Ledger()), covers)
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
