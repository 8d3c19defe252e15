package errorlist

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// Groups implements admin.ErrorList.
func (c *Collector) Groups() []api.ErrorGroup {
	groups := []api.ErrorGroup{}
	lists, generation := c.lists()
	for bot, list := range lists {
		for _, g := range list {
			groups = append(groups, describe(bot, g, generation))
		}
	}
	slices.SortFunc(groups, func(a, b api.ErrorGroup) int {
		return cmp.Or(cmp.Compare(b.Latest.AtMS, a.Latest.AtMS), cmp.Compare(a.ID, b.ID))
	})
	return groups
}

// Recent counts each bot's groups that have occurred since a time.
func (c *Collector) Recent(since time.Time) map[string]int {
	counts := make(map[string]int)
	lists, _ := c.lists()
	for bot, list := range lists {
		for _, g := range list {
			if g.Last >= since.UnixMilli() {
				counts[bot]++
			}
		}
	}
	return counts
}

// NewErrors returns the groups that speak against this node's version of a Go program, whose trial began at a time.
// served names the versions to compare it with.
func (c *Collector) NewErrors(bot string, began time.Time, served []string) []api.NewError {
	found := []api.NewError{}
	c.State.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			for _, e := range s.NewErrors(b, fsm.TrialOfBuild(c.Version, began.UnixMilli(), served)) {
				found = append(found, api.NewError(e))
			}
		}
	})
	return found
}

// logCodes are the codes under which the log has the kinds of error.
var logCodes = map[string]string{
	api.ErrorFailed: "handler_failed", api.ErrorPanicked: "handler_panicked",
	api.ErrorRefused: "handler_refused", api.ErrorCrashed: "worker_ended", api.ErrorCaught: "handler_failed",
	api.ErrorInterrupted: "worker_ended", api.ErrorDied: "handler_failed",
	api.ErrorUnanswered: "interaction_unanswered",
}

func describe(bot string, g *fsm.ErrorGroup, generation uint64) api.ErrorGroup {
	latest := api.Happening{
		ID: g.ID, AtMS: g.Last, Kind: api.HappenedWarning, Bot: bot, Code: logCodes[g.Kind], Message: g.Title,
		Handler: g.Handler, Error: g.Text, Stack: g.Stack, Times: int(g.Count),
	}
	if g.Title == nodeCrashTitle {
		latest.Code = "node_crashed"
	}
	if n := len(g.Nodes); n > 0 {
		latest.Node = g.Nodes[n-1]
	}
	if n := len(g.Events); n > 0 {
		r, _ := story.Decode(g.Events[n-1].Record) // the node that reported it has encoded it
		if len(r.Runs) > 0 {
			latest.Part = r.Runs[0].Part
		}
		latest.Guild = id(r.Event.Guild)
		latest.Channel = id(r.Event.Channel)
		latest.User = id(r.Event.User)
		if r.Event.Generation == generation { // after a restore, the position may belong to another event
			latest.Pos = r.Event.Pos
		}
	}
	return api.ErrorGroup{
		ID: g.ID, Cause: causeOf(g.Text), Count: int(g.Count), Nodes: slices.Sorted(slices.Values(g.Nodes)),
		Latest: latest, Kind: g.Kind, Place: g.Place, Mixed: g.ID == g.Site, FirstMS: g.First,
		Release: g.Release, Commit: g.Commit, Version: g.Version, Guilds: g.Guilds.Count(), Users: g.Users.Count(),
		Interrupted: interruptedIn(g, generation), ByRelease: usersByRelease(g),
	}
}

func usersByRelease(g *fsm.ErrorGroup) (counts []api.ReleaseUsers) {
	for _, in := range g.ByRelease {
		if !in.IsOfBuild() {
			counts = append(counts, api.ReleaseUsers{Release: in.Release, Users: in.Users.Count(), LastMS: in.Last})
		}
	}
	slices.SortFunc(counts, func(a, b api.ReleaseUsers) int { return cmp.Compare(b.Release, a.Release) })
	return counts
}

func id(s discord.Snowflake) string {
	if s == 0 {
		return ""
	}
	return s.String()
}
