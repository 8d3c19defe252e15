package releases

import (
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var (
	// dependency matches the folders and files into which package managers install.
	dependency = regexp.MustCompile(`(^|/)(node_modules|\.?venv|[^/]+\.egg-info|\.yarn|\.pnp\.[\w.]+)$`)
	// byproduct matches the files that an install may write outside those folders, and that no program needs.
	byproduct = regexp.MustCompile(`(\.(lock|log|pyc|pdm-python)|-lock\.(json|yaml))$`)
)

// dependencies gives a release its dependencies. If an earlier install had the same inputs, its result is reused.
// Otherwise the install's commands run, and their result is kept for later releases. dependencies returns the store's
// folder with that result, or "" if the result can't be reused.
func (x *install) dependencies(ctx context.Context) (folder string, err error) {
	if len(x.plan.commands) == 0 || x.plan.always {
		return "", x.run(ctx, x.plan.commands...)
	}
	if folder, err = x.depsFolder(ctx); err != nil {
		return "", err
	}
	if rec, ok := x.store.complete(folder); ok && x.hasInterpreter(folder) {
		if err := x.reuse(ctx, folder, rec); err != nil || x.hasAll(rec.Wrote) {
			x.reused = rec.At
			return folder, err
		}
		x.progress.print("installing after all: the last install has made files that the project's scripts haven't")
		if err := x.unpack(ctx); err != nil {
			return "", err
		}
	}
	if err := x.store.discard(folder); err != nil {
		return "", err
	}
	if err := x.run(ctx, x.plan.commands...); err != nil {
		return "", err
	}
	if err := x.keep(ctx, folder); err != nil {
		x.progress.print(x.worker.Hide("the next deploy will install again: " + err.Error()))
	}
	return folder, nil
}

// hasAll reports whether all these files exist in the release's folder.
func (x *install) hasAll(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !exists(filepath.Join(x.dir, name)) })
}

// hasInterpreter is false for a virtual environment whose Python has been removed from the machine.
func (x *install) hasInterpreter(folder string) bool {
	python := filepath.Join(x.store.files(folder), venv, "bin", "python")
	_, err := os.Stat(python)
	return err == nil || !exists(python)
}

// reuse clones the kept dependencies into the release, and runs the project's own install scripts.
func (x *install) reuse(ctx context.Context, folder string, rec record) error {
	x.progress.set(fsm.InstallRunning, "reusing dependencies")
	c := cloner{
		from: x.store.files(folder), to: x.dir, oldDir: rec.Dir, newDir: x.dir,
		share: len(x.plan.hooks) == 0 && x.release.Build == "",
	}
	if err := x.store.makeRoom(ctx, c.room()); err != nil {
		return err
	}
	if err := c.clone(ctx, "."); err != nil {
		return err
	}
	return x.run(ctx, x.plan.hooks...)
}

// keep stores the freshly installed dependencies in folder, for later releases. It has to come before a build or the
// program can change them, as `npm prune` does.
func (x *install) keep(ctx context.Context, folder string) error {
	rec, err := x.describe()
	if err != nil || len(rec.Paths) == 0 {
		return err
	}
	x.progress.set(fsm.InstallRunning, "keeping the dependencies for the next deploy")
	draft := fmt.Sprintf("%s%016x", depsPrefix, rand.Uint64()) // if the draft is left over, tidy discards it
	c := cloner{from: x.dir, to: x.store.files(draft), oldDir: x.dir, newDir: x.dir, share: x.release.Build == ""}
	if err := x.store.makeRoom(ctx, c.room()); err != nil {
		return err
	}
	for _, name := range rec.Paths {
		if err := c.clone(ctx, name); err != nil {
			return err
		}
	}
	if err := x.store.finish(draft, rec); err != nil || exists(x.store.path(folder)) {
		return err
	}
	return os.Rename(x.store.path(draft), x.store.path(folder))
}

// describe lists what the install has made. It fails if the result can't be reused, because cloning the dependencies
// and running the project's own install scripts wouldn't give the same files.
func (x *install) describe() (record, error) {
	rec := record{Dir: x.dir}
	err := walk(x.dir, func(name string, d fs.DirEntry) error {
		if dependency.MatchString(name) {
			rec.Paths = append(rec.Paths, name)
			if hasOwnPackage(filepath.Join(x.dir, name)) {
				return fmt.Errorf("%q has a copy of local code; install that with -e", name)
			}
			return skip(d)
		}
		if fileset.Covers(x.loan.paths, name) {
			return skip(d)
		}
		if d.IsDir() || byproduct.MatchString(name) || x.unchanged(name, d) {
			return nil
		}
		if len(x.plan.hooks) == 0 {
			return fmt.Errorf("the install has written %q, which is no dependency; use --build for that", name)
		}
		rec.Wrote = append(rec.Wrote, name)
		return nil
	})
	return rec, err
}

// unchanged reports whether a file on the disk is still as it was deployed.
func (x *install) unchanged(name string, d fs.DirEntry) bool {
	sent := x.release.Set.Get(name)
	if sent == nil || !d.Type().IsRegular() {
		return sent != nil && sent.Kind == fileset.Link
	}
	return hasContents(x.dir, sent)
}

// hasContents reports whether a folder has a regular file with the path and the contents of want.
func hasContents(dir string, want *fileset.File) bool {
	name := filepath.Join(dir, want.Path)
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() || info.Size() != want.Size() {
		return false
	}
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	now, err := fileset.Read(f, want.Contents)
	return err == nil && now.Sum() == want.Sum()
}

// hasOwnPackage reports whether a virtual environment has a package that was copied from a local folder, as `pip
// install .` does (PEP 610). That copy would be out of date in the next release.
func hasOwnPackage(dir string) bool {
	origins, _ := fs.Glob(os.DirFS(dir), "lib/*/site-packages/*.dist-info/direct_url.json")
	for _, name := range origins {
		raw, _ := os.ReadFile(filepath.Join(dir, name))
		if info := gjson.GetBytes(raw, "dir_info"); info.Exists() && !info.Get("editable").Bool() {
			return true
		}
	}
	return false
}
