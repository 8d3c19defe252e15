package fsm

import "slices"

// A group of errors counts its users for each release of a worker, or each build of a Go program. A new one is judged
// by these counts.

// ReleaseUsers counts the users who have met an error in one release.
type ReleaseUsers struct {
	Release uint64
	Users   Distinct
	Last    int64 // when the error last occurred in that release, in Unix milliseconds
}

// InRelease returns the count for a release, and whether the error has occurred there at all.
func (g *ErrorGroup) InRelease(release uint64) (count ReleaseUsers, hasOccurred bool) {
	for _, in := range g.ByRelease {
		if in.Release == release {
			return in, true
		}
	}
	return ReleaseUsers{}, false
}

// addReleaseUsers returns the sum of two counts. It keeps the releases in which the error has occurred last.
func addReleaseUsers(earlier, later []ReleaseUsers) []ReleaseUsers {
	sum := slices.Clone(earlier)
	for _, more := range later {
		if i := slices.IndexFunc(sum, func(in ReleaseUsers) bool { return in.Release == more.Release }); i >= 0 {
			more.Users = sum[i].Users.With(more.Users)
			more.Last = max(sum[i].Last, more.Last)
			sum = slices.Delete(sum, i, i+1)
		}
		sum = append(sum, more)
	}
	return sum[max(len(sum)-MaxReleases, 0):]
}

// changeReleaseUsers replaces the users of each release in a group that isn't in a list yet.
func (g *ErrorGroup) changeReleaseUsers(change func(Distinct) Distinct) {
	g.ByRelease = slices.Clone(g.ByRelease)
	for i := range g.ByRelease {
		g.ByRelease[i].Users = change(g.ByRelease[i].Users)
	}
}

func (l ErrorList) hasReleaseUsers() bool {
	return slices.ContainsFunc(l, func(g *ErrorGroup) bool { return len(g.ByRelease) > 0 })
}

// wireReleaseUsers stores the counts of all groups, after everything else of a command or of a snapshot's item. They
// are left out if there are none.
func (l ErrorList) wireReleaseUsers(x codec) {
	if !x.hasMore(l.hasReleaseUsers()) {
		return
	}
	for _, g := range l {
		for in := range x.list(&g.ByRelease, 4) {
			x.uint(&in.Release)
			in.Users.wire(x)
			x.int(&in.Last)
		}
	}
	x.require(l.hasReleaseUsers(), "a list of errors has empty counts by release")
}
