package worker

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// addonFiles are the add-ons' sources. The patterns name files, since a folder would leave out __init__.py, and with
// all: would bring tests and __pycache__ along.
//
//go:embed addon/discordjs/*.cjs addon/discordpy/sitecustomize.py addon/discordpy/botnode_addon/*.py
var addonFiles embed.FS

// What the runtimes are pointed at, in the add-ons' folder.
const (
	nodeEntry  = "addon/discordjs/addon.cjs"
	pythonPath = "addon/discordpy"
)

// addons is the folder from which copies load their add-on. Only the supervisor's user has access.
type addons struct {
	dir string
	mu  sync.Mutex // held while files are written
}

// newAddons writes the add-ons to dir, in place of what it has, or to a temporary folder if dir is "".
func newAddons(dir string) (_ *addons, err error) {
	if dir == "" || strings.ContainsRune(dir, filepath.ListSeparator) { // which PYTHONPATH can't quote
		dir, err = os.MkdirTemp("", "botnode-worker-")
	} else {
		err = os.RemoveAll(dir) // another version's, after a crash
	}
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("can't create the directory for botnode's discord.js and discord.py add-ons "+
			"(TMPDIR sets the location of temporary directories): %w", err)
	}
	a := &addons{dir: dir}
	if err := a.write(); err != nil {
		_ = a.remove()
		return nil, err
	}
	return a, nil
}

// write writes the files that are missing. It is called before each start: systems delete old temporary files, and
// a Python without its add-on would go to Discord directly.
func (a *addons) write() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := fs.WalkDir(addonFiles, ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(a.dir, name)
		switch {
		case err != nil:
			return err
		case name == ".":
			return makePrivate(path)
		case entry.IsDir():
			return os.MkdirAll(path, 0o700)
		}
		text, err := addonFiles.ReadFile(name)
		if have, missing := os.Stat(path); err != nil || missing == nil && have.Size() == int64(len(text)) {
			return err
		}
		return os.WriteFile(path, text, 0o600)
	})
	if err != nil {
		return fmt.Errorf("can't write botnode's discord.js and discord.py add-ons: %w", err)
	}
	return nil
}

// makePrivate makes a folder, unless it is there and no other user can write to it. If a temporary folder was
// deleted, another user may have taken its name.
func makePrivate(dir string) error {
	info, err := os.Lstat(dir)
	switch {
	case err != nil:
		return os.Mkdir(dir, 0o700)
	case !info.IsDir() || !owned(info):
		return fmt.Errorf("%s is not a directory owned by the current user: remove it", dir)
	}
	return nil
}

func (a *addons) remove() error { return os.RemoveAll(a.dir) }
