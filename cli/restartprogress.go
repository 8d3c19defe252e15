package cli

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
)

// pauseReminderEvery is how often a command says again that no process serves.
const pauseReminderEvery = 10 * time.Second

// addWaitFlags gives a command that replaces the worker's process --now and --wait.
func addWaitFlags(fs *pflag.FlagSet) {
	fs.Bool("now", false, "don't wait for a quiet moment: open menus, forms, questions and music may end")
	fs.Duration("wait", 0, "how long to wait at most for a quiet moment, as for music to end "+
		"(default: the setting worker_quiet_timeout)")
}

// waitFlags returns how long a restart may wait for a quiet moment, according to --now and --wait. It returns nil if
// neither flag is set, so that the nodes' own setting applies. It returns only usage errors.
func waitFlags(fs *pflag.FlagSet) (*time.Duration, error) {
	wait, _ := fs.GetDuration("wait") // 0 for a command without the flag
	given := fs.Changed("wait")
	now := fs.Changed("now") && boolFlag(fs, "now")
	switch {
	case given && now:
		return nil, usagef("--now and --wait are opposites: remove one")
	case wait < 0 || wait > api.MaxQuietWait:
		return nil, usagef("--wait: invalid duration %q: must be between 0s and 24h", wait)
	case given || now:
		return &wait, nil
	}
	return nil, nil //nolint:nilnil // neither flag is given
}

// timeoutAfterWait returns the value of --timeout. Its default leaves room for --wait.
func timeoutAfterWait(fs *pflag.FlagSet) time.Duration {
	timeout, _ := fs.GetDuration("timeout") // every caller has the flag
	if wait, _ := fs.GetDuration("wait"); wait > 0 && !fs.Changed("timeout") {
		return timeout + wait
	}
	return timeout
}

// restartProgress prints what a restart or a deploy of the worker is waiting for.
type restartProgress struct {
	*printer
	// cure is advice that is appended to each reminder that no process serves. By default it names the logs.
	cure string
	// absence is the result of absenceText.
	absence string
	// isFirstStart is api.Worker.BeforeFirstLogin.
	isFirstStart bool

	told       api.RestartStep // what the last line was about
	pausedAt   time.Time       // when it was first seen that no process serves
	toldAt     time.Time
	waitEndsAt time.Time // when the wait for a quiet moment ends at the latest
}

// absenceText says what becomes of the commands and events that come while no process runs.
func absenceText(w *api.Worker) string {
	switch {
	case w.NoReplay:
		return "commands fail, and events are " + skippedText(w)
	case w.ReplaysAll:
		return "commands and events wait for the new process"
	}
	return "slash commands wait for the new process, and other events are " + skippedText(w)
}

// skippedText says why the events of an absence call no listener.
func skippedText(w *api.Worker) string {
	if w.NoReplay {
		return "skipped, because worker_replay is none"
	}
	return "skipped, as under pm2"
}

// showWorker is show for the restart in a worker's status.
func (p *restartProgress) showWorker(w *api.Worker) {
	p.absence = absenceText(w)
	p.isFirstStart = w.BeforeFirstLogin
	p.show(w.Restart)
}

// pauseText says what it means for users that no process serves.
func (p *restartProgress) pauseText() string {
	if p.isFirstStart {
		return "no process serves yet: the bot gets no events from before its first login"
	}
	return "no process serves: " + p.absence
}

