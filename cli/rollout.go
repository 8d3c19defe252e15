package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/pack"
	"github.com/botnode/botnode/internal/pause"
)

// The exit codes of a deploy that has failed.
const (
	exitInstallFailed   = 4
	exitStartFailed     = 5
	exitCrashed         = 6
	exitMigrationFailed = 7
)

const (
	// recoveryWait is how long a failed deploy waits for the previous release to serve again. The failed process has
	// ten seconds to exit, and its last lines of output are known only then.
	recoveryWait = 15 * time.Second
	// startCrashes is the number of crashes after which a command stops waiting for the worker to start, in cases where
	// the cluster has nothing to roll back to. A single crash isn't enough, because it may be the death of a node.
	startCrashes = 2
	// startingWait is how long a command waits for a node that may have just started.
	startingWait = 5 * time.Second

	hintWorkerOutput = "`botnode logs` shows the worker's output"
)

// deployFailures describe the states in which a deploy has failed.
var deployFailures = map[string]struct {
	what, hint string
	code       int
}{
	api.ReleaseCancelled: {"was cancelled", "`botnode releases` shows what has come instead", errs.ExitFailed},
	api.ReleaseRefused:   {"was refused", "", errs.ExitFailed},
	api.ReleaseInstallFailed: {
		"failed to install", "the node's output is above; --install and --build set the commands", exitInstallFailed,
	},
	api.ReleaseStartFailed:  {"didn't get ready", hintWorkerOutput, exitStartFailed},
	api.ReleaseCrashed:      {"kept crashing", hintWorkerOutput, exitCrashed},
	api.ReleaseCanaryFailed: {"failed in its first part", "`botnode errors` shows the errors", exitCrashed},
	api.ReleaseMigrationFailed: {
		"failed in its migration",
		"the replicated files are as before; check other data that the migration changes, and deploy again",
		exitMigrationFailed,
	},
}

// rollout reports the progress and the outcome of a deploy or a rollback. It only watches: the cluster takes each step
// by itself.
type rollout struct {
	*anyNode
	number, id   uint64          // identify the release; a number alone may repeat after a restore
	before, list api.ReleaseList // at the beginning, and now
	installs     installLog
	migration    *migrationLog // nil unless the deploy has a migration
	restart      restartProgress
	begun        time.Time
	packed       *pack.Packed // the folder that is deployed; nil in a rollback
}

// rolloutResult is the output of `deploy --json` and `rollback --json`.
type rolloutResult struct {
	api.Release
	Current uint64      `json:"current"`
	Worker  api.Serving `json:"worker"`
}

func newRollout(ctx context.Context, n *anyNode) (*rollout, error) {
	r := &rollout{anyNode: n, begun: time.Now(), installs: installLog{n.printer, map[string]api.NodeInstall{}}}
	r.restart.printer = n.printer
	err := r.askStartingNode(ctx, isStarting, r.readList)
	r.before = r.list
	return r, err
}

// isStarting reports whether an error is the answer of a node that isn't ready for requests yet.
func isStarting(err error) bool {
	return errors.Is(err, errs.ErrNotReady) || errors.Is(err, errs.ErrNoQuorum)
}

// askStartingNode is like ask, but for up to startingWait it repeats a request whose error may pass.
func (r *rollout) askStartingNode(ctx context.Context, mayPass func(error) bool, request nodeRequest) error {
	for end := time.Now().Add(startingWait); ; {
		err := r.ask(ctx, request)
		if !mayPass(err) || time.Now().After(end) || pause.For(ctx, nextNodeAfter) != nil {
			return err
		}
	}
}

func (r *rollout) readList(ctx context.Context, c *api.Client) error {
	list, err := c.Releases().Progress(ctx, r.number)
	if err == nil {
		r.list = list
	}
	return err
}

// until polls the releases and shows the installs, until done returns true.
func (r *rollout) until(ctx context.Context, done func() bool) error {
	for {
		if err := r.ask(ctx, r.readList); err != nil {
			return err
		}
		r.installs.show(r.list.Installs)
		if r.migration != nil {
			r.migration.show(ctx, &r.client, r.release())
		}
		if done() {
			return nil
		}
		// After a minute of installing, nobody notices half a second.
		every := min(max(progressEvery, time.Since(r.begun)/100), 10*progressEvery)
		if err := pause.For(ctx, every); err != nil {
			return err
		}
	}
}

// release returns the release that the rollout follows. Number 0 stands for the code in the nodes' own folders. The
// cluster keeps no state for that code, so its state is derived from the worker's.
func (r *rollout) release() api.Release {
	found := findRelease(&r.list, r.number)
	w := r.list.Worker
	ownCodeReplaced := r.number == 0 && r.list.Current != 0
	switch {
	case found.ID != r.id, ownCodeReplaced:
		return api.Release{Number: r.number, State: api.ReleaseCancelled, Why: "a restore or a deploy took its place"}
	case r.number != 0:
		return found
	case w.Where != "" && w.Release == 0:
		return api.Release{State: api.ReleaseLive}
	case w.Crashes >= r.before.Worker.Crashes+startCrashes:
		return api.Release{State: api.ReleaseStartFailed, Why: w.Why}
	}
	return api.Release{State: api.ReleaseStarting}
}

func (r *rollout) is(state string) bool { return r.release().State == state }

// serves reports whether the release's state says that it serves, whether or not a process is running right now.
func (r *rollout) serves() bool { return r.is(api.ReleaseTrial) || r.is(api.ReleaseLive) }

