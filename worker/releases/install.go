package releases

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// install is one attempt to make a release's folder. It works in the folder's final place, since installers write
// that path into their files.
type install struct {
	release  *fsm.Release
	plan     plan
	store    *store
	dir      string         // of the release's files
	worker   worker.Options // Hide knows the release's secrets
	progress *progress
}

// install makes a release's folder, unless it is there. Its error has no secrets.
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
	x := install{
		release: &j.release, plan: planFor(&j.release, in.o.Worker.Command),
		store: in.store, dir: in.store.files(folder), worker: in.o.Worker, progress: &j.progress,
	}
	x.worker.Hide = in.hider(j.release.Set)
	if err := x.fill(ctx, folder); err != nil {
		in.store.warnIfKept(in.store.discard(folder))
		return errors.New(x.worker.Hide(err.Error()))
	}
	in.log.Info("release installed", zap.Uint64("release", j.release.Number), zap.String("dir", x.dir),
		zap.Duration("took", time.Since(began)))
	return nil
}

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

// unpack begins the folder anew.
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

// run runs shell commands in the release, and shows them with their output.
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

// cureOf explains the status with which a shell reports an unknown program.
func cureOf(err error) string {
	if strings.HasPrefix(err.Error(), "exit status 127") {
		return "; put that program in the node's PATH, or deploy with another --install or --build"
	}
	return ""
}

func (x *install) shell(ctx context.Context, script string, out *progress) error {
	var at worker.Place
	enter(&at, x.dir)
	o := x.worker
	o.Output = func(l worker.Line) { out.print(l.Text) }
	return worker.RunScript(ctx, o, &at, script)
}
