package inspect

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// PauseReminderEvery is how often a command says again that no process serves.
const PauseReminderEvery = 10 * time.Second

// AddWaitFlags gives a command that replaces the worker's process --now and --wait.
func AddWaitFlags(fs *pflag.FlagSet) {
	fs.Bool("now", false, "don't wait for a quiet moment: open menus, forms, questions and music may end")
	fs.Duration("wait", 0, "how long to wait at most for a quiet moment, as for music to end "+
		"(default: the setting worker_quiet_timeout)")
}

// WaitFlags returns how long a restart may wait for a quiet moment, according to --now and --wait. It returns nil if
// neither flag is set, so that the nodes' own setting applies. It returns only usage errors.
func WaitFlags(fs *pflag.FlagSet) (*time.Duration, error) {
	wait, _ := fs.GetDuration("wait") // 0 for a command without the flag
	given := fs.Changed("wait")
	now := fs.Changed("now") && input.BoolFlag(fs, "now")
	switch {
	case given && now:
		return nil, terminal.Usagef("--now and --wait are opposites: remove one")
	case wait < 0 || wait > api.MaxQuietWait:
		return nil, terminal.Usagef("--wait: invalid duration %q: must be between 0s and 24h", wait)
	case given || now:
		return &wait, nil
	}
	return nil, nil //nolint:nilnil // neither flag is given
}

// TimeoutAfterWait returns the value of --timeout. Its default leaves room for --wait.
func TimeoutAfterWait(fs *pflag.FlagSet) time.Duration {
	timeout, _ := fs.GetDuration("timeout") // every caller has the flag
	if wait, _ := fs.GetDuration("wait"); wait > 0 && !fs.Changed("timeout") {
		return timeout + wait
	}
	return timeout
}

// RestartProgress prints what a restart or a deploy of the worker is waiting for.
type RestartProgress struct {
	*terminal.Printer
	// Cure is advice that is appended to each reminder that no process serves. By default it names the logs.
	Cure string
	// Absence is the result of AbsenceText.
	Absence string
	// IsFirstStart is api.Worker.BeforeFirstLogin.
	IsFirstStart bool

	Told       api.RestartStep // what the last line was about
	pausedAt   time.Time       // when it was first seen that no process serves
	toldAt     time.Time
	waitEndsAt time.Time // when the wait for a quiet moment ends at the latest
}

// AbsenceText says what becomes of the commands and events that come while no process runs.
func AbsenceText(w *api.Worker) string {
	switch {
	case w.NoReplay:
		return "commands fail, and events are " + SkippedText(w)
	case w.ReplaysAll:
		return "commands and events wait for the new process"
	}
	return "slash commands wait for the new process, and other events are " + SkippedText(w)
}

// SkippedText says why the events of an absence call no listener.
func SkippedText(w *api.Worker) string {
	if w.NoReplay {
		return "skipped, because worker_replay is none"
	}
	return "skipped, as under pm2"
}

// ShowWorker is show for the restart in a worker's status.
func (p *RestartProgress) ShowWorker(w *api.Worker) {
	p.Absence = AbsenceText(w)
	p.IsFirstStart = w.BeforeFirstLogin
	p.Show(w.Restart)
}

// pauseText says what it means for users that no process serves.
func (p *RestartProgress) pauseText() string {
	if p.IsFirstStart {
		return "no process serves yet: the bot gets no events from before its first login"
	}
	return "no process serves: " + p.Absence
}

// Show prints a line if there is news. step is nil while nothing is being replaced.
func (p *RestartProgress) Show(step *api.RestartStep) {
	if step == nil {
		return
	}
	if step.Parts > 0 {
		p.showParts(step)
		return
	}
	if p.Told.Step == api.StepWaiting && step.Step != api.StepWaiting && time.Until(p.waitEndsAt) < time.Second {
		p.Printf("no quiet moment has come in time, so the restart goes ahead: %s\n", terminal.Visible(p.Told.For))
	}
	p.waitEndsAt = time.Now().Add(time.Duration(step.LeftMS) * time.Millisecond)
	paused := step.Step == api.StepStarting || step.Step == api.StepLoading
	stepChanged := step.Step != p.Told.Step || step.For != p.Told.For
	switch {
	case paused && p.pausedAt.IsZero():
		p.pausedAt = time.Now()
		p.Printf("%s\n", p.pauseText())
	case paused && time.Since(p.toldAt) >= PauseReminderEvery:
		cure := cmp.Or(p.Cure, "; `botnode logs` shows its output")
		p.Printf("users have been waiting for %s: %s%s\n",
			time.Since(p.pausedAt).Round(time.Second), stepText(step), cure)
	case !paused && stepChanged:
		p.Printf("%s\n", stepText(step))
	default:
		return
	}
	p.Told = *step
	p.toldAt = time.Now()
}