// awaitsResume reports whether the release is the current one, but can't serve because the bot is stopped.
func (r *rollout) awaitsResume() bool {
	isCurrent := r.is(api.ReleaseStarting) || r.serves()
	isMigrating := r.release().Migration == api.MigrationDue // a migration doesn't wait for the resume
	return isCurrent && !isMigrating && r.list.Worker.Stopped
}

// staysDespiteCrashes reports whether the release has failed its trial, but has nothing to be rolled back to.
func (r *rollout) staysDespiteCrashes() bool {
	return r.is(api.ReleaseTrial) && r.release().Crashes >= fsm.TrialCrashes
}

func (r *rollout) follow(ctx context.Context, watch time.Duration) (any, error) {
	if err := r.awaitStart(ctx); err != nil {
		return nil, err
	}
	if watch > 0 && r.is(api.ReleaseTrial) && !r.awaitsResume() {
		r.printf("watching it for up to %s\n", durationText(watch))
		end := time.Now().Add(watch)
		over := func() bool { return !r.is(api.ReleaseTrial) || r.staysDespiteCrashes() || time.Now().After(end) }
		if err := r.until(ctx, over); err != nil {
			return nil, err
		}
	}
	err := r.outcome(ctx)
	return rolloutResult{r.release(), r.list.Current, r.list.Worker}, err
}

func (r *rollout) awaitStart(ctx context.Context) error {
	told := ""
	if step := r.before.Worker.Restart; step != nil && step.Step == api.StepCanary && r.number > r.before.Current {
		r.printf("release %d is still in its canary, and gives way to this one\n", r.before.Current)
	}
	hasToldOfCanary := false
	usersWait := r.before.Worker.Where != "" || r.before.Current != 0 // before a first deploy, no users are waiting
	err := r.until(ctx, func() bool {
		if why := r.list.NoCanary; why != "" && !hasToldOfCanary {
			hasToldOfCanary = true
			r.printf("this deploy has no canary, and reaches all parts at once, because %s\n", visible(why))
		}
		if r.awaitsResume() {
			return true
		}
		now := r.release()
		waits := now.State == api.ReleaseInstalling || now.State == api.ReleaseStarting
		if waits && now.State != told {
			told = now.State
			r.printf("%s is %s\n", visible(releaseTitle(now)), now.State)
		}
		// A rollback that cancels a deploy makes the previous release live at once, even if its process has ended.
		// The rollout then waits for a new process, unless that keeps crashing.
		keepsCrashing := r.list.Worker.Crashes >= r.before.Worker.Crashes+startCrashes
		awaitsProcess := r.serves() && r.list.Worker.Where == "" && !keepsCrashing
		// Parts that keep crashing end a trial by themselves.
		mayGiveUp := keepsCrashing && (!r.is(api.ReleaseTrial) || r.staysDespiteCrashes())
		awaitsParts := r.serves() && hasPartsToGo(r.list.Worker.Restart) && !mayGiveUp
		awaitsProcess = awaitsProcess || awaitsParts
		starting := now.State == api.ReleaseStarting || awaitsProcess
		if starting && usersWait {
			r.restart.show(r.list.Worker.Restart)
		} else if starting {
			r.restart.showFirstStart()
		}
		return !waits && !awaitsProcess
	})
	if err == nil && r.serves() && !r.awaitsResume() {
		r.printf("%s after %s\n", visible(servingText(&r.list)), durationText(time.Since(r.begun)))
	}
	return err
}

// outcome returns nil if the release has served, and else says why not, and what runs now.
func (r *rollout) outcome(ctx context.Context) error {
	failure, failed := deployFailures[r.release().State]
	switch {
	case r.awaitsResume():
		r.printf("%s is installed\n%s\n",
			visible(releaseTitle(r.release())), visible(servingText(&r.list)))
		if r.restart.told.Step == api.StepCanary {
			r.printf("it hasn't passed its canary, which begins anew then, and may roll it back\n")
		}
	case r.staysDespiteCrashes():
		err := fmt.Errorf("%s keeps crashing: %s\nit isn't rolled back, because %s",
			releaseTitle(r.release()), r.list.Worker.Why, cmp.Or(r.list.NoFallback, "no node could run the older code"))
		return errs.WithHint(codedError{err, exitCrashed}, cmp.Or(r.missedHint(), hintWorkerOutput))
	case r.is(api.ReleaseTrial) && r.list.NoFallback != "":
		r.printf("it isn't rolled back if it keeps crashing, because %s\n", visible(r.list.NoFallback))
	case r.is(api.ReleaseTrial):
		r.printf("it is rolled back if it keeps crashing in its first minutes\n")
	case r.is(api.ReleaseReplaced):
		r.printf("release %d has served, and another has replaced it\n", r.number)
	}
	if !failed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recoveryWait)
	defer cancel()
	_ = r.until(ctx, func() bool { // after a timeout, the text says what is missing
		if r.is(api.ReleaseCancelled) && r.list.Next != 0 { // the deploy that took its place reports by itself
			return true
		}
		if r.list.Worker.Crashing {
			return false
		}
		active := r.list.Worker.Where != "" && !hasPartsToGo(r.list.Worker.Restart)
		nothingToRun := r.list.Current == 0 && !r.list.OwnCode
		return active || nothingToRun || r.list.Worker.Stopped
	})
	now := r.release()
	if now.Migration == api.MigrationDone {
		r.warnOfMigratedFiles(now.Number - 1)
	}
	text := fmt.Sprintf("%s %s: %s\n%s", releaseTitle(now), failure.what, now.Why, servingText(&r.list))
	return errs.WithHint(codedError{errors.New(text), failure.code}, cmp.Or(r.missedHint(), failure.hint))
}
