package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/deployphase"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/access"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// CodeCommands manage the code of a bot's worker.
type CodeCommands struct{ *remote.Caller }

// deployFunc is the body of a command that changes the worker. With --json, a result that isn't nil is printed, even
// after an error.
type deployFunc func(ctx context.Context, n *remote.AnyNode, args []string) (result any, err error)

// deploying is following for a command that needs an admin token with the deploy right.
func deploying(a *remote.Caller, c *cobra.Command, run deployFunc) *cobra.Command {
	return following(a, c, func(ctx context.Context, n *remote.AnyNode, args []string) (any, error) {
		result, err := run(ctx, n, args)
		if errors.Is(err, errs.ErrUnauthorized) {
			err = errs.WithHint(fmt.Errorf("%w; this command needs one with the deploy right", errs.ErrUnauthorized),
				access.HintDeploy)
		}
		return result, err
	})
}

// following makes run the body of c, which follows a change through any node. It gives c --json and --timeout.
func following(a *remote.Caller, c *cobra.Command, run deployFunc) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, "print the outcome as JSON, and the progress on standard error")
	timeout := c.Flags().Duration("timeout", 30*time.Minute, "how long to wait in all")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		if *timeout <= 0 {
			return terminal.Usagef("--timeout must be positive")
		}
		ctx, cancel := context.WithTimeout(ctx, inspect.TimeoutAfterWait(c.Flags()))
		defer cancel()
		progress := *a.Printer
		if *asJSON {
			progress.Out = a.ErrOut
		}
		n, stop := remote.NewAnyNode(ctx, &progress, client)
		defer stop()
		result, err := run(ctx, n, args)
		if err != nil && ctx.Err() != nil && n.Reached {
			err = fmt.Errorf("stopped waiting (%w); the cluster goes on with what it has received", ctx.Err())
			err = errs.WithHint(terminal.CodedError{Err: err, Code: errs.ExitUnknown},
				"`botnode releases` and `botnode worker status` show the progress")
		}
		if *asJSON && result != nil {
			err = errors.Join(err, a.PrintJSON(result))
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
		return terminal.Exactly(name)(cmd, args)
	}
}

