package fsm

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The limits of releases. The effects of commands depend on these values, so all nodes must have the same.
const (
	MaxReleases     = 10
	MaxReleaseBytes = 256 << 20
	// keptReleaseBytes bounds the sum of the releases' sizes. Releases that are in use are kept even above this bound.
	keptReleaseBytes = 3 * MaxReleaseBytes
	// TrialCrashes is the number of crashes that ends a release on trial.
	TrialCrashes = AloneAfter + 1
)

// ReleaseState is what has become of a release's last deploy.
type ReleaseState uint8

// The states of a release. ReleaseCancelled and all later states mean that the release's deploy has failed.
const (
	ReleaseInstalling      ReleaseState = iota // the nodes are installing the release
	ReleaseStarting                            // the release is current, but no copy of it has been active yet
	ReleaseTrial                               // the release serves, and is rolled back if it keeps crashing
	ReleaseLive                                // the release serves
	ReleaseReplaced                            // the release has served, and another has followed
	ReleaseCancelled                           // another deploy came before the release served
	ReleaseRefused                             // see InstallRefused
	ReleaseInstallFailed                       // the install has failed on one of the nodes
	ReleaseStartFailed                         // the release's first copy didn't get ready
	ReleaseCrashed                             // the release has crashed too often on trial
	ReleaseMigrationFailed                     // the release's migration has failed, or was interrupted
	ReleaseCanaryFailed                        // the listeners of the first part that ran the release have failed
)

// String returns the state's name.
func (s ReleaseState) String() string {
	return [...]string{
		"installing", "starting", "trial", "live", "replaced", "cancelled", "refused", "install_failed",
		"start_failed", "crashed", "migration_failed", "canary_failed",
	}[min(s, ReleaseCanaryFailed)]
}

// ReleaseInfo is what a deploy says of its release.
type ReleaseInfo struct {
	Commit string // the git commit, or ""
	By     string // the name of the admin token
	At     int64  // Unix milliseconds
	// Install is a shell command that replaces the install command which the lock file implies. Build is a shell
	// command that runs after the install.
	Install, Build string
	// LeavesFiles allows the deploy to replace files that the bot has changed.
	LeavesFiles bool
	// Command is the worker's program and its arguments. Without one, each node runs the command that it was started
	// with.
	Command []string
	// Reinstall is the ID of the release that has last had the dependencies installed anew, or 0. Only releases with
	// the same value share an install.
	Reinstall uint64
}

// Release is one version of a worker's code.
type Release struct {
	// Number counts from 1, and may repeat after a restore. ID is random.
	Number, ID uint64
	ReleaseInfo
	Migration Migration
	Set       fileset.Set
	State     ReleaseState
	Why       string // where and how the release has failed
	Crashes   uint64 // crashes during the release's trial
	// WasRolledBack means that an operator has gone back to an older release since this one last served.
	WasRolledBack bool
	// unproven means that the release was replaced while it was on trial. If a rollback brings it back, the trial goes
	// on, and the release with the number before is again the one to go back to.
	unproven bool
	before   uint64
}

func (r *Release) wire(x codec) {
	r.ReleaseInfo.wire(x)
	x.bool(&r.unproven)
	x.uint(&r.before)
}

// Releases are the versions of a worker's code. The number 0 stands for the code in the nodes' own folders.
type Releases struct {
	all []Release // by number
	// Rev rises with each deploy and each rollback that an operator asks for.
	Rev uint64
	// Current is the release that new copies run. Next is the release that is being installed, or 0. Previous is the
	// release that served before Current.
	Current, Next, Previous uint64
	// RolledBack is the release of the last deploy if that deploy was rolled back automatically, and otherwise 0.
	RolledBack uint64
}

// List returns the releases, the oldest first.
func (rs *Releases) List() []Release { return slices.Clone(rs.all) }

// Get returns a release by its number.
func (rs *Releases) Get(number uint64) (Release, bool) {
	if r := rs.find(number); r != nil {
		return *r, true
	}
	return Release{}, false
}

// OnTrial reports whether a release is rolled back if it keeps crashing.
func (rs *Releases) OnTrial(number uint64) bool { return rs.inState(number, ReleaseTrial) != nil }

// InDoubt reports whether a release hasn't passed its trial: the trial is yet to come, goes on, or has ended early.
func (rs *Releases) InDoubt(number uint64) bool {
	r := rs.find(number)
	if r == nil || r.State == ReleaseLive {
		return false
	}
	return r.State != ReleaseReplaced || r.unproven
}

func (rs *Releases) hasFailed(number uint64) bool {
	r := rs.find(number)
	return r != nil && r.State >= ReleaseStartFailed
}

func (rs *Releases) find(number uint64) *Release {
	if i := slices.IndexFunc(rs.all, func(r Release) bool { return r.Number == number }); i >= 0 {
		return &rs.all[i]
	}
	return nil
}

