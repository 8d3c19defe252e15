package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

var errStoppedMeanwhile = errors.New("somebody has stopped the bot meanwhile")

func (a workerCommands) stop() *cobra.Command {
	c := &cobra.Command{
		Use: "stop", Short: "Stop the bot until it is resumed", Args: terminal.Exactly(),
		Long: "The bot finishes the events that it has, and gets SIGTERM. Its open menus and music end. " +
			"It stays stopped through restarts of nodes, failovers and deploys, until `botnode resume`. " +
			"The nodes keep running, and stay connected to Discord.\n\n" +
			"Meanwhile a slash command or a click gets a private notice, and is never run. " +
			"Other events are skipped, except for payments. With worker_replay=all they wait for the bot, " +
			"up to the settings catch_up_time and catch_up_bytes. " +
			"To change the notice or the choice about events, run the command again.\n\n" +
			"Returns when the bot's process has ended, and its replicated files are committed. " +
			"Exits with 3 on timeout. The stop continues if the command is interrupted.",
		Example: "  botnode stop\n  botnode stop --drop-events --notice 'Down for maintenance until 08:00 UTC.'",
	}
	var o api.StopOptions
	c.Flags().StringVar(&o.Notice, "notice", api.DefaultNotice, "the `TEXT` with which commands are answered")
	c.Flags().BoolVar(&o.DropEvents, "drop-events", false, "drop all events that come while the bot is stopped")
	c.Flags().Duration("timeout", 10*time.Minute, "how long to wait in all")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if strings.TrimSpace(o.Notice) == "" || len(o.Notice) > fsm.MaxNotice || !utf8.ValidString(o.Notice) {
			return terminal.Usagef("--notice: must be text in UTF-8, of 1 to %d bytes", fsm.MaxNotice)
		}
		ctx, cancel := context.WithTimeout(ctx, inspect.TimeoutAfterWait(c.Flags()))
		defer cancel()
		asked, err := client.Worker().Stop(ctx, o)
		if err != nil {
			return err
		}
		w, err := a.awaitStop(ctx, client, asked.Version)
		if err != nil && ctx.Err() != nil {
			err := fmt.Errorf("the bot's process hasn't ended yet; the stop continues: %w", ctx.Err())
			return errs.WithHint(err, "`botnode status` shows the progress")
		}
		if err != nil {
			return err
		}
		a.Printf("the bot is stopped; %s\n", inspect.HintResume)
		for _, line := range inspect.StopEffects(a.Style, &w) {
			a.Printf("%s\n", line)
		}
		if f := w.Files; f != nil && f.Unreplicated != "" {
			a.Warnf("the bot's files are NOT REPLICATED, only on %s: %s\n", terminal.Visible(f.Node),
				terminal.Visible(f.Unreplicated))
		}
		return nil
	})
}

// awaitStop returns the worker once its last process has ended. version is the worker's version at the stop.
func (a workerCommands) awaitStop(ctx context.Context, c *api.Client, version uint64) (w api.Worker, err error) {
	f := remote.Follower{Printer: a.Printer, Reached: true}
	slow := terminal.NewProgress(a.Out)
	for {
		if w, err = inspect.AskForWorker(ctx, &f, c); err != nil {
			return w, err
		}
		if w.Stop != nil && !w.Stop.Ending {
			return w, nil
		}
		if w.Stop == nil && w.Version > version { // with the same version, the status only lags
			return w, errors.New("somebody has resumed the bot meanwhile")
		}
		slow.Printf("waiting for the bot to finish its events, and to end\n")
		if err := pause.For(ctx, inspect.RestartEvery); err != nil {
			return w, err
		}
	}
}

func (a workerCommands) resume() *cobra.Command {
	c := &cobra.Command{
		Use: "resume", Short: "Start the bot again after a stop", Args: terminal.Exactly(),
		Long: "Start the bot that `botnode stop` has stopped. " +
			"A release that was deployed meanwhile begins its trial now.\n\n" +
			"Returns when the new process is active. Exits with 1 if the new process exits first, " +
			"with 5 if its release is rolled back, or with 3 on timeout. " +
			"The start continues if the command is interrupted.",
	}
	c.Flags().Duration("timeout", 10*time.Minute, "how long to wait in all")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		ctx, cancel := context.WithTimeout(ctx, inspect.TimeoutAfterWait(c.Flags()))
		defer cancel()
		begun := time.Now()
		before, _ := client.Worker().Status(ctx) // the resume reports the error
		asked, err := client.Worker().Resume(ctx)
		if err != nil {
			return err
		}
		if asked.Version == 0 {
			a.Printf("the bot isn't stopped\n")
			return nil
		}
		if before.Stop != nil {
			a.Printf("%s\n", terminal.Visible(resumeText(&before)))
		}
		err = a.followStart(ctx, client, asked.Version, begun)
		return cmp.Or(rolledBackSince(ctx, client, &before), err)
	})
}

// rolledBackSince returns an error if the release that was current at an earlier status has been rolled back. Nobody
// follows the deploy of such a release any more, so the resume has to tell.
func rolledBackSince(ctx context.Context, c *api.Client, before *api.Worker) error {
	now, _ := c.Worker().Status(ctx) // without a status, the outcome of the start has to do
	failed := now.RolledBack
	if failed == nil || before.Release == nil || failed.Number != before.Release.Number {
		return nil
	}
	err := fmt.Errorf("%s has failed, and is rolled back: %s", failed, failed.Why)
	return errs.WithHint(terminal.CodedError{Err: err, Code: exitStartFailed},
		"`botnode status` shows whether the earlier code is up")
}

// resumeText says what a stopped worker gets when it resumes.
func resumeText(w *api.Worker) string {
	text := "resumed after " + inspect.StoppedFor(w.Stop) + "; "
	if w.Stop.DropsEvents {
		return text + "the events of that time are dropped"
	}
	if !w.ReplaysAll {
		return text + "the events of that time are " + inspect.SkippedText(w)
	}
	text += "the bot first gets what has waited: " + plural.Of(int(inspect.WaitingEvents(w)), "event")
	if w.Stop.Lost > 0 {
		text += fmt.Sprintf("; %d older ones didn't fit into the queue, and are lost", w.Stop.Lost)
	}
	return text
}
