package cli

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/access"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/internal/filetar"
	"github.com/botnode/botnode/internal/pack"
	"github.com/botnode/botnode/internal/plural"
)

// deployCommands manage the code of a bot's worker.
type deployCommands struct{ *caller }

// deployFunc is the body of a command that needs an admin token with the deploy right. With --json, a result that isn't
// nil is printed, even after an error.
type deployFunc func(ctx context.Context, n *anyNode, args []string) (result any, err error)

// deploying makes run the body of c, and gives c the flags --json and --timeout.
func (a *caller) deploying(c *cobra.Command, run deployFunc) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, "print the outcome as JSON, and the progress on standard error")
	timeout := c.Flags().Duration("timeout", 30*time.Minute, "how long to wait in all")
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		if *timeout <= 0 {
			return usagef("--timeout must be positive")
		}
		ctx, cancel := context.WithTimeout(ctx, timeoutAfterWait(c.Flags()))
		defer cancel()
		progress := *a.printer
		if *asJSON {
			progress.out = a.errOut
		}
		n, stop := newAnyNode(ctx, &progress, client)
		defer stop()
		result, err := run(ctx, n, args)
		switch {
		case errors.Is(err, errs.ErrUnauthorized):
			err = errs.WithHint(fmt.Errorf("%w; this command needs one with the deploy right", errs.ErrUnauthorized),
				access.HintDeploy)
		case err != nil && ctx.Err() != nil && n.reached:
			err = fmt.Errorf("stopped waiting (%w); the cluster goes on with what it has received", ctx.Err())
			err = errs.WithHint(codedError{err, errs.ExitUnknown},
				"`botnode releases` and `botnode worker status` show the progress")
		}
		if *asJSON && result != nil {
			err = errors.Join(err, a.printJSON(result))
		}
		return err
	})
}

// optionally allows one argument, or none.
func optionally(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return exactly(name)(cmd, args)
	}
}

func (a deployCommands) deploy() *cobra.Command {
	c := &cobra.Command{
		Use: "deploy [DIR]", Short: "Send the bot's code to the nodes, and switch to it", Args: optionally("DIR"),
		Long: "Make a release of DIR, or of the working directory. Each node that has --accept-deploys installs it, " +
			"and then the worker restarts, at a moment when no menu, form or question is in use. " +
			"A release that fails is rolled back. " +
			"Needs a token with the deploy right.\n\n" +
			"Left out are what .gitignore names, installed dependencies, .env, .env.* and the paths of --files.\n\n" +
			"Returns when the release serves. Exits with 4 if it fails to install, with 5 if it doesn't get ready, " +
			"and with 6 if it keeps crashing during --watch. The deploy continues if the command is interrupted.",
		Example: "  BOTNODE_ADMIN_TOKEN_FILE=deploy-token botnode deploy --build 'npm run build' --watch 1m",
	}
	var o api.DeployOptions
	from := pack.Options{Dir: ".", MaxBytes: fsm.MaxReleaseBytes}
	fs := c.Flags()
	fs.String("install", "",
		"shell `COMMAND` that installs the dependencies; '' goes by the lock file (default: as in the last release)")
	fs.String("build", "",
		"shell `COMMAND` to run after the install; '' for none (default: as in the last release)")
	fs.StringArrayVar(&from.Include, "include", nil, "`PATH` in DIR to send although it is ignored; may be repeated")
	fs.BoolVar(&o.LeaveFiles, "leave-files", false, "deploy even if state files of the running bot stay behind")
	watch := fs.Duration("watch", 0, "how long to watch the release for crashes, at most until its trial ends")
	addWaitFlags(fs)
	return a.deploying(c, func(ctx context.Context, n *anyNode, args []string) (any, error) {
		var err error
		if o.Wait, err = waitFlags(fs); err != nil {
			return nil, err
		}
		if len(args) > 0 {
			from.Dir = args[0]
		}
		from.TokenFile, _ = a.env("BOTNODE_ADMIN_TOKEN_FILE")
		r, err := newRollout(ctx, n)
		if err != nil {
			return nil, err
		}
		r.warnOfOverlap(r.before.Worker.OverlapUnsafe)
		o.Install, o.Build = r.shellCommands(fs)
		if err := r.send(ctx, from, o); err != nil {
			return nil, err
		}
		r.restart.cure = "; `botnode rollback` goes back now"
		return r.follow(ctx, *watch)
	})
}

// shellCommands returns the values of --install and --build, or nil for a flag that wasn't given. The new release then
// inherits that command from the newest release, and shellCommands tells the user so.
func (r *rollout) shellCommands(fs *pflag.FlagSet) (install, build *string) {
	var last api.Release
	if all := r.list.Releases; len(all) > 0 {
		last = all[len(all)-1]
	}
	given := func(flag string, remembered bool) *string {
		if fs.Changed(flag) {
			return new(text(fs, flag))
		}
		if remembered {
			r.printf("--%s is remembered from release %d; --%s '' drops it\n", flag, last.Number, flag)
		}
		return nil
	}
	return given("install", last.HasInstall), given("build", last.HasBuild)
}

// send uploads a folder as a new release.
func (r *rollout) send(ctx context.Context, from pack.Options, o api.DeployOptions) error {
	var base api.ReleaseSums
	err := r.ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		base, err = c.Releases().Sums(ctx)
		return err
	})
	if err != nil {
		return err
	}
	from.Replicated = base.Replicated
	from.Absent = base.Absent
	set, omitted, err := pack.Release(from)
	for _, each := range omitted {
		r.warnf("left out %s: %s\n", visible(each.Path), visible(r.withProgramName(each.Why)))
	}
	if err != nil {
		return err
	}
	known := make(map[string]bool)
	for _, sum := range base.Sums {
		known[sum] = true
	}
	r.printf("sending %s\n", changesText(set, known))
	if added := newFiles(set, slices.Sorted(slices.Values(base.Paths))); len(base.Paths) > 0 && len(added) > 0 {
		r.printf("new in this release: %s\n", visible(fewPaths(added)))
	}
	r.id = rand.Uint64() | 1
	o.ID = r.id
	o.Commit = pack.Commit(ctx, from.Dir)
	return r.upload(ctx, func(ctx context.Context, c *api.Client) (err error) {
		archive := filetar.Stream(set, known)
		defer func() { _ = archive.Close() }()
		r.number, err = c.Releases().Deploy(ctx, archive, o)
		return err
	})
}

// changesText says how many files of set have to be uploaded, and their size. known holds the checksums of the files
// that the cluster already has.
func changesText(set fileset.Set, known map[string]bool) string {
	var count int
	var size int64
	for f := range set.All() {
		if f.Kind != fileset.Folder && !known[f.Sum().String()] {
			count++
			size += f.Size()
		}
	}
	return fmt.Sprintf("%d of %s (%s)", count, plural.Of(set.Files(), "file"), bytesText(uint64(size)))
}

// newFiles returns the paths of the files in set that aren't in before. before must be sorted.
func newFiles(set fileset.Set, before []string) (added []string) {
	for f := range set.All() {
		if _, had := slices.BinarySearch(before, f.Path); !had && f.Kind != fileset.Folder {
			added = append(added, f.Path)
		}
	}
	return added
}

func fewPaths(paths []string) string {
	const few = 5
	if len(paths) > few {
		return fmt.Sprintf("%s and %d more", strings.Join(paths[:few], ", "), len(paths)-few)
	}
	return strings.Join(paths, ", ")
}
