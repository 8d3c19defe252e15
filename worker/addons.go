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

// addonFiles are the sources of the add-ons: the code that botnode has Node.js, Bun or Python load into a worker, to
// connect its Discord library to the node. The patterns name files and not folders, since embedding a folder would
// leave out __init__.py, and the prefix all: would bring tests and __pycache__ along.
//
//go:embed addon/notstate.txt addon/discordjs/*.cjs addon/discordpy/sitecustomize.py addon/discordpy/botnode_addon/*.py
var addonFiles embed.FS

// The paths, within the add-ons' folder, that go into the environment of Node.js or Bun, and of Python.
const (
	nodeEntry  = "addon/discordjs/addon.cjs"
	pythonPath = "addon/discordpy"
)

// addons is the folder on disk from which each copy (one run of the worker's program) loads its add-on. Only the
// supervisor's user has access.
type addons struct {
	dir string
	mu  sync.Mutex // held while files are written
}

// newAddons empties dir, and writes the add-ons into it. If dir is "", it uses a temporary folder.
func newAddons(dir string) (_ *addons, err error) {
	if dir == "" || strings.ContainsRune(dir, filepath.ListSeparator) { // PYTHONPATH can't quote the separator
		dir, err = os.MkdirTemp("", "botnode-worker-")
	} else {
		err = os.RemoveAll(dir) // a crash may have left the add-ons of another version there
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

// write writes the add-ons' files that are missing or incomplete. It is called before each start of a copy, because
// systems delete old temporary files, and a Python program without its add-on would connect to Discord directly.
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
		if err != nil {
			return err
		}
		if onDisk, err := os.Stat(path); err == nil && onDisk.Size() == int64(len(text)) {
			return nil
		}
		return os.WriteFile(path, text, 0o600)
	})
	if err != nil {
		return fmt.Errorf("can't write botnode's discord.js and discord.py add-ons: %w", err)
	}
	return nil
}

// makePrivate creates a folder to which only this user has access. If the folder exists, it has to belong to this user:
// after a temporary folder was deleted, another user may have taken its name.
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
