package releases

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

var _ worker.Keeper = (*Installer)(nil)

// Open implements worker.Keeper: it points a copy at its release's folder.
func (in *Installer) Open(_ context.Context, at *worker.Place) (worker.Run, error) {
	if at.Release == 0 {
		return in.use(""), nil
	}
	var r fsm.Release
	in.withBot(func(b *fsm.Bot) { r, _ = b.Releases.Get(at.Release) })
	name := folderOf(&r)
	rec, ok := in.store.installed(name)
	if !ok {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.lost[r.ID] = true
		wake(in.woken)
		return nil, fmt.Errorf("the folder of release %d is gone; the node installs it again", at.Release)
	}
	enter(at, rec.Dir)
	at.Env = append(at.Env, "UV_NO_SYNC=1") // or `uv run` would install at a start

	hider := sync.OnceValue(func() func(string) string { return in.hider(r.Set) }) // a start shouldn't wait for it
	at.Hide = func(text string) string { return hider()(text) }
	return in.use(name), nil
}

// Served returns the folders of the current release, and of those that have served since the last one with
// --leave-files. Some may not exist.
func (in *Installer) Served() (dirs []string) {
	in.withBot(func(b *fsm.Bot) {
		left := false
		for _, r := range slices.Backward(b.Releases.List()) {
			served := r.State >= fsm.ReleaseTrial && r.State <= fsm.ReleaseReplaced
			if r.Number == b.Releases.Current || !left && (served || r.State == fsm.ReleaseCrashed) {
				dirs = append(dirs, in.store.files(folderOf(&r)))
			}
			left = left || served && r.LeavesFiles
		}
	})
	return dirs
}

// enter moves a place to a release's files.
func enter(at *worker.Place, dir string) {
	at.Dir = dir
	at.Bin = []string{filepath.Join(dir, venv, "bin"), filepath.Join(dir, "node_modules", ".bin")}
	at.Env = append(at.Env, "UV_PROJECT_ENVIRONMENT="+venv)
	if exists(filepath.Join(dir, venv)) {
		at.Env = append(at.Env, "VIRTUAL_ENV="+filepath.Join(dir, venv))
	}
}

// use keeps a folder until the copy has ended, which may be after the state has forgotten it.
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

func (in *Installer) takeLost(id uint64) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	defer delete(in.lost, id)
	return in.lost[id]
}

func (in *Installer) askForTidy() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.untidy = true
	wake(in.woken)
}

// tidy discards the folders that neither the state nor a copy needs. No install is under way.
func (in *Installer) tidy(rev uint64) {
	in.mu.Lock()
	if !in.untidy && rev == in.tidyRev {
		in.mu.Unlock()
		return
	}
	in.untidy = false
	in.tidyRev = rev
	var keep []string
	for folder := range in.used {
		keep = append(keep, folder)
	}
	in.mu.Unlock()
	in.withBot(func(b *fsm.Bot) {
		for _, r := range b.Releases.List() {
			keep = append(keep, folderOf(&r))
		}
	})
	in.store.keepOnly(keep)
}
