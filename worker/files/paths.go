package files

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/worker"
)

// markerName is the marker's file in the home.
const markerName = ".botnode-files"

// ErrOutside follows a path that can't be replicated.
var ErrOutside = errors.New("is not inside the working directory: name the bot's data, such as data or bot.db, " +
	"or a symbolic link to it")

// Paths are those of --files, of which none covers another. The value says whether a missing one is a folder.
type Paths map[string]bool

// ParsePaths checks the values of --files. home is absolute. private are further locations of the node, or "".
func ParsePaths(home string, values []string, private ...string) (Paths, error) {
	if err := supported(); err != nil {
		return nil, err
	}
	private = append([]string{markerName, worker.AsideDir, worker.ReleasesDir, "botnode-data"}, private...)
	paths := Paths{}
	for _, value := range values {
		path, err := filepath.Rel(home, absolute(home, value))
		if err != nil || fileset.CheckPath(path) != nil {
			return nil, fmt.Errorf("%q %w", value, ErrOutside)
		}
		at := resolve(filepath.Join(home, path))
		for _, other := range private {
			if other != "" && overlap(at, resolve(absolute(home, other))) {
				return nil, fmt.Errorf("%q overlaps %s, which is botnode's own: name only the bot's data", value, other)
			}
		}
		paths[path] = strings.HasSuffix(value, "/") || filepath.Ext(path) == ""
	}
	for _, outer := range paths.Names() {
		maps.DeleteFunc(paths, func(path string, _ bool) bool { return path != outer && covers(outer, path) })
	}
	return paths, nil
}

// Names returns the paths in order.
func (p Paths) Names() []string { return slices.Sorted(maps.Keys(p)) }

// HasFiles reports whether any of the paths has a file, in the home or in a release that has run without the flag.
func (p Paths) HasFiles(home string) bool {
	releases, _ := fs.Glob(os.DirFS(home), worker.ReleasesDir+"/*/*/app") // the pattern is valid
	for path := range p {
		inRelease := func(dir string) bool { return hasFiles(filepath.Join(home, dir, path)) }
		if hasFiles(resolve(filepath.Join(home, path))) || slices.ContainsFunc(releases, inRelease) {
			return true
		}
	}
	return false
}

func covers(root, path string) bool { return fileset.Covers([]string{root}, path) }

func overlap(a, b string) bool { return a == "/" || fileset.Within(a, b) || fileset.Within(b, a) }

func absolute(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

// resolve follows the links in a location, also those to what doesn't exist yet.
func resolve(at string) string {
	const maxLinks = 8
	for range maxLinks {
		resolved, err := filepath.EvalSymlinks(at)
		if err == nil {
			return resolved
		}
		if !isMissing(err) || filepath.Dir(at) == at {
			break
		}
		dir := resolve(filepath.Dir(at))
		target, err := os.Readlink(at)
		if err != nil {
			return filepath.Join(dir, filepath.Base(at))
		}
		at = absolute(dir, target)
	}
	return at
}
