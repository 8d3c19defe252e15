package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/deployphase"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/pack"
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
	// startingWait is how long a command waits for a node that may have just started.
	startingWait = 5 * time.Second

	hintWorkerOutput = "`botnode logs` shows the worker's output"
	hintErrors       = "`botnode errors` shows the errors"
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
	api.ReleaseCanaryFailed: {"failed in its first part", hintErrors, exitCrashed},
	api.ReleaseMigrationFailed: {
		"failed in its migration",
		"the replicated files are as before; check other data that the migration changes, and deploy again",
		exitMigrationFailed,
	},
}

// rollout reports the progress and the outcome of a deploy or a rollback. It only watches: the cluster takes each step
// by itself.
type rollout struct {
	*remote.AnyNode
	number, id   uint64          // identify the release; a number alone may repeat after a restore
	before, list api.ReleaseList // at the beginning, and now
	installs     InstallLog
	migration    *migrationLog // nil unless the deploy has a migration
	restart      inspect.RestartProgress
	begun        time.Time
	packed       *pack.Packed // the folder that is deployed; nil in a rollback
}

// rolloutResult is the output of `deploy --json` and `rollback --json`.
type rolloutResult struct {
	api.Release
	Current uint64      `json:"current"`
	Worker  api.Serving `json:"worker"`
}

func newRollout(ctx context.Context, n *remote.AnyNode) (*rollout, error) {
	r := &rollout{AnyNode: n, begun: time.Now(), installs: InstallLog{n.Printer, map[string]api.NodeInstall{}}}
	r.restart.Printer = n.Printer
	err := r.askStartingNode(ctx, isStarting, r.readList)
	r.before = r.list
	if err == nil {
		r.readReplay(ctx)
	}
	return r, err
}

// readReplay finds out what the rollout has to say of the events during the restart.
func (r *rollout) readReplay(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, remote.AnswerWait)
	defer cancel()
	w, _ := r.Client.Worker().Status(ctx) // there may be no worker yet
	r.restart.Absence = inspect.AbsenceText(&w)
	r.restart.IsFirstStart = w.BeforeFirstLogin
}

// isStarting reports whether an error is the answer of a node that isn't ready for requests yet.
func isStarting(err error) bool {
	return errors.Is(err, errs.ErrNotReady) || errors.Is(err, errs.ErrNoQuorum)
}

// askStartingNode is like ask, but for up to startingWait it repeats a request whose error may pass.
func (r *rollout) askStartingNode(ctx context.Context, mayPass func(error) bool, request remote.NodeRequest) error {
	for end := time.Now().Add(startingWait); ; {
		err := r.Ask(ctx, request)
		if !mayPass(err) || time.Now().After(end) || pause.For(ctx, remote.NextNodeAfter) != nil {
			return err
		}
	}
}

func (r *rollout) followed() api.Rollout {
	return api.Rollout{Number: r.number, ID: r.id, CrashesBefore: r.before.Worker.Crashes}
}

func (r *rollout) release() api.Release { return deployphase.Release(&r.list, r.followed()) }

func (r *rollout) readList(ctx context.Context, c *api.Client) error {
	list, err := c.Releases().Follow(ctx, r.followed())
	if err != nil {
		return err
	}
	r.list = list
	return nil
}

// until polls the releases and shows the installs, until done returns true.
func (r *rollout) until(ctx context.Context, done func() bool) error {
	for {
		if err := r.Ask(ctx, r.readList); err != nil {
			return err
		}
		r.installs.Show(r.list.Installs)
		if r.migration != nil {
			r.migration.show(ctx, &r.Client, r.release())
		}
		if done() {
			return nil
		}
		// After a minute of installing, nobody notices half a second.
		every := min(max(remote.ProgressEvery, time.Since(r.begun)/100), 10*remote.ProgressEvery)
		if err := pause.For(ctx, every); err != nil {
			return err
		}
	}
}

func (r *rollout) follow(ctx context.Context, watch time.Duration) (any, error) {
	if err := r.awaitStart(ctx); err != nil {
		return nil, err
	}
	isWatched := watch > 0 && r.isOnTrial() && r.list.Phase != api.PhaseStopped
	if isWatched {
		if err := r.watchTrial(ctx, watch); err != nil {
			return nil, err
		}
	}
	var err error
	if watch > 0 && r.isFailing() {
		err = r.giveUp(ctx)
	} else {
		if isWatched && r.list.Phase == api.PhaseServing {
			r.Printf("so far, no command that has worked before fails for three users\n")
		}
		err = r.outcome(ctx)
	}
	return rolloutResult{r.release(), r.list.Current, r.list.Worker}, err
}

