package admin

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/deployphase"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/admin/restartstep"
	"github.com/botnode/botnode/fsm"
)

func listReleases(q *request) error {
	installs, installsErr := q.number("installs")
	id, idErr := q.number("release_id")
	crashes, crashesErr := q.number("crashes_before")
	err := cmp.Or(installsErr, idErr, crashesErr)
	if err != nil {
		return err
	}
	// Only a trusted sender sees the bot's commands and the output of installs, because either may have a secret that
	// the node doesn't recognise and so can't hide.
	trusted := q.needs(fsm.AdminDeploy) == nil || q.needs(fsm.AdminAll) == nil
	out := api.ReleaseList{Releases: []api.Release{}}
	var rules uint64
	q.state.View(func(s *fsm.State) { rules = s.Rules })
	_, err = q.viewFiles(func(b *fsm.Bot) error {
		rs := &b.Releases
		out.Revision = rs.Rev
		out.Current = rs.Current
		out.Next = rs.Next
		out.Previous = rs.Previous
		out.Worker = serving(b)
		out.OwnCode = b.HasOwnCode()
		out.SomeLackCode = slices.ContainsFunc(b.WorkerNodes(), func(n fsm.WorkerNode) bool { return n.NeedsRelease })
		out.NoFallback = b.NoFallback(rules)
		out.NoCanary = b.WhyNoCanary()
		if b.IsFailing(time.Now().UnixMilli()) {
			out.Failing = b.Trial.Failure.Evidence
		}
		for _, r := range rs.List() {
			release := describeRelease(&r, trusted)
			release.SavedFiles = filelist.SavedBeforeMigration(&b.Files, r.Number)
			out.Releases = append(out.Releases, release)
		}
		for _, n := range b.WorkerNodes() {
			if installs != 0 {
				out.Installs = append(out.Installs, describeInstall(rs, &n, installs, trusted))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if q.URL.Query().Has("crashes_before") {
		out.Phase = deployphase.Of(&out, api.Rollout{Number: installs, ID: id, CrashesBefore: crashes})
	}
	if !q.seesOutput() {
		hideOutput(&out.Worker.Why)
		for i := range out.Releases {
			hideOutput(&out.Releases[i].Why)
		}
		for i := range out.Installs {
			hideOutput(&out.Installs[i].Why)
		}
	}
	return q.json(out)
}

func serving(b *fsm.Bot) api.Serving {
	worker, _ := b.WholeWorker()
	active, _ := worker.Loaded()
	out := api.Serving{Where: active.Where, Release: active.Release, Why: worker.LastCrash()}
	out.Crashes = worker.ProgramCrashes()
	if b.HasParts() {
		out.Where = placesOf(&worker)
	}
	out.Stopped = worker.Stop.InForce
	out.OverlapUnsafe = worker.UnsafeOverlap()
	out.Restart = restartstep.Of(b, time.Now())
	for _, cp := range worker.Copies {
		out.Crashing = out.Crashing || cp.Crashed
		out.Starting = out.Starting || cp.State == fsm.CopyStarting || cp.IsLoading
	}
	return out
}

// placesOf names the supervisors of a worker's active copies.
func placesOf(worker *fsm.Consumer) string {
	var places []string
	for _, cp := range worker.Copies {
		if cp.State == fsm.CopyActive {
			places = append(places, cp.Where)
		}
	}
	slices.Sort(places)
	return strings.Join(slices.Compact(places), ", ")
}

func describeRelease(r *fsm.Release, trusted bool) api.Release {
	out := api.Release{
		Number: r.Number, ID: r.ID, State: r.State.String(), Why: r.Why, Commit: r.Commit, By: r.By, CreatedMS: r.At,
		Files: r.Set.Files(), SizeBytes: r.Set.Size(), HasInstall: r.Install != "", HasBuild: r.Build != "",
		Crashes: r.Crashes, Migration: migrationState(r.Migration), MigrationNode: r.Migration.Node,
		WasRolledBack: r.WasRolledBack,
	}
	if trusted && len(r.Command) > 0 {
		out.Command = &r.Command
	}
	return out
}

func migrationState(m fsm.Migration) string {
	switch {
	case m.IsDue():
		return api.MigrationDue
	case m.IsDone():
		return api.MigrationDone
	}
	return ""
}

func describeInstall(rs *fsm.Releases, n *fsm.WorkerNode, release uint64, trusted bool) api.NodeInstall {
	in := n.Installs[release]
	out := api.NodeInstall{Node: n.Node.ID, State: in.State.String(), Why: in.Why}
	stillNeeded := release == rs.Current || release == rs.Next || release == rs.Previous
	if in.State == fsm.InstallRunning && !stillNeeded {
		// The node ends such an install without reporting it.
		out.State = "cancelled"
		out.Why = ""
	}
	if !n.AcceptsDeploys {
		out.State = "skipped"
		out.Why = "it lacks --accept-deploys, so it can't run this release"
	}
	if trusted {
		out.Output = in.Output
		out.Printed = in.Printed
	}
	return out
}
