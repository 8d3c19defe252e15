package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
)

// Bounds of a bot's list of errors. Apply depends on them.
const (
	MaxErrorGroups = 100
	// maxCauses is how many causes at one site get a group each. Users may choose them, and must not fill the list.
	maxCauses = 5
	// maxFailedBytes bounds the records of a group's events.
	maxFailedBytes = 16 << 10
	// maxErrorNodes bounds the nodes that a group names.
	maxErrorNodes = 16
)

// ErrorGroup is the errors that have one cause and one site. One that is in a list is immutable.
type ErrorGroup struct {
	// ID is a hash of cause and site, and Site one of the site alone. They are equal in the group that takes a site's
	// causes beyond maxCauses.
	ID, Site string
	// These describe the latest error. Only Text may quote a user.
	Kind, Title, Handler, Place, Stack, Text string

	Count       uint64
	First, Last int64 // Unix milliseconds
	// Version is that of the Go program that had the first error. Release and Commit are the same for a worker.
	Version, Commit string
	Release         uint64

	Nodes         []string // that of the latest error comes last
	Guilds, Users Distinct
	Events        []FailedEvent // the newest comes last
	Alerted       bool
}

// FailedEvent is the record of an event at which an error occurred. The state doesn't look into Record.
type FailedEvent struct {
	At          int64
	Guild, User discord.Snowflake
	Record      []byte
}

// ErrorList is an immutable list of groups. The one that recurred last comes last.
type ErrorList []*ErrorGroup

// With returns the list with more errors. If it is full, the group that has been quiet for longest goes.
func (l ErrorList) With(more ErrorGroup) ErrorList {
	i := l.index(more.ID)
	if i < 0 && l.causesAt(more.Site) >= maxCauses {
		more.ID, i = more.Site, l.index(more.Site)
	}
	rest := l[max(len(l)+1-MaxErrorGroups, 0):]
	if i >= 0 {
		more.continues(l[i])
		rest = slices.Concat(l[:i], l[i+1:])
	}
	more.Events = newestEvents(more.Events)
	return append(slices.Clip(rest), &more)
}

func (l ErrorList) index(id string) int {
	return slices.IndexFunc(l, func(g *ErrorGroup) bool { return g.ID == id })
}

func (l ErrorList) causesAt(site string) (n int) {
	for _, g := range l {
		if g.Site == site {
			n++
		}
	}
	return n
}

// edited returns the list with a changed copy of each group, and without those for which edit returns false.
func (l ErrorList) edited(edit func(*ErrorGroup) (keep bool)) (out ErrorList) {
	for _, g := range l {
		if own := new(*g); edit(own) {
			out = append(out, own)
		}
	}
	return out
}

// continues adds the earlier errors of the group.
func (g *ErrorGroup) continues(old *ErrorGroup) {
	if g.Last < old.Last { // the text expires by Last, so it must be that of the latest error
		g.Text = old.Text
	}
	g.Count += old.Count
	g.First = min(g.First, old.First)
	g.Last = max(g.Last, old.Last)
	g.Version = old.Version
	g.Release = old.Release
	g.Commit = old.Commit
	g.Alerted = old.Alerted
	g.Guilds, g.Users = old.Guilds.with(g.Guilds), old.Users.with(g.Users)
	g.Events = slices.Concat(old.Events, g.Events)
	nodes := slices.DeleteFunc(slices.Clone(old.Nodes), func(id string) bool { return slices.Contains(g.Nodes, id) })
	nodes = append(nodes, g.Nodes...)
	g.Nodes = nodes[max(len(nodes)-maxErrorNodes, 0):]
}

func newestEvents(events []FailedEvent) []FailedEvent {
	size := 0
	for i, e := range slices.Backward(events) {
		size += len(e.Record)
		if size > maxFailedBytes {
			return events[i+1:]
		}
	}
	return events
}

// without returns the list without a subject's data, and without any error's text: nothing tells whom that quotes.
func (l ErrorList) without(s Subject) ErrorList {
	return l.edited(func(g *ErrorGroup) bool {
		g.Text = ""
		g.Guilds, g.Users = g.Guilds.without(s.Guild), g.Users.without(s.User)
		g.Events = slices.DeleteFunc(slices.Clone(g.Events), func(e FailedEvent) bool {
			return s.User != 0 && e.User == s.User || s.Guild != 0 && e.Guild == s.Guild
		})
		return true
	})
}

// Anonymous returns the list without anything that is about a user or a guild.
func (l ErrorList) Anonymous() ErrorList {
	return l.edited(func(g *ErrorGroup) bool {
		g.Text = ""
		g.Events = nil
		g.Guilds = Distinct{}
		g.Users = Distinct{}
		return true
	})
}

// Since returns the list without the groups and the events from before a time.
func (l ErrorList) Since(at int64) ErrorList {
	return l.edited(func(g *ErrorGroup) bool {
		g.Events = slices.DeleteFunc(slices.Clone(g.Events), func(e FailedEvent) bool { return e.At < at })
		return g.Last >= at
	})
}

// hasBefore reports whether Since would remove anything.
func (l ErrorList) hasBefore(at int64) bool {
	return slices.ContainsFunc(l, func(g *ErrorGroup) bool {
		return g.Last < at || slices.ContainsFunc(g.Events, func(e FailedEvent) bool { return e.At < at })
	})
}
