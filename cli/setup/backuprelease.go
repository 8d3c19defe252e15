package setup

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// RestoredRelease returns the release that runs after a backup is restored, given the backup's releases. That is the
// one which was being deployed, unless its migration has yet to succeed: a restore cancels such a deploy. ok is false
// if the code in the nodes' own folders runs.
func RestoredRelease(saved *fsm.Releases) (r fsm.Release, ok bool) {
	if next, ok := saved.Get(saved.Next); ok && !next.Migration.IsDue() {
		return next, true
	}
	if current, ok := saved.Get(saved.Current); !current.Migration.IsDue() {
		return current, ok
	}
	return saved.Get(saved.Previous)
}

// RestoredReleaseText says which release a backup brings back, or returns "" if it has none. now are the releases of
// the cluster that takes the backup, and may be nil. isUnwanted says that this cluster has rolled that release back.
func RestoredReleaseText(saved *fsm.Releases, now *api.ReleaseList) (text string, isUnwanted bool) {
	r, ok := RestoredRelease(saved)
	if !ok {
		return "", false
	}
	text = "the backup brings back " + api.WorkerRelease{Number: r.Number, Commit: r.Commit}.String()
	if now == nil || len(now.Releases) == 0 {
		return text, false
	}
	// A number may repeat after a restore.
	i := slices.IndexFunc(now.Releases, func(each api.Release) bool { return each.ID == r.ID })
	if i < 0 {
		return text + "; the cluster no longer has that release, and can't tell whether it was rolled back", false
	}
	switch same := now.Releases[i]; {
	case same.Number == cmp.Or(now.Next, now.Current):
		return text + ", as it is now", false
	case same.WasRolledBack || same.State == api.ReleaseReplaced && same.Number > now.Current: // before rules 10
		return text + ", which was rolled back since", true
	case same.Why != "":
		return text + ", which was rolled back since: " + same.Why, true
	}
	return text, false
}
