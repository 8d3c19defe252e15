package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// pathChange is what `files add` and `files remove` differ in.
type pathChange struct {
	// confirm may call the change off. It is nil if there is nothing to ask.
	confirm func(n *remote.AnyNode, paths []string) error
	send    func(api.FileClient, context.Context, ...string) error
	// report tells the outcome, given the files before the change and after it.
	report func(n *remote.AnyNode, paths []string, before, now *api.FileList) error
	// takesOutside allows absolute paths, for files outside of the bot's folder.
	takesOutside bool
}

func (a fileCommands) add() *cobra.Command {
	c := &cobra.Command{
		Use: "add PATH...", Short: "Replicate further files or folders, and restart the worker",
		Long: "Replicate each PATH, which is a file or a folder in the bot's folder on the nodes. " +
			"The cluster takes the files from the node that runs the worker, or ran it last. No node is restarted. " +
			"Exits with 5 if the worker doesn't get ready again. Needs the admin right.",
		Example: "  botnode files add data settings.json",
	}
	return a.changePaths(c, pathChange{send: api.FileClient.Add, report: a.reportAdded})
}

func (a fileCommands) reportAdded(n *remote.AnyNode, paths []string, _, now *api.FileList) error {
	if now.Unreplicated != "" {
		return errs.WithHint(fmt.Errorf("the paths are added, but replication has stopped: %s", now.Unreplicated),
			"remove that cause on node "+now.Node+", or take a path back with `botnode files remove PATH`")
	}
	for _, path := range paths {
		count, size := amountWithin(now.Files, path)
		switch {
		case len(now.NewPaths) > 0 && now.Node != "":
			n.Printf("%s is replicated once the worker has started on node %s, which ran it last; "+
				"if that node is lost, run `botnode files accept-loss`\n", terminal.Visible(path),
				terminal.Visible(now.Node))
		case len(now.NewPaths) > 0:
			n.Printf("%s is replicated from the worker's next start on\n", terminal.Visible(path))
		case count == 0:
			a.Warnf("%s is replicated, but node %s has no file there yet\n", terminal.Visible(path),
				terminal.Visible(now.Node))
		default:
			n.Printf("%s is replicated (%s)\n", terminal.Visible(path), terminal.AmountText(count, size))
		}
	}
	return nil
}

func amountWithin(files []api.File, path string) (count int, size int64) {
	for _, f := range files {
		if f.Kind != "folder" && fileset.Covers([]string{path}, f.Path) {
			count++
			size += f.SizeBytes
		}
	}
	return count, size
}

func (a fileCommands) remove() *cobra.Command {
	c := &cobra.Command{
		Use: "remove PATH...", Short: "Stop replicating files or folders, and restart the worker",
		Long: "Stop replicating each PATH, and drop the cluster's copy of its files. The nodes' disks keep theirs. " +
			"PATH may be inside a replicated folder, or be a file that the status names. " +
			"It stays out until `botnode files add` names it. " +
			"A node that has PATH itself in --files adds it again at its next start. " +
			"Exits with 5 if the worker doesn't get ready again. Needs the admin right.",
		Example: "  botnode files remove downloads data/bot.log",
	}
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	confirm := func(n *remote.AnyNode, paths []string) error {
		if *yes {
			return nil
		}
		asker := *a.Caller
		asker.Printer = n.Printer // keeps the prompt out of --json
		return asker.Confirm(fmt.Sprintf("This drops the cluster's copy of %s. "+
			"On another machine, the bot will find old files there, or none.",
			terminal.Visible(terminal.FewPaths(paths))), "remove")
	}
	return a.changePaths(c, pathChange{
		confirm: confirm, send: api.FileClient.Remove, report: a.reportRemoved, takesOutside: true,
	})
}

