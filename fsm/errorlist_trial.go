package fsm

import (
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/internal/diagnostics/errpattern"
)

// This file says which errors speak against a new release of a worker, or a new build of a bot in Go: those that
// several users have met in it, and that no old one has had. One user of the old release with the same trouble excuses
// the new one: the cause is then a service that is down for all, or has always been there.

const (
	// SeveralUsers is how many different users it takes. One user who keeps trying says little about a release.
	SeveralUsers = 3
	// SuspicionMS is how long the old release gets to show the same trouble.
	SuspicionMS = 10_000
	// oldErrorsCountForMS is how long an error of an old release excuses the same one in a new release. Without a
	// limit, one outage of a service would excuse each later release that can't reach it.
	oldErrorsCountForMS = 24 * 60 * 60 * 1000
)

// buildBit is set in the number of a build, and in no number of a release.
const buildBit = 1 << 63

// BuildNumber returns the number under which ErrorGroup.ByRelease counts the users of a version of a Go program.
func BuildNumber(version string) uint64 { return xxh3.HashString(version) | buildBit }

// IsOfBuild reports whether the count is for a BuildNumber.
func (r ReleaseUsers) IsOfBuild() bool { return r.Release&buildBit != 0 }

// ErrorTrial names the release or the build that is judged.
type ErrorTrial struct {
	Release uint64
	Began   int64 // Unix milliseconds
	// HasServedBefore reports whether another release is one to compare with.
	HasServedBefore func(release uint64) bool
}

// NewError is a group of errors that speaks against a release. Evidence quotes no user.
type NewError struct{ ID, Evidence string }

// NewErrors returns the groups that speak against a release now.
func (l ErrorList) NewErrors(t ErrorTrial) (found []NewError) {
	for _, g := range l {
		own, _ := g.InRelease(t.Release)
		users := own.Users.Count()
		isPast := own.Last < t.Began // a release that has failed may be tried again
		if users < SeveralUsers || isPast || t.oldReleaseHasHad(l, g) {
			continue
		}
		found = append(found, NewError{ID: g.ID, Evidence: describeError(g, users)})
	}
	return found
}

// oldReleaseHasHad reports whether an earlier release has had the error of a group. It goes by the text and the
// command, since a group also stands for a file and a function, whose names a release or its bundler may have changed.
// During the trial any command counts, since the old release's users may meet an outage in another one.
func (t ErrorTrial) oldReleaseHasHad(l ErrorList, g *ErrorGroup) bool {
	oldestThatCounts := t.Began - oldErrorsCountForMS
	if t.lastInOldRelease(g) >= oldestThatCounts {
		return true
	}
	pattern := errpattern.Of(g.Text)
	return slices.ContainsFunc(l, func(other *ErrorGroup) bool {
		since := t.Began
		if other.Handler == g.Handler {
			since = oldestThatCounts
		}
		return t.lastInOldRelease(other) >= since && errpattern.Of(other.Text) == pattern
	})
}

// lastInOldRelease returns when an error last occurred in a release that has served before, in Unix milliseconds; 0 if
// it never has.
func (t ErrorTrial) lastInOldRelease(g *ErrorGroup) (last int64) {
	first := g.Release
	if g.Version != "" {
		first = BuildNumber(g.Version)
	}
	if t.HasServedBefore(first) { // it is known even from before the list counted users by release
		last = g.First
	}
	for _, in := range g.ByRelease {
		if t.HasServedBefore(in.Release) {
			last = max(last, in.Last)
		}
	}
	return last
}

func describeError(g *ErrorGroup, users int) string {
	what := g.Title + " in " + g.Handler
	if g.Place != "" {
		what += " at " + g.Place
	}
	return fmt.Sprintf("%d users have met error %s (%s), which no old release has had for a day", users, g.ID, what)
}
