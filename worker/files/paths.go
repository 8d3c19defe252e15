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

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// markerName is the file in the node's working directory that says whether the bot's files there are up to date.
const markerName = ".botnode-files"

// ErrOutside is the error for a path of --files that is outside the working directory. Its text follows the path.
var ErrOutside = errors.New("is not inside the working directory: name the bot's data, such as data or bot.db, " +
	"or a symbolic link to it")

// ownPaths are what botnode keeps in a node's working directory.
var ownPaths = []string{markerName, worker.AsideDir, worker.ReleasesDir, "botnode-data"}

// Paths are replicated paths, relative to the node's working directory. None of them is within another. The value
// says whether the path is to be created as a folder if it doesn't exist.
type Paths map[string]bool

// ParsePaths checks the paths that are to be replicated. home is the node's working directory, as an absolute path.
// private are further locations that belong to the node, such as its data directory; "" is ignored.
func ParsePaths(home string, values []string, private ...string) (Paths, error) {
	if err := supported(); err != nil {
		return nil, err
	}
	private = slices.Concat(ownPaths, private)
	paths := Paths{}
	for _, value := range values {
		path, err := filepath.Rel(home, absolute(home, value))
		if err != nil || fileset.CheckPath(path) != nil {
			return nil, fmt.Errorf("%q %w", value, ErrOutside)
		}
		at := resolve(filepath.Join(home, path))
		if isMovedToRelease(home, path, at) {
			at = filepath.Join(resolve(home), path)
		}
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

// isMovedToRelease reports whether a path of the home leads to the location at only because its files have been moved
// into a release for the bot's run.
func isMovedToRelease(home, path, at string) bool {
	return fileset.Within(at, resolve(filepath.Join(home, worker.ReleasesDir))) && strings.HasSuffix(at, "/app/"+path)
}

// Limits returns which paths a node can't replicate, as far as their names tell. The arguments are those of ParsePaths.
func Limits(home string, private ...string) (limits fsm.FileLimits) {
	if err := supported(); err != nil {
		return fsm.FileLimits{Unable: err.Error()}
	}
	if isReadOnly(home) {
		return fsm.FileLimits{Unable: "its working directory wasn't writable when the node started"}
	}
	limits.Private = slices.Clone(ownPaths)
	for _, other := range private {
		if other == "" {
			continue
		}
		at := resolve(absolute(home, other))
		if fileset.Within(resolve(home), at) {
			return fsm.FileLimits{Unable: "its working directory is within botnode's own folder " + at}
		}
		if path, isInHome := strings.CutPrefix(at, resolve(home)+"/"); isInHome {
			limits.Private = append(limits.Private, path)
		}
	}
	return limits
}

// IsPattern reports whether a value of --files is meant as a pattern. A file of that very name shows that it isn't.
// Brackets are common in names, so they make a pattern only if it matches something.
func IsPattern(home, value string) bool {
	if hasFiles(resolve(absolute(home, value))) {
		return false
	}
	matches, _ := fs.Glob(os.DirFS(home), value) // an invalid pattern is a name
	matchesOthers := strings.Contains(value, "[") && len(matches) > 0
	return fileset.HasWildcard(value) || matchesOthers
}

// Names returns the paths in order.
func (p Paths) Names() []string { return slices.Sorted(maps.Keys(p)) }

// HasFiles reports whether any of the paths has a file, either in home or in the folder of a release that has run
// without --files.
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

// overlap reports whether one of two locations is within the other.
func overlap(a, b string) bool { return a == "/" || fileset.Within(a, b) || fileset.Within(b, a) }

func absolute(dir, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(dir, name)
}

// resolve follows the symbolic links in an absolute path. Unlike filepath.EvalSymlinks, it also follows a link whose
// target doesn't exist yet.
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
