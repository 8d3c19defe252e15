package deploy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/deployphase"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

func (a fileCommands) put() *cobra.Command {
	c := &cobra.Command{
		Use: "put PATH", Short: "Add or replace replicated files, and restart the worker",
		Args: terminal.Exactly("PATH"),
		Long: "Copy a file or a folder to PATH, which is replicated from then on. " +
			"A SQLite database goes with its -wal or -journal file. Other files in a folder stay. " +
			"The worker stops first, and starts again with the new files. Exits with 5 if it doesn't get ready. " +
			"Exits with 1 if a variable of `botnode env` keeps a value of .env from the bot. " +
			"Replacing a file that differs needs confirmation. Needs a token with the deploy right.",
		Example: "  botnode files put .env\n  botnode files put data/bot.db --from old/bot.db",
	}
	from := c.Flags().String("from", "", "the local `FILE` or folder (default: PATH)")
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	return deploying(a.Caller, c, func(ctx context.Context, n *remote.AnyNode, args []string) (any, error) {
		name, err := pack.CleanPath(args[0])
		if err != nil {
			return nil, errs.WithHint(
				&terminal.UsageError{Err: err}, "PATH is the name on the nodes, and --from the one here")
		}
		set, err := pack.Load(cmp.Or(*from, args[0]), name)
		if err != nil {
			return nil, err
		}
		if err := checkProjectHere(ctx, a.Caller, &n.Client); err != nil {
			return nil, err
		}
		before, replaced, err := a.confirmPut(ctx, n, set, cmp.Or(*from, args[0]), *yes)
		if err != nil {
			return nil, err
		}
		n.Printf("sending %s (%s)\n", terminal.Visible(name), terminal.AmountText(set.Files(), set.Size()))
		now, err := putFiles(ctx, n, set, api.FileClient.Put)
		if err != nil {
			return nil, err
		}
		n.Printf("the cluster has taken %s\n", terminal.Visible(name))
		if !fileset.Covers(before.Paths, name) {
			n.Printf("%s is replicated from now on\n", terminal.Visible(name))
			tellOfUnreplicatedVersion(n, name, before.Node)
		}
		if saved := savedByLastPut(&now); saved != "" {
			n.Printf("replaced %s; to undo this within 7 days, run `botnode files restore %s`\n",
				terminal.Visible(terminal.FewPaths(replaced)), terminal.Visible(saved))
		}
		now, err = awaitWorkerAfterPut(ctx, n, &before, now)
		if err == nil {
			a.BackUpProject(ctx, &n.Client, n.Printer, api.OccasionFiles) // or a restore brings a replaced secret back
			err = checkPutEnvFile(ctx, n, set, cmp.Or(*from, args[0]))
		}
		return map[string]any{"files": filelist.Of(set), "worker": now.Worker}, err
	})
}

// tellOfUnreplicatedVersion says what becomes of a version of a path that only the node last has, if it has one.
func tellOfUnreplicatedVersion(n *remote.AnyNode, path, last string) {
	if last != "" {
		n.Printf("if node %s has another version of %s, it moves that to botnode-aside/<time>/\n",
			terminal.Visible(last), terminal.Visible(path))
	}
}

// putRequest is api.FileClient.Put, or a restore.
type putRequest func(c api.FileClient, ctx context.Context, archive io.Reader, id uint64) (number uint64, err error)

// putFiles uploads set, and returns once its files are among the replicated files, or have been refused.
func putFiles(ctx context.Context, n *remote.AnyNode, set fileset.Set, send putRequest) (now api.FileList, err error) {
	var number uint64
	id := rand.Uint64() | 1
	err = n.Upload(ctx, func(ctx context.Context, c *api.Client) (err error) {
		archive := filetar.Stream(set, nil)
		defer func() { _ = archive.Close() }()
		number, err = send(c.Files(), ctx, archive, id)
		return err
	})
	if err != nil {
		return now, err
	}
	slow := terminal.NewProgress(n.Out)
	now, err = awaitFiles(ctx, n, func(l *api.FileList) bool {
		slow.Printf("waiting for the worker to stop\n")
		return l.LastPut != number || !l.PutWaits
	})
	if err != nil {
		return now, err
	}
	switch {
	case now.DroppedPut == number:
		why := cmp.Or(now.Unreplicated, "they no longer fit beside what the worker has written meanwhile")
		err = fmt.Errorf("%w: the files weren't taken: %s", errs.ErrRefused, why)
	case now.LastPut != number:
		err = errs.WithHint(fmt.Errorf("%w: another put or a restore has followed this one", errs.ErrUnknownOutcome),
			"`botnode files list` shows the files")
	}
	return now, err
}

