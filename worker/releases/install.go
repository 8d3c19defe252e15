package releases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/botfiles"
)

// install is one attempt to make a release's folder: it unpacks the release's files, installs the dependencies, and
// runs the build. It works in the folder's final location, since package managers write that path into their files.
type install struct {
	release  *fsm.Release
	project  project
	plan     plan
	bot      botFiles
	loan     loan
	store    *store
	dir      string         // the folder that gets the release's files
	worker   worker.Options // its Hide also removes the secrets of the release and of the bot's files
	progress *progress
	reused   time.Time // when the dependencies that the release has reused were installed; zero if it has reused none
}

// install makes a release's folder, unless a complete one is there. The error's text has no secrets.
func (in *Installer) install(j *job) error {
	folder := folderOf(&j.release)
	began := time.Now()
	if _, ok := in.store.installed(folder); ok {
		return nil
	}
	if err := in.store.open(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(j.ctx, in.o.times.install,
		fmt.Errorf("the install has taken over %v; does a command wait, or start the bot?", in.o.times.install))
	defer cancel()
	if err := in.store.makeRoom(ctx, roomFor(j.release.Set.Len(), j.release.Set.Size())); err != nil {
		return err
	}
	ctx, stopGuard := in.store.guardReserve(ctx)
	defer stopGuard()
	x := in.newInstall(j)
	if err := x.fill(ctx, folder); err != nil {
		in.store.warnIfKept(in.store.discard(folder))
		if errors.Is(err, errNoRoom) {
			in.store.emptyTrash(j.ctx)
		}
		return errors.New(x.worker.Hide(err.Error()))
	}
	in.log.Info("release installed", zap.Uint64("release", j.release.Number), zap.String("dir", x.dir),
		zap.Duration("took", time.Since(began)))
	return nil
}

func (in *Installer) newInstall(j *job) *install {
	r := &j.release
	x := &install{
		release: r, bot: in.botFiles(), store: in.store, dir: in.store.files(folderOf(r)),
		worker: in.o.Worker, progress: &j.progress,
	}
	x.worker.Environment = in.o.Worker.Environment.With(in.variables())
	x.worker.Environment = x.worker.Environment.With(showingSkips)
	if len(r.Command) > 0 {
		x.worker.Command = r.Command
	}
	x.worker.Hide = in.hider(r.Set, x.bot.small)
	x.loan = loanFor(r.Set, x.bot)
	x.project = project{
		files: x.loan.beside(r.Set, r.Install), install: withoutCR(r.Install), build: withoutCR(r.Build),
		command: x.worker.Command, home: in.store.home,
		production: x.worker.Environment.Lookup("NODE_ENV") == "production",
	}
	return x
}

// withoutCR removes the carriage returns that a command gets if the script which deploys it was saved on Windows.
func withoutCR(command string) string { return strings.ReplaceAll(command, "\r", "") }

// fill takes all steps of the install, and then marks the folder as complete.
func (x *install) fill(ctx context.Context, folder string) (err error) {
	if x.plan, err = planFor(&x.project); err != nil {
		return err
	}
	if err := x.unpack(ctx); err != nil {
		return err
	}
	deps, err := x.installAndBuild(ctx)
	if err := cmp.Or(err, x.takeBack()); err != nil {
		return err
	}
	if err := cmp.Or(x.checkProgram(), x.checkCommand()); err != nil {
		return err
	}
	if err := botfiles.RecordContents(x.dir, x.release.Set); err != nil {
		return err
	}
	return x.store.finish(folder, record{Dir: x.dir, Deps: deps, Reused: x.reused})
}

// installAndBuild runs the release's commands. It returns the same folder as dependencies.
func (x *install) installAndBuild(ctx context.Context) (deps string, err error) {
	for _, note := range x.plan.notes {
		x.progress.print(note)
	}
	if err := x.checkYarn(ctx); err != nil {
		return "", err
	}
	if deps, err = x.dependencies(ctx); err != nil {
		return "", err
	}
	if err := x.linkVenvs(); err != nil || x.project.build == "" {
		return deps, err
	}
	return deps, x.run(ctx, x.project.build)
}

// checkYarn fails if the node would run Yarn 1 for a project of a later Yarn. Yarn 1 would install other versions.
func (x *install) checkYarn(ctx context.Context) error {
	if !x.plan.needsYarn2 {
		return nil
	}
	var version progress
	_ = x.shell(ctx, "yarn --version", version.print) // if Yarn doesn't run, the install says why
	if strings.HasPrefix(version.get().Output, "1.") {
		return errors.New("the project needs Yarn 2 or later, but the node has Yarn 1, which would ignore yarn.lock; " +
			"run `corepack enable` on the node, and name the version as packageManager in package.json")
	}
	return nil
}

// takeBack removes the copies of the bot's files, and tells the operator what the commands may have missed.
func (x *install) takeBack() error {
	written, err := x.loan.takeBack(x.dir)
	if len(written) > 0 {
		x.progress.print("writing " + someNames(written) + " has had no effect: an install or a build gets only " +
			"copies of the bot's files. Give a migration to `botnode deploy --migrate`, " +
			"or run it with `botnode exec`")
	}
	return err
}

// someNames returns the first of several names, and the number of the others.
func someNames(names []string) string {
	if len(names) == 1 {
		return strconv.Quote(names[0])
	}
	return fmt.Sprintf("%q and %s", names[0], plural.Of(len(names)-1, "other file"))
}

// unpack discards what the release's folder has, and writes the release's files and the copies of the bot's files into
// a new one.
func (x *install) unpack(ctx context.Context) error {
	x.progress.set(fsm.InstallRunning, "unpacking")
	if err := x.store.discard(folderOf(x.release)); err != nil {
		return err
	}
	if err := os.MkdirAll(x.dir, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(x.dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	if err := unpack(ctx, root, x.release.Set, x.bot.replicated); err != nil {
		return err
	}
	return x.loan.lend(root)
}

// run runs shell commands in the release's folder, and adds each command and its output to the progress.
func (x *install) run(ctx context.Context, scripts ...string) error {
	for _, script := range scripts {
		shown := fmt.Sprintf("%.100s", x.worker.Hide(script))
		x.progress.set(fsm.InstallRunning, shown)
		x.progress.print("$ " + shown)
		var skipped atomic.Pointer[skipNotice] // both streams are read at once
		err := x.shell(ctx, script, func(line string) {
			x.progress.print(line)
			skipped.CompareAndSwap(nil, x.project.skipNoticeIn(line))
		})
		if notice := skipped.Load(); notice != nil && ctx.Err() == nil {
			return fmt.Errorf("`%s` has skipped the install scripts of dependencies, so the bot may lack their "+
				"native modules; %s, and deploy again", shown, notice.cure)
		}
		if err != nil {
			if len(x.bot.left) > 0 {
				x.progress.print("the command couldn't read " + someNames(x.bot.left) + ": it gets copies only of " +
					"the bot's small files")
			}
			return fmt.Errorf("`%s`: %w%s", shown, err, x.adviceFor(err))
		}
	}
	return nil
}

// shell runs one script in the release's folder, and passes each line of its output to show.
func (x *install) shell(ctx context.Context, script string, show func(line string)) error {
	var at worker.Place
	enter(&at, x.dir)
	o := x.worker
	o.Output = func(l worker.Line) { show(l.Text) }
	return worker.RunScript(ctx, o, &at, script)
}
