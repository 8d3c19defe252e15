package releases

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// Open is called before a copy (one run of the worker's program) starts, and points the copy at the folder in which its
// release is installed. It also gives the copy the variables of `botnode env`.
func (in *Installer) Open(_ context.Context, at *worker.Place) (worker.Run, error) {
	at.Variables = in.variables()
	if at.Release == 0 {
		return in.use(""), nil
	}
	var r fsm.Release
	in.withBot(func(b *fsm.Bot) { r, _ = b.Releases.Get(at.Release) })
	if !in.enterRelease(at, &r) {
		return nil, fmt.Errorf("the folder of release %d is gone; the node installs it again", at.Release)
	}
	at.Env = append(at.Env, "UV_NO_SYNC=1") // or `uv run` would install at a start

	// Collecting the secrets takes time, which a start shouldn't wait for. So it is put off until they are needed.
	hider := sync.OnceValue(func() func(string) string { return in.hider(r.Set, in.botFiles().small) })
	at.Hide = func(text string) string { return hider()(text) }
	return in.use(folderOf(&r)), nil
}

// Locate points a place at the folder of its release, without starting anything there. It returns false if the release
// isn't installed. So a folder that somebody has deleted is installed again now, and not during a take-over.
func (in *Installer) Locate(at *worker.Place) bool {
	v := in.view()
	isInstalled := v.current.Number == at.Release && v.installs[at.Release].State == fsm.InstallDone
	return isInstalled && in.enterRelease(at, &v.current)
}

// enterRelease points a place at the folder of a release that was installed. If the folder is gone, it has the release
// installed again, and returns false.
func (in *Installer) enterRelease(at *worker.Place, r *fsm.Release) bool {
	rec, ok := in.store.installed(folderOf(r))
	if ok {
		enter(at, rec.Dir)
		at.Command = r.Command
		return true
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.lost[r.ID] = true
	wake(in.woken)
	return false
}

// variables returns those of `botnode env`, as NAME=value.
func (in *Installer) variables() (pairs []string) {
	in.withBot(func(b *fsm.Bot) { pairs = b.Env.Pairs() })
	return pairs
}

// Served returns the folders in which the bot may have written files that still matter: that of the current release,
// and those of all releases that have run since the last deploy with --leave-files. Some of the folders may not exist.
func (in *Installer) Served() (dirs []string) {
	in.withBot(func(b *fsm.Bot) {
		givenUp := false // a newer release has run with --leave-files, which gives up the files of all before it
		for _, r := range slices.Backward(b.Releases.List()) {
			served := r.State >= fsm.ReleaseTrial && r.State <= fsm.ReleaseReplaced
			hasRun := served || r.State == fsm.ReleaseCrashed
			mayHaveFiles := hasRun && !givenUp
			if r.Number == b.Releases.Current || mayHaveFiles {
				dirs = append(dirs, in.store.files(folderOf(&r)))
			}
			if served && r.LeavesFiles {
				givenUp = true
			}
		}
	})
	return dirs
}

// Dir returns the directory that has the folders of this node's releases.
func (in *Installer) Dir() string { return in.store.dir }

// enter makes a release's folder the working directory of a place, and puts the release's own programs first in PATH.
func enter(at *worker.Place, dir string) {
	at.Dir = dir
	at.Bin = []string{filepath.Join(dir, venv, "bin"), filepath.Join(dir, "node_modules", ".bin")}
	at.Env = append(at.Env, "UV_PROJECT_ENVIRONMENT="+venv)
	if exists(filepath.Join(dir, venv)) {
		at.Env = append(at.Env, "VIRTUAL_ENV="+filepath.Join(dir, venv))
	}
}

// use keeps a release's folder from being deleted until a copy that runs there has ended. That may be after the
// replicated state has dropped the release.
type use struct {
	in     *Installer
	folder string
}

func (in *Installer) use(folder string) use {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.used[folder]++
	return use{in, folder}
}

// Started implements worker.Run.
func (use) Started(worker.Processes) {}

// Close implements worker.Run.
func (u use) Close(context.Context, bool) {
	defer u.in.askForTidy()
	u.in.mu.Lock()
	defer u.in.mu.Unlock()
	u.in.used[u.folder]--
	if u.in.used[u.folder] == 0 {
		delete(u.in.used, u.folder)
	}
}

// takeLost reports whether enterRelease has found a release's folder gone since the last call.
func (in *Installer) takeLost(id uint64) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	defer delete(in.lost, id)
	return in.lost[id]
}

// askForTidy has Run look for folders that have become unused.
func (in *Installer) askForTidy() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.untidy = true
	wake(in.woken)
}

// tidy discards the folders of the releases that neither run nor may run soon. It must not be called while an install
// is under way.
func (in *Installer) tidy(v *view) {
	wanted := v.folders()
	in.mu.Lock()
	if !in.untidy && slices.Equal(wanted, in.tidiedFor) {
		in.mu.Unlock()
		return
	}
	in.untidy = false
	used := slices.Collect(maps.Keys(in.used))
	in.mu.Unlock()
	in.tidiedFor = wanted
	now := in.view() // the state may have changed while the jobs were reporting
	in.store.keepOnly(slices.Concat(wanted, now.folders(), used))
}
