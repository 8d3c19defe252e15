package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/events/origin"
)

// This file has the one rule by which new code is judged, be it a worker's release, its canary, or a build of a bot in
// Go. A command speaks against the code if it has worked in older code, and now several users meet a new error in it,
// or get no answer. One user of the old code with the same trouble excuses the new one: the cause is then a service
// that is down for all, or has always been there.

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

// TrialOfBuild returns the trial of a version of a Go program. served names the versions to compare it with.
func TrialOfBuild(version string, began int64, served []string) ErrorTrial {
	hasServedBefore := func(number uint64) bool {
		isMeant := func(old string) bool { return old != version && BuildNumber(old) == number }
		return slices.ContainsFunc(served, isMeant)
	}
	return ErrorTrial{Release: BuildNumber(version), Began: began, HasServedBefore: hasServedBefore}
}

// NewError is a group of errors that speaks against a release. Evidence quotes no user.
type NewError struct{ ID, Evidence string }

// NewErrors returns the groups of a bot's errors that speak against a release now.
func (s *State) NewErrors(b *Bot, t ErrorTrial) (found []NewError) {
	for _, g := range b.Errors() {
		own, _ := g.InRelease(t.Release)
		users := own.Users.Count()
		isPast := own.Last < t.Began // a release that has failed may be tried again
		if users < SeveralUsers || isPast {
			continue
		}
		// Older rules keep no outcomes, and all that is known then is that the error is new.
		hasWorked := b.outcomeIn(g.Handler, t.HasServedBefore).HasWorked || !s.hasRules(RulesTrials)
		switch {
		case g.isSilence() && b.HasFallenSilent(g.Handler, t.Release, t.HasServedBefore):
			found = append(found, NewError{ID: g.ID, Evidence: describeSilence(g, users)})
		case !g.isSilence() && hasWorked && !t.oldReleaseHasHad(b.Errors(), g):
			found = append(found, NewError{ID: g.ID, Evidence: describeError(g, users)})
		}
	}
	return found
}

// isSilence reports whether the group has the uses of a command that has given no answer.
func (g *ErrorGroup) isSilence() bool { return g.Kind == "unanswered" }

// HasFallenSilent reports whether a slash command has answered nobody in a release, though it has answered its last
// user in time in the releases for which isOld is true.
func (b *Bot) HasFallenSilent(handler string, release uint64, isOld func(release uint64) bool) bool {
	old := b.outcomeIn(handler, isOld)
	return old.HasWorked && !old.IsLate && !b.Outcome(handler, release).HasWorked
}

// outcomeIn returns whether a command has worked in any old release, and whether its last use in those was late.
func (b *Bot) outcomeIn(handler string, isOld func(release uint64) bool) (sum Outcome) {
	for _, o := range b.outcomes {
		if o.Handler == handler && isOld(o.Release) {
			sum = sum.After(o)
		}
	}
	return sum
}

// Suspicions has the time since which each group of errors has spoken against a release, in milliseconds of any one
// clock. The zero value is empty.
type Suspicions map[string]int64

// Judge takes in the errors that speak against the release now. It returns one that has done so for SuspicionMS, or
// zero. Unless isWatching, only the errors that are suspected already count.
func (s *Suspicions) Judge(found []NewError, now int64, isWatching bool) (failure NewError) {
	if *s == nil {
		*s = Suspicions{}
	}
	maps.DeleteFunc(*s, func(id string, _ int64) bool {
		return !slices.ContainsFunc(found, func(e NewError) bool { return e.ID == id })
	})
	for _, e := range found {
		since, isSuspected := (*s)[e.ID]
		if isSuspected && now-since >= SuspicionMS {
			return e
		}
		if !isSuspected && isWatching {
			(*s)[e.ID] = now
		}
	}
	return NewError{}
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
	return fmt.Sprintf("%d users have met error %s (%s), which is new", users, g.ID, what)
}

func describeSilence(g *ErrorGroup, users int) string {
	return fmt.Sprintf("%d users have waited in vain for an answer to %s (error %s), and nobody has got one; "+
		"the old release did answer it", users, origin.TypedCommand(g.Handler), g.ID)
}
