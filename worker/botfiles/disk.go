package botfiles

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
)

// tempSuffix marks a link that is about to be renamed to its final name.
const tempSuffix = ".botnode-tmp"

// afterStep is called after each change of the disk that belongs to a move. Tests use it to stop in mid-move.
var afterStep = func() {}

// isMissing is also true for a name that is too long, as that of a journal may be.
func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG)
}

func unlessMissing(err error) error {
	if isMissing(err) {
		return nil
	}
	return err
}

// exists reports whether anything is at a location, even a link that leads nowhere.
func exists(at string) bool {
	_, err := os.Lstat(at)
	return !isMissing(err)
}

// isReal reports whether a file or a folder is at a location, and not a link.
func isReal(at string) bool {
	info, err := os.Lstat(at)
	return err == nil && info.Mode().Type() != fs.ModeSymlink
}

func isFolder(at string) bool {
	info, err := os.Lstat(at)
	return err == nil && info.IsDir()
}

func leadsToFolder(at string) bool {
	info, err := os.Stat(at)
	return err == nil && info.IsDir()
}

func isLinkTo(at, target string) bool {
	got, err := os.Readlink(at)
	return err == nil && got == target
}

// isNewerFile reports whether two locations have regular files, of which a was written later.
func isNewerFile(a, b string) bool {
	x, errA := os.Lstat(a)
	y, errB := os.Lstat(b)
	areFiles := errA == nil && errB == nil && x.Mode().IsRegular() && y.Mode().IsRegular()
	return areFiles && x.ModTime().After(y.ModTime())
}

// resolve makes a location absolute and free of links, as far as it can.
func resolve(at string) string {
	if abs, err := filepath.Abs(at); err == nil {
		at = abs
	}
	if target, err := filepath.EvalSymlinks(at); err == nil {
		return target
	}
	return at
}

// sumOf returns the hash of a file's contents as a release has it, or "" if the file can't be part of a release.
func sumOf(at string) string {
	if info, err := os.Stat(at); err != nil || !info.Mode().IsRegular() || info.Size() > fileset.MaxBytes {
		return ""
	}
	file, err := os.Open(at)
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }() // it was only read
	c, err := fileset.Read(file, fileset.Contents{})
	if err != nil {
		return ""
	}
	return c.Sum().String()
}

// walk visits top in dir, and all that is below it; with "" for top, all that is in dir. It follows no link, and passes
// over what has vanished or can't be read.
func walk(dir, top string, visit func(name string, info fs.FileInfo) error) error {
	return filepath.WalkDir(filepath.Join(dir, top), func(at string, d fs.DirEntry, err error) error {
		if err != nil || at == dir {
			return nil //nolint:nilerr // an unreadable folder mustn't keep the bot from starting
		}
		info, err := d.Info()
		if err != nil {
			return unlessMissing(err)
		}
		return visit(filepath.ToSlash(at[len(dir)+1:]), info)
	})
}

// children returns the names of what is in a folder.
func children(dir, folder string) (names []string) {
	entries, _ := os.ReadDir(filepath.Join(dir, folder)) // what can't be read stays where it is
	for _, e := range entries {
		names = append(names, path.Join(folder, e.Name()))
	}
	return names
}

// isJournal reports whether a location has one of the files that SQLite keeps beside a database that exists. Such a
// file is never moved by itself, only with its database.
func isJournal(at string) bool {
	return slices.ContainsFunc(fileset.Journals(""), func(suffix string) bool {
		database, found := strings.CutSuffix(at, suffix)
		return found && exists(database)
	})
}

// hasFilledJournal reports whether a database has a rollback journal or a WAL that isn't empty.
func hasFilledJournal(at string) bool {
	return slices.ContainsFunc([]string{"-journal", "-wal"}, func(suffix string) bool {
		info, err := os.Lstat(at + suffix)
		return err == nil && info.Size() > 0
	})
}

func remove(at string) error {
	defer afterStep()
	return unlessMissing(os.RemoveAll(at))
}

func removeJournals(at string) (err error) {
	for _, journal := range fileset.Journals(at) {
		if exists(journal) {
			err = errors.Join(err, remove(journal))
		}
	}
	return err
}

// putLink puts a symbolic link at a location. It replaces a file or a link that is there in one step.
func putLink(target, at string) error {
	if !exists(at) {
		return addLink(target, at)
	}
	defer afterStep()
	temp := filepath.Join(filepath.Dir(at), "link"+tempSuffix) // the name of at may be as long as a name can be
	_ = os.Remove(temp)                                        // a crash may have left it
	if err := os.Symlink(target, temp); err != nil {
		return err
	}
	return os.Rename(temp, at)
}

// addLink puts a symbolic link at a location that has nothing. It fails if somebody has put a file there meanwhile.
func addLink(target, at string) error {
	defer afterStep()
	if err := os.MkdirAll(filepath.Dir(at), 0o700); err != nil {
		return err
	}
	return os.Symlink(target, at)
}

// withJournals calls move, which takes a file or a folder from one location to another in one step. If that file is a
// database, its journals go with it: they are at both locations during the move, so that the database has them wherever
// a crash leaves it.
func withJournals(from, to string, move func(from, to string) error) error {
	if err := removeJournals(to); err != nil {
		return err
	}
	for _, suffix := range fileset.Journals("") {
		if !exists(from + suffix) {
			continue
		}
		if err := files.Duplicate(from+suffix, to+suffix); err != nil {
			return err
		}
		afterStep()
	}
	if err := move(from, to); err != nil {
		return errors.Join(err, removeJournals(to))
	}
	afterStep()
	return removeJournals(from)
}

// aside moves files that are in the way into one new folder below botnode-aside, so that they can be got back.
type aside struct {
	log   *zap.Logger
	dir   string
	why   string // completes the warning "moved files of the worker aside: "
	names []string
}

func (m *Mover) newAside(why string) *aside {
	return &aside{log: m.o.Logger, dir: worker.AsideFolder(m.home), why: why}
}

// take moves the file or the folder at a location aside, under a name.
func (a *aside) take(at, name string) error {
	to := filepath.Join(a.dir, name)
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	a.names = append(a.names, name)
	return withJournals(at, to, files.Move)
}

// report logs a warning that names the files, if any were moved aside.
func (a *aside) report() {
	if len(a.names) > 0 {
		a.log.Warn("moved files of the worker aside: "+a.why, zap.String("code", "files_moved_aside"),
			zap.Strings("files", firstFew(a.names)), zap.Int("count", len(a.names)), zap.String("to", a.dir))
	}
}

// firstFew returns as many names as a line of the log should have.
func firstFew(names []string) []string { return names[:min(len(names), 50)] }