func (a CodeCommands) deploy() *cobra.Command {
	c := &cobra.Command{
		Use: "deploy [DIR]", Short: "Send the bot's code to the nodes, and switch to it", Args: optionally("DIR"),
		Long: "Make a release of DIR, or of the working directory. Each node that has --accept-deploys installs it, " +
			"and then the worker restarts, at a moment when no menu, form or question is in use. " +
			"A release that fails is rolled back. " +
			"The release runs the command that DIR's botnode-project.yaml has. " +
			"Needs a token with the deploy right.\n\n" +
			"Left out are what git ignores, installed dependencies, .env, .env.* and the replicated files. " +
			"A first deploy offers to send files such as .env and config.json as secrets, " +
			"and to run the build script of package.json.\n\n" +
			"Returns when the release serves. Exits with 4 if it fails to install, with 5 if it doesn't get ready, " +
			"with 6 if it keeps crashing or fails for its users during --watch, and with 7 if its migration fails. " +
			"The deploy continues if the command is interrupted.\n\n" +
			"A bot of the Go framework is built on this computer, and replaces one node after the other, over ssh. " +
			"If that is interrupted, run it again.",
		Example:     "  BOTNODE_ADMIN_TOKEN_FILE=deploy-token botnode deploy --build 'npm run build' --watch 1m",
		Annotations: map[string]string{remote.TakesBotFolder: ""},
	}
	var o api.DeployOptions
	from := pack.Options{MaxBytes: fsm.MaxReleaseBytes}
	fs := c.Flags()
	fs.String("install", "",
		"shell `COMMAND` that installs the dependencies; '' goes by the lock file (default: as in the last release)")
	fs.String("build", "",
		"shell `COMMAND` to run after the install; '' for none (default: as in the last release)")
	fs.BoolVar(&o.Reinstall, "reinstall", false,
		"install the dependencies anew, even if no file has changed, to get the newest versions that the files allow")
	fs.StringVar(&o.Migrate, "migrate", "",
		"shell `COMMAND` to run once between the old process and the new one; if it fails, the old release and "+
			"the replicated files come back. Only for this deploy; '' for none, although the last one hasn't succeeded")
	fs.StringArrayVar(&from.Include, "include", nil, "`PATH` in DIR to send although it is ignored; may be repeated")
	secrets := fs.Bool("secrets", false,
		"send ignored files such as .env and config.json as replicated files, unless the cluster has them; "+
			"=false says no (default: a first deploy asks)")
	fs.BoolVar(&o.LeaveFiles, "leave-files", false,
		"replace files that the bot has changed with the release's, and move the bot's to botnode-aside; "+
			"also allows the release to move or remove such files")
	yes := fs.Bool("yes", false,
		"deploy although the folder has the Discord token of another bot, as of one for tests, or another project's id")
	watch := fs.Duration("watch", 0, "how long to watch the release, at most until its trial ends; "+
		"it is rolled back if a command that has worked before fails for three users")
	inspect.AddWaitFlags(fs)
	return deploying(a.Caller, c, func(ctx context.Context, n *remote.AnyNode, args []string) (any, error) {
		var err error
		if o.Wait, err = inspect.WaitFlags(fs); err != nil {
			return nil, err
		}
		from.Dir = cmp.Or(a.Target.BotFolder, ".") // in a subfolder of a project, the whole project is meant
		if len(args) > 0 {
			from.Dir = args[0]
		}
		from.TokenFile, _ = a.Env("BOTNODE_ADMIN_TOKEN_FILE")
		file, err := a.projectFile(from.Dir)
		if err != nil {
			return nil, err
		}
		if file != nil {
			o.Command = &file.Command
			from.Folders = file.Folders
		}
		r, err := newRollout(ctx, n)
		if err != nil {
			return nil, err
		}
		o.SkipMigration = fs.Changed("migrate") && o.Migrate == ""
		// The node checks that too, but only after the secrets are sent.
		if err := deployphase.CheckWithoutMigration(newestRelease(&r.list)); err != nil && !fs.Changed("migrate") {
			return nil, err
		}
		inspect.WarnOfOverlap(r.Printer, r.before.Worker.OverlapUnsafe)
		o.Install, o.Build = r.shellCommands(fs)
		plan := Plan{Printer: n.Printer, Answers: Answers(a.Caller), List: &r.list, Options: &o,
			allowsOtherBot: *yes}
		plan.isProjectsCluster = a.IsForSetup || a.Target.BotFolder != ""
		if fs.Changed("secrets") {
			plan.sendsSecrets = secrets
		}
		if err := a.ConfirmBot(ctx, &n.Client, &plan, *yes); err != nil {
			return nil, err
		}
		if err := r.deploy(ctx, from, &plan); err != nil {
			return nil, err
		}
		if o.Migrate != "" {
			r.migration = &migrationLog{Printer: n.Printer, absence: r.restart.Absence}
		}
		r.restart.Cure = "; `botnode rollback` goes back now"
		result, err := r.follow(ctx, *watch)
		if err == nil {
			a.BackUpProject(ctx, &n.Client, n.Printer, api.OccasionDeploy)
		}
		return result, err
	})
}

// deploy reads a bot's folder, completes the plan, and only then sends the secrets and the release.
func (r *rollout) deploy(ctx context.Context, from pack.Options, plan *Plan) error {
	base, err := r.pack(ctx, from)
	if err == nil {
		if err := plan.checkProject(from.Dir, &base); err != nil {
			return err // without the notes below, which would compare the folder with another bot's files
		}
		plan.fitTo(&base)
		err = r.checkMoves(ctx, &base, plan.Options)
	}
	if err == nil {
		plan.Packed = r.packed
		err = plan.Decide(ctx)
	}
	if r.packed != nil {
		r.showLeftOut(&base, slices.Concat(plan.Secrets, plan.offered, r.explainEnvFile(ctx, plan)))
		r.warnOfUnsentSettings(ctx, plan)
		r.warnOfEcosystemFile(&base)
	}
	if err != nil {
		return err
	}
	if plan.Options.Migrate != "" {
		r.warnOfUnsavedFiles(&base)
	}
	r.begun = time.Now() // the user may have taken long to answer
	if err := r.putSecrets(ctx, plan.Secrets); err != nil {
		return err
	}
	r.checkSentEnvFile(ctx, plan.Secrets)
	return r.send(ctx, &base, *plan.Options)
}

// shellCommands returns the values of --install and --build, or nil for a flag that wasn't given. The new release then
// inherits that command from the newest release, and shellCommands tells the user so.
func (r *rollout) shellCommands(fs *pflag.FlagSet) (install, build *string) {
	last := newestRelease(&r.list)
	given := func(flag string, remembered bool) *string {
		if fs.Changed(flag) {
			r.warnOfMigration(flag, input.Text(fs, flag))
			return new(input.Text(fs, flag))
		}
		if remembered {
			r.Printf("--%s is remembered from release %d; --%s '' drops it\n", flag, last.Number, flag)
		}
		return nil
	}
	return given("install", last.HasInstall), given("build", last.HasBuild)
}
