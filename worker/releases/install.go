package releases

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// install is one attempt to make a release's folder: it unpacks the release's files, installs the dependencies, and
// runs the build. It works in the folder's final location, since package managers write that path into their files.
type install struct {
	release  *fsm.Release
	plan     plan
	store    *store
	dir      string         // the folder that gets the release's files
	worker   worker.Options // its Hide also removes the release's own secrets
	progress *progress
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
	x := install{
		release: &j.release, plan: planFor(&j.release, in.o.Worker.Command),
		store: in.store, dir: in.store.files(folder), worker: in.o.Worker, progress: &j.progress,
	}
	x.worker.Hide = in.hider(j.release.Set)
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

// fill takes all steps of the install, and then marks the folder as complete.
func (x *install) fill(ctx context.Context, folder string) error {
	if err := x.unpack(ctx); err != nil {
		return err
	}
	if x.plan.note != "" {
		x.progress.print(x.plan.note)
	}
	deps, err := x.dependencies(ctx)
	if err != nil {
		return err
	}
	if x.release.Build != "" {
		if err := x.run(ctx, x.release.Build); err != nil {
			return err
		}
	}
	if err := clearPaths(x.dir, x.worker.Settings.Files); err != nil {
		return err
	}
	return x.store.finish(folder, record{Dir: x.dir, Deps: deps})
}

// unpack discards what the release's folder has, and writes the release's files into a new one.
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
	return errors.Join(unpack(ctx, root, x.release.Set, x.worker.Settings.Files), root.Close())
}

// run runs shell commands in the release's folder, and adds each command and its output to the progress.
func (x *install) run(ctx context.Context, scripts ...string) error {
	for _, script := range scripts {
		shown := fmt.Sprintf("%.100s", x.worker.Hide(script))
		x.progress.set(fsm.InstallRunning, shown)
		x.progress.print("$ " + shown)
		if err := x.shell(ctx, script, x.progress); err != nil {
			return fmt.Errorf("`%s`: %w%s", shown, err, cureOf(err))
		}
	}
	return nil
}

// commandNotFound is the exit code with which a shell reports an unknown program.
const commandNotFound = 127

// cureOf returns advice to append to the error of a script, or "" if there is none.
func cureOf(err error) string {
	if failure, ok := errors.AsType[*worker.ScriptError](err); ok && failure.Code == commandNotFound {
		return "; put that program in the node's PATH, or deploy with another --install or --build"
	}
	return ""
}

// shell runs one script in the release's folder, and prints the script's output to out.
func (x *install) shell(ctx context.Context, script string, out *progress) error {
	var at worker.Place
	enter(&at, x.dir)
	o := x.worker
	o.Output = func(l worker.Line) { out.print(l.Text) }
	return worker.RunScript(ctx, o, &at, script)
}
