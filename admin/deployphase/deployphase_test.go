package deployphase

import (
	"cmp"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

func TestOf(t *testing.T) {
	const before = 5 // crashes
	var (
		parts      = &api.RestartStep{Parts: 2}
		serving    = api.Serving{Where: "joe", Crashes: before}
		down       = api.Serving{Crashes: before + 1}
		crashing   = api.Serving{Crashes: before + StartCrashes}
		ending     = api.Serving{Where: "joe", Crashing: true}
		stopped    = api.Serving{Stopped: true}
		rolling    = api.Serving{Where: "joe", Restart: parts}
		rollsBadly = api.Serving{Where: "joe", Restart: parts, Crashes: before + StartCrashes}
	)
	in := func(state string) api.Release { return api.Release{State: state} }
	failedTrial := api.Release{State: api.ReleaseTrial, Crashes: fsm.TrialCrashes}
	migrating := api.Release{State: api.ReleaseStarting, Migration: api.MigrationDue}
	first := api.ReleaseList{Current: 1}
	for name, tt := range map[string]struct {
		release api.Release // none for release 0
		worker  api.Serving
		list    api.ReleaseList
		want    string
	}{
		"installing":                     {in(api.ReleaseInstalling), stopped, first, api.PhaseInstalling},
		"starting":                       {in(api.ReleaseStarting), crashing, first, api.PhaseStarting},
		"stopped before its start":       {in(api.ReleaseStarting), stopped, first, api.PhaseStopped},
		"stopped on trial":               {failedTrial, stopped, first, api.PhaseStopped},
		"a migration needs no resume":    {migrating, stopped, first, api.PhaseStarting},
		"on trial":                       {in(api.ReleaseTrial), serving, first, api.PhaseServing},
		"live":                           {in(api.ReleaseLive), serving, first, api.PhaseServing},
		"live without a process":         {in(api.ReleaseLive), down, first, api.PhaseRestarting},
		"live, and no process stays":     {in(api.ReleaseLive), crashing, first, api.PhaseServing},
		"parts to go":                    {in(api.ReleaseLive), rolling, first, api.PhaseRestarting},
		"live parts that keep crashing":  {in(api.ReleaseLive), rollsBadly, first, api.PhaseServing},
		"a trial judges crashing parts":  {in(api.ReleaseTrial), rollsBadly, first, api.PhaseRestarting},
		"nothing to go back to":          {failedTrial, rollsBadly, first, api.PhaseCrashing},
		"replaced":                       {in(api.ReleaseReplaced), down, first, api.PhaseReplaced},
		"failed":                         {in(api.ReleaseInstallFailed), serving, first, api.PhaseFailed},
		"failed, and stopped":            {in(api.ReleaseRefused), stopped, first, api.PhaseFailed},
		"the old release is yet to come": {in(api.ReleaseStartFailed), down, first, api.PhaseRecovering},
		"its parts are yet to come":      {in(api.ReleaseCanaryFailed), rolling, first, api.PhaseRecovering},
		"the failed process is ending":   {in(api.ReleaseCrashed), ending, first, api.PhaseRecovering},
		"a first deploy has failed":      {in(api.ReleaseStartFailed), down, api.ReleaseList{}, api.PhaseFailed},
		"cancelled by a rollback":        {in(api.ReleaseCancelled), down, first, api.PhaseRecovering},
		"cancelled by a deploy":          {in(api.ReleaseCancelled), down, api.ReleaseList{Current: 1, Next: 3}, api.PhaseFailed},
		"another has its number":         {api.Release{State: api.ReleaseLive, ID: 8}, serving, first, api.PhaseFailed},
		"own code starts":                {worker: down, want: api.PhaseStarting},
		"own code serves":                {worker: serving, want: api.PhaseServing},
		"own code keeps crashing":        {worker: crashing, list: api.ReleaseList{OwnCode: true}, want: api.PhaseRecovering},
		"own code is replaced":           {worker: serving, list: first, want: api.PhaseFailed},
	} {
		rollout := api.Rollout{CrashesBefore: before}
		if tt.release.State != "" {
			rollout.Number = 2
			rollout.ID = 7
			tt.release.Number = 2
			tt.release.ID = cmp.Or(tt.release.ID, 7)
			tt.list.Releases = []api.Release{tt.release}
		}
		tt.list.Worker = tt.worker
		if got := Of(&tt.list, rollout); got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}