// startReminderEvery is how often a first deploy says that its program is still starting.
const startReminderEvery = 30 * time.Second

// ShowFirstStart is show for a first release, for which no users wait, and which is never given up for being slow.
func (p *RestartProgress) ShowFirstStart() {
	if p.toldAt.IsZero() {
		p.toldAt = time.Now()
	}
	if time.Since(p.toldAt) >= startReminderEvery {
		p.toldAt = time.Now()
		p.Printf("the program isn't ready yet, and is left running; `botnode logs` shows its output\n")
	}
}

// showParts is show for a worker with parts. It prints one line for each part, and one for each wait.
func (p *RestartProgress) showParts(step *api.RestartStep) {
	isWait := step.Step == api.StepWaiting || step.Step == api.StepCanary
	isAnotherPart := step.Part != p.Told.Part || p.Told.Parts == 0
	isNewWait := isWait && step.Step != p.Told.Step
	isNews := isAnotherPart || isNewWait
	if isNews && step.Step != api.StepRolling {
		p.Printf("%s\n", stepText(step))
		p.Told = *step
	}
}

// HasPartsToGo reports whether a worker has parts that are yet to be restarted, or to serve. step may be nil.
func HasPartsToGo(step *api.RestartStep) bool { return step != nil && step.Parts > 0 }

// WarnOfOverlap warns that the old and the new process can't safely run at the same time. unsafe is the reason, from
// api.Worker.OverlapUnsafe; with "" there is no warning.
func WarnOfOverlap(p *terminal.Printer, unsafe string) {
	if unsafe != "" {
		p.Warnf("%s\n", unsafeOverlapText(unsafe))
	}
}

func unsafeOverlapText(unsafe string) string {
	return "the program " + string(terminal.Visible(unsafe)) +
		", so with worker_overlap the old and the new process can " +
		"overwrite each other's data: run `botnode config set worker_overlap=false`"
}

// processStepText says how far the restart of one process has got.
func processStepText(step *api.RestartStep) string {
	switch step.Step {
	case api.StepCanary:
		return "it is the canary, and alone runs the new release until its verdict (a minute by default)"
	case api.StepWaiting:
		left := (time.Duration(step.LeftMS) * time.Millisecond).Round(time.Second)
		return "waiting for a quiet moment, at most " + left.String() + ": " + string(terminal.Visible(step.For)) +
			" (`botnode restart --now` ends the wait)"
	case api.StepDraining:
		return "the old process finishes its events (see the setting worker_drain_timeout)"
	case api.StepMigrating:
		return "the deploy's migration runs on " + string(terminal.Visible(step.For)) + "; `botnode rollback` ends it"
	case api.StepExec:
		return "a command of `botnode exec --stop` runs on " + string(terminal.Visible(step.For))
	case api.StepLoading:
		return "the new process has logged in, and is still loading"
	}
	return "the new process hasn't logged in yet"
}

const (
	// RestartEvery is how often the outcome of a restart is polled.
	RestartEvery = 100 * time.Millisecond
	// OfferWait is how long a restart waits for any supervisor to offer to run the worker. The wait can be short,
	// because even a supervisor that is pausing after a crash makes its offer at once.
	OfferWait = 5 * time.Second
	// CatchUpWait is how long a restart waits for the new process to be given the events that were queued for it.
	CatchUpWait = 3 * time.Second
)

// AskForWorker returns the worker's status. It keeps asking a node that restarts, but not for a worker that is gone.
func AskForWorker(ctx context.Context, f *remote.Follower, c *api.Client) (w api.Worker, err error) {
	var gone error
	err = f.Ask(ctx, func(ctx context.Context) (err error) {
		if w, err = c.Worker().Status(ctx); errors.Is(err, errs.ErrNotFound) {
			gone = err
			err = nil
		}
		return err
	})
	return w, errors.Join(err, gone)
}
