// Package fileset has immutable sets of files in memory, and the patches that turn one into another. The replicated
// state keeps a worker's files and releases in them, so the package is deterministic and does no I/O of its own.
package fileset

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

// The limits of a set. The replicated state depends on them.
const (
	MaxBytes = 512 << 20
	MaxFiles = 100_000
	maxPath  = 1024
)

// ErrTooLarge is returned for what exceeds MaxBytes or MaxFiles.
var ErrTooLarge = errors.New("the files exceed the limit of 512 MiB or 100,000 files")

// Set has files by their paths. It is immutable, and the zero value is empty.
type Set struct {
	files []*File // sorted by path
	size  int64
	sum   Sum
	// envFiles are those of files that have ".env" in their paths, or nil.
	envFiles []*File
}

// Len returns the number of entries, including folders.
func (s Set) Len() int { return len(s.files) }

// Files returns the number of entries that aren't folders.
func (s Set) Files() (n int) {
	for _, f := range s.files {
		if f.Kind != Folder {
			n++
		}
	}
	return n
}

// Size returns the bytes of all files.
func (s Set) Size() int64 { return s.size }

// Sum returns a hash of the paths, kinds and contents of all files.
func (s Set) Sum() Sum { return s.sum }

// All yields the files in the order of their paths. They must not be changed.
func (s Set) All() iter.Seq[*File] { return slices.Values(s.files) }

// EnvFiles yields those of All that have ".env" in their paths, without a look at the others.
func (s Set) EnvFiles() iter.Seq[*File] { return slices.Values(s.envFiles) }

// Get returns a file, or nil.
func (s Set) Get(path string) *File {
	if i, found := search(s.files, path); found {
		return s.files[i]
	}
	return nil
}

// Contents returns the contents of a file, or empty contents if the set has no such file.
func (s Set) Contents(path string) Contents {
	if f := s.Get(path); f != nil {
		return f.Contents
	}
	return Contents{}
}

func search(files []*File, path string) (int, bool) {
	return slices.BinarySearchFunc(files, path, func(f *File, path string) int { return strings.Compare(f.Path, path) })
}

// Changes are new versions of files, by their paths. A nil value deletes the file.
type Changes map[string]*File

// With returns a new set that has the changes. It doesn't check them: Check tells whether the result is valid.
func (s Set) With(changes Changes) Set {
	if len(changes) == 0 {
		return s
	}
	rest := s.files
	s.files = make([]*File, 0, len(rest)+len(changes))
	for _, path := range slices.Sorted(maps.Keys(changes)) {
		i, found := search(rest, path)
		s.files = append(s.files, rest[:i]...)
		rest = rest[i:]
		if found {
			s.count(rest[0], -1)
			rest = rest[1:]
		}
		if f := changes[path]; f != nil {
			s.count(f, 1)
			s.files = append(s.files, f)
		}
	}
	s.files = append(s.files, rest...)
	s.envFiles = envFilesAfter(s.envFiles, changes)
	return s
}

// envFilesAfter returns the field envFiles of a set after changes.
func envFilesAfter(before []*File, changes Changes) (after []*File) {
	for _, f := range before {
		if _, isChanged := changes[f.Path]; !isChanged {
			after = append(after, f)
		}
	}
	for path, f := range changes {
		if f != nil && strings.Contains(path, ".env") {
			after = append(after, f)
		}
	}
	slices.SortFunc(after, func(a, b *File) int { return strings.Compare(a.Path, b.Path) })
	return after
}

// count adds a file to the set's size and sum if sign is 1, and takes it out if sign is -1. The sum is the XOR of the
// files' hashes, so the same operation does both.
func (s *Set) count(f *File, sign int64) {
	sum := sumOf(slices.Concat(f.sum[:], []byte{byte(f.Kind)}, []byte(f.Path)))
	subtle.XORBytes(s.sum[:], s.sum[:], sum[:])
	s.size += sign * f.size
}

// CheckSize returns ErrTooLarge or nil.
func (s Set) CheckSize() error {
	if s.size > MaxBytes || len(s.files) > MaxFiles {
		return ErrTooLarge
	}
	return nil
}

// Check returns why a set can't be written to a folder. It doesn't look at the targets of links.
func (s Set) Check() error {
	for _, f := range s.files {
		if err := CheckPath(f.Path); err != nil {
			return err
		}
		i, _ := search(s.files, f.Path+"/")
		if f.Kind != Folder && i < len(s.files) && Within(s.files[i].Path, f.Path) {
			return fmt.Errorf("%q is below %q, which is not a folder", s.files[i].Path, f.Path)
		}
	}
	return s.CheckSize()
}

// CheckPath accepts only a relative path with slashes, in its shortest form, that stays below its folder.
func CheckPath(path string) error {
	if len(path) > maxPath {
		return fmt.Errorf("the path %.60q... is longer than %d bytes", path, maxPath)
	}
	for name := range strings.SplitSeq(path, "/") {
		if name == "" || name == "." || name == ".." || strings.ContainsRune(name, 0) {
			return fmt.Errorf("%q is not a path inside the bot's folder, such as data/bot.db", path)
		}
	}
	return nil
}

// Within reports whether a path is root, or below it.
func Within(path, root string) bool {
	rest, ok := strings.CutPrefix(path, root)
	if !ok {
		return false
	}
	return rest == "" || rest[0] == '/'
}

// Journals returns the paths of the files that SQLite keeps beside a database. They are valid only together with one
// version of that database.
func Journals(path string) []string { return []string{path + "-journal", path + "-wal", path + "-shm"} }

// Covers reports whether a path is within one of the roots, or is among the Journals of a root.
func Covers(roots []string, path string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		if Within(path, root) {
			return true
		}
		return strings.HasPrefix(path, root) && slices.Contains(Journals(root), path)
	})
}
