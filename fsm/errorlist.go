package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
)

// The bounds of a bot's list of errors. The effects of commands depend on these values, so all nodes must have the
// same.
const (
	MaxErrorGroups = 100
	// maxCauses is how many causes at one site get a group of their own. A bot's users may be able to provoke any
	// number of causes, and must not be able to fill the list.
	maxCauses = 5
	// maxFailedBytes bounds the records of a group's events.
	maxFailedBytes = 16 << 10
	// maxErrorNodes bounds the nodes that a group names.
	maxErrorNodes = 16
)

// ErrorGroup stands for all errors that have the same cause and the same site, which is the place in the program. A
// group is immutable once it is in a list.
type ErrorGroup struct {
	// ID is a hash of the cause and the site. Site is a hash of the site alone. The two are equal in the group that
	// collects a site's causes beyond maxCauses.
	ID, Site string
	// These describe the latest error. Only Text may quote a user.
	Kind, Title, Handler, Place, Stack, Text string

	Count       uint64
	First, Last int64 // Unix milliseconds
	// Version is the version of the Go program that had the first error. For a worker, Release and Commit name that
	// code.
	Version, Commit string
	Release         uint64

	Nodes         []string // the node of the latest error comes last
	Guilds, Users Distinct
	Events        []FailedEvent // the newest comes last
	Alerted       bool
	// ByRelease is set for an error that the bot's own code may have caused. The latest release comes last.
	ByRelease []ReleaseUsers
}

// FailedEvent is the record of an event at which an error occurred. The state doesn't look into Record.
type FailedEvent struct {
	At          int64
	Guild, User discord.Snowflake
	Record      []byte
}

// ErrorList is an immutable list of groups. The group with the most recently added error comes last.
type ErrorList []*ErrorGroup

// With returns the list with the errors of more added. If the list is full, the group that has been quiet for longest
// is dropped.
func (l ErrorList) With(more ErrorGroup) ErrorList {
	i := l.index(more.ID)
	if i < 0 && l.causesAt(more.Site) >= maxCauses {
		more.ID = more.Site
		i = l.index(more.Site)
	}
	rest := l[max(len(l)+1-MaxErrorGroups, 0):]
	if i >= 0 {
		more.addEarlier(l[i])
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

// addEarlier adds to g the earlier errors of the same group.
func (g *ErrorGroup) addEarlier(old *ErrorGroup) {
	if g.Last < old.Last { // Last decides when Text expires, so Text must be that of the latest error
		g.Text = old.Text
	}
	g.Count += old.Count
	g.First = min(g.First, old.First)
	g.Last = max(g.Last, old.Last)
	g.Version = old.Version
	g.Release = old.Release
	g.Commit = old.Commit
	g.Alerted = old.Alerted
	g.Guilds = old.Guilds.With(g.Guilds)
	g.Users = old.Users.With(g.Users)
	g.ByRelease = addReleaseUsers(old.ByRelease, g.ByRelease)
	g.Events = slices.Concat(old.Events, g.Events)
	nodes := slices.DeleteFunc(slices.Clone(old.Nodes), func(id string) bool { return slices.Contains(g.Nodes, id) })
	nodes = append(nodes, g.Nodes...)
	g.Nodes = nodes[max(len(nodes)-maxErrorNodes, 0):]
}

// newestEvents returns as many of the last events as fit into maxFailedBytes.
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

// without returns the list without a subject's data. The texts of all errors are removed too, because there is no way
// to tell whom a text quotes.
func (l ErrorList) without(s Subject) ErrorList {
	return l.edited(func(g *ErrorGroup) bool {
		g.Text = ""
		g.Guilds = g.Guilds.without(s.Guild)
		g.Users = g.Users.without(s.User)
		g.changeReleaseUsers(func(users Distinct) Distinct { return users.without(s.User) })
		g.Events = slices.DeleteFunc(slices.Clone(g.Events), func(e FailedEvent) bool {
			ofUser := s.User != 0 && e.User == s.User
			ofGuild := s.Guild != 0 && e.Guild == s.Guild
			return ofUser || ofGuild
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
		g.changeReleaseUsers(func(Distinct) Distinct { return Distinct{} })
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