// inState returns a release if it is in a state, or nil.
func (rs *Releases) inState(number uint64, state ReleaseState) *Release {
	if r := rs.find(number); r != nil && r.State == state {
		return r
	}
	return nil
}

func (rs *Releases) setState(number uint64, state ReleaseState, why string) {
	if r := rs.find(number); r != nil {
		r.State = state
		r.Why = shorten(why)
		r.Crashes = 0
	}
}

// obstacleFor says why a node can't run a release, or returns NoObstacle.
func (n *WorkerNode) obstacleFor(release uint64) (ObstacleKind, string) {
	switch in := n.Installs[release]; {
	case release == 0 && n.NeedsRelease:
		return LacksProgram, "its folder has no program, and nothing is deployed"
	case release == 0, in.State == InstallDone:
		return NoObstacle, ""
	case !n.AcceptsDeploys:
		return RefusesDeploys, "it lacks --accept-deploys"
	case in.State > InstallDone:
		return FailedToInstall, fmt.Sprintf("it has failed to install release %d: %s", release, in.Why)
	}
	return StillInstalls, fmt.Sprintf("it is installing release %d", release)
}

// addRelease checks a new release, gives it the next number, and begins to deploy it.
func (w *Worker) addRelease(s *State, r Release, wait WaitLimit) Result {
	rs := &w.Releases
	if r.hasAdditions() && !s.hasRules(RulesReleaseCommand) {
		return needsRules(RulesReleaseCommand)
	}
	if w.isMigrating() {
		return refused("the migration of another deploy is running; wait, or end it with `botnode rollback`")
	}
	if err := r.Set.Check(); err != nil {
		return refused(err.Error())
	}
	if err := r.Set.CheckLinks(); err != nil {
		return refused(err.Error())
	}
	if r.Set.Size() > MaxReleaseBytes {
		return refused("a release is limited to 256 MiB; name what the bot doesn't need in .gitignore")
	}
	r.Number = 1
	if len(rs.all) > 0 {
		r.Number += rs.all[len(rs.all)-1].Number
	}
	rs.all = append(rs.all, r)
	w.deploy(s, r.Number, wait)
	w.dropOldReleases()
	return Result{Version: r.Number}
}

// dropOldReleases drops the oldest unused releases until the rest are within the limits. Failed releases are dropped
// first, since nobody goes back to them.
func (w *Worker) dropOldReleases() {
	rs := &w.Releases
	count := len(rs.all)
	size := int64(0)
	for _, r := range rs.all {
		size += r.Set.Size()
	}
	for _, from := range []ReleaseState{ReleaseCancelled, ReleaseReplaced} {
		rs.all = slices.DeleteFunc(rs.all, func(r Release) bool {
			used := r.Number == rs.Previous || w.AnyWorkerCopy(func(cp *Copy) bool { return cp.Release == r.Number })
			withinLimits := count <= MaxReleases && size <= keptReleaseBytes
			if r.State < from || used || withinLimits {
				return false
			}
			count--
			size -= r.Set.Size()
			return true
		})
	}
}

var noRelease = refused("no such release; `botnode releases` lists those that are kept")

// Rollback deploys an earlier release again. If Release is 0, the worker goes back to the code in the nodes' own
// folders.
//
// Guard: Rev equals Releases.Rev.
type Rollback struct {
	Bot          string
	Rev, Release uint64
}

func (c *Rollback) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.uint(&c.Release)
}

func (c *Rollback) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		rs := &b.Releases
		lastDeployed := rs.Current
		if rs.Next != 0 {
			lastDeployed = rs.Next
		}
		// A first deploy has no code to go back to, but nothing else could end its migration if that hangs.
		endsFirstMigration := rs.awaitsMigration() && rs.Previous == 0
		switch {
		case c.Rev+1 == rs.Rev && c.Release == lastDeployed:
			return Result{} // a repeat
		case c.Rev != rs.Rev:
			return errFilesChanged
		case c.Release == 0 && !b.canRun(0) && !endsFirstMigration:
			return refused("no node has a program in its own folder")
		case c.Release != 0 && rs.find(c.Release) == nil:
			return noRelease
		case c.Release != 0 && rs.find(c.Release).Migration.IsDue():
			return refused("the migration of that release hasn't succeeded, and a rollback runs none; " +
				"deploy the code again, with or without --migrate")
		}
		if s.hasRules(RulesBackupFacts) {
			rs.markRolledBack(c.Release)
		}
		b.deploy(s, c.Release, NoWait)
		return Result{}
	})
}

// EndTrial records that a release has served long enough to pass its trial.
//
// Guard: the copy is active, and its release is on trial.
type EndTrial struct {
	ConsumerRef
	ID uint64
}

func (c *EndTrial) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
}

func (c *EndTrial) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp, _ := consumer.Active()
		if cp.ID != c.ID || !b.Releases.OnTrial(cp.Release) {
			return noCopy
		}
		if !b.IsRolling() { // the trial lasts until all parts run the release
			b.Releases.setState(cp.Release, ReleaseLive, "")
		}
		return Result{}
	})
}
