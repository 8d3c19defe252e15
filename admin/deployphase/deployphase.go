// Package deployphase (not public API) says how far a deploy or a rollback has got. A node puts the phase into its list
// of releases.
package deployphase

import (
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// StartCrashes is the number of crashes after which a command stops waiting for the worker to start, in cases where the
// cluster has nothing to roll back to. A single crash isn't enough, because it may be the death of a node.
const StartCrashes = 2

// Of returns the phase of a rollout.
func Of(list *api.ReleaseList, rollout api.Rollout) string {
	release := Release(list, rollout)
	switch release.State {
	case api.ReleaseInstalling:
		return api.PhaseInstalling
	case api.ReleaseStarting, api.ReleaseTrial, api.ReleaseLive:
		return ofCurrent(list, rollout, &release)
	case api.ReleaseReplaced:
		return api.PhaseReplaced
	}
	return ofFailed(list, &release)
}

// ofCurrent returns the phase of a release that new processes run.
func ofCurrent(list *api.ReleaseList, rollout api.Rollout, release *api.Release) string {
	w := &list.Worker
	if w.Stopped && release.Migration != api.MigrationDue { // a migration doesn't wait for the resume
		return api.PhaseStopped
	}
	if release.State == api.ReleaseStarting {
		return api.PhaseStarting
	}
	// A rollback that cancels a deploy makes the previous release live at once, even if its process has ended.
	if !isWhole(w) && !keepsCrashing(w, rollout) {
		return api.PhaseRestarting
	}
	if release.State != api.ReleaseTrial {
		return api.PhaseServing
	}
	if release.Crashes >= fsm.TrialCrashes {
		return api.PhaseCrashing
	}
	if hasPartsToGo(w) { // parts that keep crashing end the trial by themselves
		return api.PhaseRestarting
	}
	return api.PhaseServing
}

// ofFailed returns the phase of a release that the cluster has given up.
func ofFailed(list *api.ReleaseList, release *api.Release) string {
	w := &list.Worker
	hasNothingToRun := list.Current == 0 && !list.OwnCode
	switch {
	case release.State == api.ReleaseCancelled && list.Next != 0: // the deploy that took its place reports by itself
		return api.PhaseFailed
	case w.Crashing: // the last lines of the process are known only at its end
		return api.PhaseRecovering
	case isWhole(w), hasNothingToRun, w.Stopped:
		return api.PhaseFailed
	}
	return api.PhaseRecovering
}

// Release returns the release of a rollout. The cluster keeps no state for the code in the nodes' own folders, so the
// state of release 0 is derived from the worker's.
func Release(list *api.ReleaseList, rollout api.Rollout) api.Release {
	for _, r := range list.Releases {
		isMeant := rollout.ID == 0 || rollout.ID == r.ID
		if r.Number == rollout.Number && isMeant {
			return r
		}
	}
	w := &list.Worker
	switch {
	case rollout.Number != 0, list.Current != 0:
		const why = "a restore or a deploy took its place"
		return api.Release{Number: rollout.Number, State: api.ReleaseCancelled, Why: why}
	case w.Where != "" && w.Release == 0:
		return api.Release{State: api.ReleaseLive}
	case keepsCrashing(w, rollout):
		return api.Release{State: api.ReleaseStartFailed, Why: w.Why}
	}
	return api.Release{State: api.ReleaseStarting}
}

func keepsCrashing(w *api.Serving, rollout api.Rollout) bool {
	return w.Crashes >= rollout.CrashesBefore+StartCrashes
}

// isWhole reports whether a process serves, and no part of the worker is yet to be restarted.
func isWhole(w *api.Serving) bool { return w.Where != "" && !hasPartsToGo(w) }

func hasPartsToGo(w *api.Serving) bool { return w.Restart != nil && w.Restart.Parts > 0 }