func (r *rollout) awaitStart(ctx context.Context) error {
	if step := r.before.Worker.Restart; step != nil && step.Step == api.StepCanary && r.number > r.before.Current {
		r.Printf("release %d is still in its canary, and gives way to this one\n", r.before.Current)
	}
	toldPhase := ""
	hasToldOfCanary := false
	return r.until(ctx, func() bool {
		if why := r.list.NoCanary; why != "" && !hasToldOfCanary {
			hasToldOfCanary = true
			r.Printf("this deploy has no canary, and reaches all parts at once, because %s\n", terminal.Visible(why))
		}
		switch phase := r.list.Phase; phase {
		case api.PhaseInstalling, api.PhaseStarting:
			if phase != toldPhase {
				toldPhase = phase
				r.Printf("%s is %s\n", terminal.Visible(backup.ReleaseTitle(r.release())), phase)
			}
			if phase == api.PhaseStarting {
				r.showRestart()
			}
			return false
		case api.PhaseRestarting:
			r.showRestart()
			return false
		case api.PhaseServing, api.PhaseCrashing:
			r.Printf("%s after %s\n", terminal.Visible(servingText(&r.list)),
				terminal.DurationText(time.Since(r.begun)))
		}
		return true
	})
}

func (r *rollout) showRestart() {
	if r.before.Worker.Where == "" && r.before.Current == 0 { // before a first deploy, no users are waiting
		r.restart.ShowFirstStart()
		return
	}
	r.restart.Show(r.list.Worker.Restart)
}

// watchTrial waits for the end of the release's trial, for at most the time of --watch.
func (r *rollout) watchTrial(ctx context.Context, watch time.Duration) error {
	r.Printf("watching it for up to %s\n", terminal.DurationText(watch))
	end := time.Now().Add(watch)
	return r.until(ctx, func() bool {
		return !r.isOnTrial() || r.isFailing() || r.list.Phase == api.PhaseCrashing || time.Now().After(end)
	})
}

// isFailing reports whether the release runs, and a command that has worked before fails in it.
func (r *rollout) isFailing() bool { return r.list.Failing != "" && r.list.Current == r.number }

// giveUp rolls back a release that fails for its users, and returns the command's error.
func (r *rollout) giveUp(ctx context.Context) error {
	text := backup.ReleaseTitle(r.release()) + " fails for its users: " + r.list.Failing
	r.Printf("%s\n", terminal.Visible(text))
	switch {
	case r.list.NoFallback != "":
		text += "\nit isn't rolled back, because " + r.list.NoFallback
	case r.list.Next != 0:
		text += "\nit isn't rolled back, because another deploy is under way"
	default:
		back := &rollout{AnyNode: r.AnyNode, before: r.list, list: r.list, installs: r.installs, begun: time.Now()}
		back.restart.Printer = r.Printer
		back.restart.Absence = r.restart.Absence
		_, err := back.goBack(ctx, r.list.Previous)
		r.list = back.list
		if err != nil {
			return fmt.Errorf("%s\nits rollback has failed too: %w", text, err)
		}
		text += "\nit was rolled back, and " + servingText(&r.list)
	}
	return errs.WithHint(terminal.CodedError{Err: errors.New(text), Code: exitCrashed}, hintErrors)
}

func (r *rollout) isOnTrial() bool { return r.release().State == api.ReleaseTrial }

// outcome returns nil if the release has served, and else says why not, and what runs now.
func (r *rollout) outcome(ctx context.Context) error {
	switch r.list.Phase {
	case api.PhaseRecovering, api.PhaseFailed:
		return r.failure(ctx)
	case api.PhaseCrashing:
		err := fmt.Errorf("%s keeps crashing: %s\nit isn't rolled back, because %s",
			backup.ReleaseTitle(r.release()), r.list.Worker.Why,
			cmp.Or(r.list.NoFallback, "no node could run the older code"))
		return errs.WithHint(terminal.CodedError{Err: err, Code: exitCrashed}, cmp.Or(r.missedHint(), hintWorkerOutput))
	case api.PhaseStopped:
		r.Printf("%s is installed\n%s\n", terminal.Visible(backup.ReleaseTitle(r.release())),
			terminal.Visible(servingText(&r.list)))
		if r.restart.Told.Step == api.StepCanary {
			r.Printf("it hasn't passed its canary, which begins anew then, and may roll it back\n")
		}
	case api.PhaseReplaced:
		r.Printf("release %d has served, and another has replaced it\n", r.number)
	default:
		if r.isOnTrial() && r.list.NoFallback != "" {
			r.Printf("it isn't rolled back if it keeps crashing, because %s\n", terminal.Visible(r.list.NoFallback))
		} else if r.isOnTrial() {
			r.Printf("it is rolled back if it keeps crashing in its first minutes\n")
		}
	}
	return nil
}

// failure waits until the code before a failed release serves again, and returns the command's error.
func (r *rollout) failure(ctx context.Context) error {
	failure := deployFailures[r.release().State]
	ctx, cancel := context.WithTimeout(ctx, recoveryWait)
	defer cancel()
	// After a timeout, the text says what is missing.
	_ = r.until(ctx, func() bool { return r.list.Phase != api.PhaseRecovering })
	now := r.release()
	r.warnOfMigratedFiles(func(release api.Release) bool { return release.Number == now.Number })
	text := fmt.Sprintf("%s %s: %s\n%s", backup.ReleaseTitle(now), failure.what, now.Why, servingText(&r.list))
	return errs.WithHint(terminal.CodedError{Err: errors.New(text), Code: cmp.Or(failure.code, errs.ExitFailed)},
		cmp.Or(r.missedHint(), failure.hint))
}