// show prints a line if there is news. step is nil while nothing is being replaced.
func (p *restartProgress) show(step *api.RestartStep) {
	if step == nil {
		return
	}
	if step.Parts > 0 {
		p.showParts(step)
		return
	}
	if p.told.Step == api.StepWaiting && step.Step != api.StepWaiting && time.Until(p.waitEndsAt) < time.Second {
		p.printf("no quiet moment has come in time, so the restart goes ahead: %s\n", visible(p.told.For))
	}
	p.waitEndsAt = time.Now().Add(time.Duration(step.LeftMS) * time.Millisecond)
	paused := step.Step == api.StepStarting || step.Step == api.StepLoading
	stepChanged := step.Step != p.told.Step || step.For != p.told.For
	switch {
	case paused && p.pausedAt.IsZero():
		p.pausedAt = time.Now()
		p.printf("%s\n", p.pauseText())
	case paused && time.Since(p.toldAt) >= pauseReminderEvery:
		cure := cmp.Or(p.cure, "; `botnode logs` shows its output")
		p.printf("users have been waiting for %s: %s%s\n",
			time.Since(p.pausedAt).Round(time.Second), stepText(step), cure)
	case !paused && stepChanged:
		p.printf("%s\n", stepText(step))
	default:
		return
	}
	p.told = *step
	p.toldAt = time.Now()
}

// startReminderEvery is how often a first deploy says that its program is still starting.
const startReminderEvery = 30 * time.Second

// showFirstStart is show for a first release, for which no users wait, and which is never given up for being slow.
func (p *restartProgress) showFirstStart() {
	if p.toldAt.IsZero() {
		p.toldAt = time.Now()
	}
	if time.Since(p.toldAt) >= startReminderEvery {
		p.toldAt = time.Now()
		p.printf("the program isn't ready yet, and is left running; `botnode logs` shows its output\n")
	}
}

// showParts is show for a worker with parts. It prints one line for each part, and one for each wait.
func (p *restartProgress) showParts(step *api.RestartStep) {
	isWait := step.Step == api.StepWaiting || step.Step == api.StepCanary
	isAnotherPart := step.Part != p.told.Part || p.told.Parts == 0
	isNewWait := isWait && step.Step != p.told.Step
	isNews := isAnotherPart || isNewWait
	if isNews && step.Step != api.StepRolling {
		p.printf("%s\n", stepText(step))
		p.told = *step
	}
}

// hasPartsToGo reports whether a worker has parts that are yet to be restarted, or to serve. step may be nil.
func hasPartsToGo(step *api.RestartStep) bool { return step != nil && step.Parts > 0 }

// warnOfOverlap warns that the old and the new process can't safely run at the same time. unsafe is the reason, from
// api.Worker.OverlapUnsafe; with "" there is no warning.
func (p *printer) warnOfOverlap(unsafe string) {
	if unsafe != "" {
		p.warnf("%s\n", unsafeOverlapText(unsafe))
	}
}

func unsafeOverlapText(unsafe string) string {
	return "the program " + string(visible(unsafe)) + ", so with worker_overlap the old and the new process can " +
		"overwrite each other's data: run `botnode config set worker_overlap=false`"
}

// stepText says how far a restart has got.
func stepText(step *api.RestartStep) string {
	if step.Parts == 0 {
		return processStepText(step)
	}
	text := fmt.Sprintf("%d of %d parts are done", step.Done, step.Parts)
	switch {
	case step.Step == api.StepRolling:
		return text
	case step.Part == "":
		return text + "; the manager: " + processStepText(step)
	}
	return text + "; part " + string(visible(step.Part)) + ": " + processStepText(step)
}

// processStepText says how far the restart of one process has got.
func processStepText(step *api.RestartStep) string {
	switch step.Step {
	case api.StepCanary:
		return "it is the canary, and alone runs the new release until its verdict (a minute by default)"
	case api.StepWaiting:
		left := (time.Duration(step.LeftMS) * time.Millisecond).Round(time.Second)
		return "waiting for a quiet moment, at most " + left.String() + ": " + string(visible(step.For)) +
			" (`botnode restart --now` ends the wait)"
	case api.StepDraining:
		return "the old process finishes its events (see the setting worker_drain_timeout)"
	case api.StepMigrating:
		return "the deploy's migration runs on " + string(visible(step.For)) + "; `botnode rollback` ends it"
	case api.StepExec:
		return "a command of `botnode exec --stop` runs on " + string(visible(step.For))
	case api.StepLoading:
		return "the new process has logged in, and is still loading"
	}
	return "the new process hasn't logged in yet"
}