func (a fileCommands) reportRemoved(n *remote.AnyNode, paths []string, before, now *api.FileList) error {
	n.Printf("no longer replicated: %s\n", terminal.Visible(strings.Join(paths, ", ")))
	for _, path := range fileset.Uncovered(before.LeftOut, now.LeftOut) {
		if count, _ := amountWithin(before.Files, path); count == 0 && before.Unreplicated == "" {
			a.Warnf("%s is left out, but had no file; `botnode files add` takes a mistyped path back\n",
				terminal.Visible(path))
		}
	}
	backup.WarnOfNewer(a.Caller, now)
	for _, node := range slices.Sorted(maps.Keys(before.Flags)) {
		for _, path := range before.Flags[node] {
			if fileset.Covers(paths, path) && !fileset.Covers(now.Paths, path) {
				a.Warnf("take --files %s out of the flags of node %s, or its next start adds the path again\n",
					terminal.Visible(path), terminal.Visible(node))
			}
		}
	}
	return nil
}

// changePaths makes c a command that changes the list of replicated paths, and waits for the worker's restart.
func (a fileCommands) changePaths(c *cobra.Command, change pathChange) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, "print the outcome as JSON, and the progress on standard error")
	timeout := c.Flags().Duration("timeout", 5*time.Minute, "how long to wait in all")
	c.Args = cobra.ArbitraryArgs
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		paths, err := cleanPaths(args, change.takesOutside)
		if err != nil {
			return err
		}
		if *timeout <= 0 {
			return terminal.Usagef("--timeout must be positive")
		}
		ctx, cancel := context.WithTimeout(ctx, *timeout)
		defer cancel()
		progress := *a.Printer
		if *asJSON {
			progress.Out = a.ErrOut
		}
		n, stop := remote.NewAnyNode(ctx, &progress, client)
		defer stop()
		now, err := change.run(ctx, n, paths)
		if err != nil || !*asJSON {
			return err
		}
		return a.PrintJSON(map[string]any{
			"paths": now.Paths, "left_out": now.LeftOut, "new_paths": now.NewPaths, "worker": now.Worker,
		})
	})
}

func cleanPaths(args []string, takesOutside bool) (paths []string, err error) {
	if len(args) == 0 {
		return nil, terminal.Usagef("name at least one PATH, such as data or bot.db")
	}
	for _, arg := range args {
		path, err := pack.CleanPath(arg)
		if isOutside := takesOutside && strings.HasPrefix(path, "/"); err != nil && !isOutside {
			return nil, &terminal.UsageError{Err: err}
		}
		paths = append(paths, path)
	}
	return paths, nil
}

func (c pathChange) run(ctx context.Context, n *remote.AnyNode, paths []string) (now api.FileList, err error) {
	before, err := listFiles(ctx, n)
	if err == nil && c.confirm != nil {
		err = c.confirm(n, paths)
	}
	if err == nil {
		err = c.send(n.Client.Files(), ctx, paths...)
	}
	if err != nil {
		return now, err
	}
	if err = awaitPaths(ctx, n, &before); err == nil {
		now, err = listFiles(ctx, n)
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("stopped waiting (%w); the cluster goes on with the change", ctx.Err())
		return now, errs.WithHint(terminal.CodedError{Err: err, Code: errs.ExitUnknown},
			"`botnode worker status` shows the progress")
	}
	if err != nil {
		return now, err
	}
	return now, c.report(n, paths, &before, &now)
}

func listFiles(ctx context.Context, n *remote.AnyNode) (list api.FileList, err error) {
	err = n.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		list, err = c.Files().List(ctx)
		return err
	})
	return list, err
}

// awaitPaths waits until a worker that was running before a change of the paths runs with the new ones.
func awaitPaths(ctx context.Context, n *remote.AnyNode, before *api.FileList) error {
	if before.Worker.Where == "" && !before.Worker.Starting {
		return nil
	}
	slow := terminal.NewProgress(n.Out)
	now, err := awaitFiles(ctx, n, func(l *api.FileList) bool {
		slow.Printf("waiting for the worker to stop\n")
		return !l.PathsWait
	})
	hasChanged := !slices.Equal(now.Paths, before.Paths) || !slices.Equal(now.LeftOut, before.LeftOut)
	if err == nil && hasChanged {
		_, err = awaitWorker(ctx, n, now.Worker.Crashes)
	}
	return err
}
