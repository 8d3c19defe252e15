package files

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker"
)

// aside moves files that are in the way into one new folder below botnode-aside, so that an operator can get them
// back. The folder is created for the first such file. report then tells the operator what was moved.
type aside struct {
	log     *zap.Logger
	dir     string
	why     string   // completes the warning "moved files of the worker aside: "
	discard bool     // the files aren't worth keeping, so take deletes them
	paths   []string // what has been put into dir
}

func (f *folder) newAside(why string) *aside {
	return &aside{log: f.o.Logger, dir: worker.AsideFolder(f.home), why: why}
}

// take moves a file, or a folder with all its files, away from the location at. path is its name in the aside folder.
func (a *aside) take(at, path string) error {
	if a.discard {
		return remove(at)
	}
	if !hasType(at, fs.ModeDir) {
		return a.put(at, path, Move)
	}
	err := walk(at, "", func(below string, info fs.FileInfo) error {
		if info.IsDir() {
			return nil
		}
		return a.put(at+below, path+below, Move)
	})
	if err != nil {
		return err
	}
	return remove(at)
}

// takeRoot is take for a path of --files. If that is a database, its journals are moved with it.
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

// put moves or copies one file into the aside folder, as how does it.
func (a *aside) put(at, path string, how func(from, to string) error) error {
	to := filepath.Join(a.dir, path)
	for exists(to) && slices.Contains(a.paths, path) { // two releases may each have a file with this path
		path += "~"
		to += "~"
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	a.paths = append(a.paths, path)
	return how(at, to)
}

// report logs a warning that names the files, if any were put aside.
func (a *aside) report() {
	const named = 50 // the most files that the warning names
	if len(a.paths) == 0 {
		return
	}
	slices.Sort(a.paths)
	a.log.Warn("moved files of the worker aside: "+a.why, zap.String("code", "files_moved_aside"),
		zap.Strings("files", a.paths[:min(len(a.paths), named)]), zap.Int("count", len(a.paths)),
		zap.String("to", a.dir))
}
