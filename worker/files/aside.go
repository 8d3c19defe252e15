package files

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker"
)

// aside is a folder for files that are in the way. It is made for the first of them.
type aside struct {
	log      *zap.Logger
	dir, why string
	discard  bool // the files aren't worth keeping
	paths    []string
}

func (f *folder) newAside(why string) *aside {
	return &aside{log: f.o.Logger, dir: worker.AsideFolder(f.home), why: why}
}

// take frees a location.
func (a *aside) take(at, path string) error {
	if a.discard {
		return remove(at)
	}
	if !hasType(at, fs.ModeDir) {
		return a.put(at, path, move)
	}
	err := walk(at, "", func(below string, info fs.FileInfo) error {
		if info.IsDir() {
			return nil
		}
		return a.put(at+below, path+below, move)
	})
	if err != nil {
		return err
	}
	return remove(at)
}

// takeRoot takes a database's journals along.
func (a *aside) takeRoot(at, path string) error {
	for _, suffix := range withJournals("") {
		if exists(at + suffix) {
			if err := a.take(at+suffix, path+suffix); err != nil {
				return err
			}
		}
	}
	return nil
}

// put moves or copies a file.
func (a *aside) put(at, path string, how func(from, to string) error) error {
	to := filepath.Join(a.dir, path)
	for exists(to) && slices.Contains(a.paths, path) { // two releases have one each
		path = path + "~"
		to = to + "~"
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	a.paths = append(a.paths, path)
	return how(at, to)
}

func (a *aside) report() {
	const named = 50
	if len(a.paths) == 0 {
		return
	}
	slices.Sort(a.paths)
	a.log.Warn("moved files of the worker aside: "+a.why, zap.String("code", "files_moved_aside"),
		zap.Strings("files", a.paths[:min(len(a.paths), named)]), zap.Int("count", len(a.paths)),
		zap.String("to", a.dir))
}