// awaitWorkerAfterPut waits for the worker if a put has restarted it. before and now are from before and after the put.
func awaitWorkerAfterPut(
	ctx context.Context, n *remote.AnyNode, before *api.FileList, now api.FileList,
) (api.FileList, error) {
	crashes := now.Worker.Crashes
	starts := func(l *api.FileList) bool {
		return l.Worker.Where != "" || l.Worker.Starting || l.Worker.Crashes > crashes
	}
	if before.Worker.Where == "" && crashes > 0 && !now.Worker.Stopped {
		// The put has ended the pause between the starts of a crashing worker. But perhaps no node can start one.
		giveUpAt := time.Now().Add(startingWait)
		var err error
		now, err = awaitFiles(ctx, n, func(l *api.FileList) bool { return starts(l) || time.Now().After(giveUpAt) })
		if err != nil {
			return now, err
		}
	}
	if before.Worker.Where != "" || starts(&now) {
		return awaitWorker(ctx, n, crashes)
	}
	n.Printf("the worker isn't running, and gets the files at its next start\n")
	return now, nil
}

// awaitWorker waits until the worker has started with the new files, or keeps crashing. crashes is the worker's count
// of crashes before the put.
func awaitWorker(ctx context.Context, n *remote.AnyNode, crashes uint64) (api.FileList, error) {
	now, err := awaitFiles(ctx, n, func(l *api.FileList) bool {
		active := l.Worker.Where != ""
		keepsCrashing := l.Worker.Crashes >= crashes+deployphase.StartCrashes
		reasonKnown := !l.Worker.Crashing
		hasFailed := keepsCrashing && reasonKnown
		return active || hasFailed || l.Worker.Stopped
	})
	if err != nil {
		return now, err
	}
	if now.Worker.Stopped {
		n.Printf("the bot is stopped; %s\n", inspect.HintResume)
		return now, nil
	}
	if now.Worker.Where == "" {
		err = fmt.Errorf("the worker doesn't get ready with the new files, which stay: %s", now.Worker.Why)
		return now, errs.WithHint(terminal.CodedError{Err: err, Code: exitStartFailed}, hintWorkerOutput)
	}
	n.Printf("the worker is active again on %s\n", terminal.Visible(now.Worker.Where))
	return now, nil
}

func awaitFiles(ctx context.Context, n *remote.AnyNode, done func(*api.FileList) bool) (list api.FileList, err error) {
	stopped := pause.Poll(ctx, remote.ProgressEvery, func() bool {
		err = n.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
			list, err = c.Files().Summary(ctx)
			return err
		})
		return err != nil || done(&list)
	})
	return list, cmp.Or(err, stopped)
}

func (a fileCommands) acceptLoss() *cobra.Command {
	c := &cobra.Command{
		Use: "accept-loss", Short: "Go on with the last replicated files, without the newer ones",
		Args: terminal.Exactly(),
		Long: "While a node has files that aren't replicated, no other node starts the worker. " +
			"If that node won't come back, this gives up what the bot has written since. Needs the admin right.",
	}
	warning := func(list *api.FileList) (string, error) {
		// An inactive worker may be waiting for a node that hasn't replicated its first files yet.
		mayAwaitFirstFiles := list.Node != "" && list.Worker.Where == ""
		if list.Unreplicated == "" && !mayAwaitFirstFiles {
			return "", fmt.Errorf("%w: the files are replicated, so there is no loss to accept", errs.ErrRefused)
		}
		return fmt.Sprintf("This gives up what the bot has written on node %s since its files were last replicated.",
			terminal.Visible(list.Node)), nil
	}
	return a.reset(c, warning, api.FileClient.AcceptLoss, "the worker goes on with the last replicated files")
}

func (a fileCommands) forgetFiles() *cobra.Command {
	c := &cobra.Command{
		Use: "forget", Short: "Drop the cluster's copy of the files", Args: terminal.Exactly(),
		Long: "Drop the cluster's copy of all replicated files, and its saved files. The nodes' disks keep theirs. " +
			"Only the paths of the nodes' --files are still replicated, from the node that ran the worker last. " +
			"It is refused while the worker runs on a node with --files. Needs the admin right.",
	}
	warning := func(list *api.FileList) (string, error) {
		return fmt.Sprintf("This drops the cluster's copy of the worker's files (%s), and all saved files.",
			terminal.AmountText(list.Count, list.SizeBytes)), nil
	}
	return a.reset(c, warning, api.FileClient.Forget, "the cluster has dropped its copy of the files")
}

// reset makes c a command that discards files. The command shows the text that warning returns, asks for confirmation,
// calls do, and prints done. do gets the revision of the files that the user has confirmed, so that the node can refuse
// if the files have changed since.
func (a fileCommands) reset(
	c *cobra.Command, warning func(*api.FileList) (string, error),
	do func(api.FileClient, context.Context, uint64) error, done string,
) *cobra.Command {
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		reading, stop := context.WithTimeout(ctx, remote.ReadTimeout)
		defer stop()
		list, err := client.Files().Summary(reading)
		if err != nil {
			return err
		}
		what, err := warning(&list)
		if err == nil && !*yes {
			err = a.Confirm(what, c.Name())
		}
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
		defer cancel()
		if err := do(client.Files(), ctx, list.Revision); err != nil {
			return err
		}
		if *asJSON {
			return a.PrintJSON(map[string]bool{"ok": true})
		}
		a.Printf("%s\n", done)
		return nil
	})
}
