package setup

import (
	"bytes"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file compares the folder in which the bot has run with the release. Each file that the release lacks, or has
// with other contents, is either replicated or named as left behind. Only dependencies are passed over in silence.

// manyFiles is the number of data files from which a folder is replicated although the release has other files in it.
const manyFiles = 20

// dockerFile matches the files that say how Docker runs the bot.
var dockerFile = regexp.MustCompile(`^((docker-)?compose(\.\w+)?\.ya?ml|Dockerfile|\.dockerignore)$`)

// comparison is a source's files, as far as they aren't dependencies, beside a release.
type comparison struct {
	release fileset.Set
	files   []fileInfo
	// isSame has the files that the release has with the same contents.
	isSame map[string]bool
	// barred are the paths that no replicated folder may cover: dependencies, and what must or can only stay behind.
	barred []string
	// isOfServer says that the source isn't this computer, whose keys and variants of .env may be private.
	isOfServer bool
}

func compare(ctx context.Context, from source, release fileset.Set, leave []string) (*comparison, error) {
	files, err := from.list(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(files, func(x, y fileInfo) int { return strings.Compare(x.name, y.name) })
	c := &comparison{release: release, isSame: map[string]bool{}, barred: slices.Clone(leave)}
	dependencies := dependenciesAmong(files)
	c.barred = append(c.barred, dependencies...)
	var inBoth []string
	for _, f := range files {
		// A database's -shm has no data, and changes when the database is only read.
		if fileset.Covers(dependencies, f.name) || strings.HasSuffix(f.name, "-shm") || f.name == project.FileName {
			continue
		}
		c.files = append(c.files, f)
		if f.isUnfit || fileset.CheckPath(f.name) != nil || isBehindLink(f.name, release) {
			c.barred = append(c.barred, f.name)
		}
		if release.Get(f.name) != nil {
			c.isSame[f.name] = true
			if !f.isFolder {
				inBoth = append(inBoth, f.name)
			}
		}
	}
	server, isOfServer := from.(*Folder)
	if c.isOfServer = isOfServer; !isOfServer { // the release is made of these very files
		return c, nil
	}
	sums, err := server.sums(ctx, inBoth)
	for _, name := range inBoth {
		c.isSame[name] = hasSum(release.Contents(name).Bytes(), sums[name])
	}
	return c, err
}

// hasSum ignores the line ends that git gives to a checkout on Windows.
func hasSum(contents []byte, sum string) bool {
	return sumOf(contents) == sum || sumOf(bytes.ReplaceAll(contents, []byte("\r\n"), []byte("\n"))) == sum
}

// dependenciesAmong returns the paths that each machine makes for itself, a node's data directory among them.
func dependenciesAmong(files []fileInfo) (paths []string) {
	for _, f := range files {
		if filekind.Is(f.name, filekind.Local) {
			paths = append(paths, f.name)
		} else if strings.HasSuffix(f.name, "/pyvenv.cfg") || strings.HasSuffix(f.name, "/node.lock") {
			paths = append(paths, path.Dir(f.name))
		}
	}
	return fileset.Roots(paths)
}

// isBehindLink reports whether the release has a link in the place of a file, or of a folder above it.
func isBehindLink(name string, release fileset.Set) bool {
	return slices.ContainsFunc(append(foldersAbove(name), name), func(each string) bool {
		f := release.Get(each)
		return f != nil && f.Kind == fileset.Link
	})
}

// foldersAbove returns the folders that a path is in, the outermost first.
func foldersAbove(name string) (folders []string) {
	for i := range len(name) {
		if name[i] == '/' {
			folders = append(folders, name[:i])
		}
	}
	return folders
}

// differing returns the files that the release lacks, or has with other contents.
func (c *comparison) differing() []fileInfo {
	return slices.DeleteFunc(slices.Clone(c.files), func(f fileInfo) bool { return c.isSame[f.name] })
}

// isData reports whether a file is replicated even if its folder isn't. Code must stay replaceable by a deploy, and
// each write to a replicated log or cache would hold up the bot's answers.
func (c *comparison) isData(f fileInfo) bool {
	kind := filekind.Of(f.name)
	if f.isFolder {
		kind = filekind.Of(f.name + "/")
	}
	switch {
	case kind.Is(filekind.Foreign | filekind.Placeholder), fileset.Covers(c.barred, f.name):
		return false
	case kind.Is(filekind.Database):
		return true
	case c.isSame[f.name], kind.Is(filekind.BuildFolder), dockerFile.MatchString(f.name):
		return false
	case kind.Is(filekind.EnvVariant), slices.Contains([]string{".env", ".pem", ".crt"}, path.Ext(f.name)):
		return c.isOfServer
	}
	return !kind.Is(filekind.NotState)
}

// tally counts what a folder has, at any depth.
type tally struct {
	data, code int
	// ofRelease counts the release's files that no deploy could change any more if the folder were replicated.
	ofRelease int
	isBarred  bool
}

func (t tally) isFolderOfData() bool {
	mayCoverRelease := t.ofRelease == 0 || t.data >= manyFiles
	return !t.isBarred && mayCoverRelease && t.data > t.code+t.ofRelease
}

// data returns the paths to replicate, with those of more. A folder of data is taken as a whole, so that the files
// which the bot adds to it later are replicated too.
func (c *comparison) data(secrets, more []string) []string {
	paths := fileset.Uncovered(c.barred, more)
	for _, f := range c.files {
		if c.isData(f) && !slices.Contains(secrets, f.name) {
			paths = append(paths, f.name)
		}
	}
	paths = fileset.Roots(paths)
	tallies := c.tallies(paths)
	isWhole := func(folder string) bool {
		isOfOutput := filekind.IsFolder(path.Base(folder), filekind.BuildFolder|filekind.NotState)
		return !isOfOutput && tallies[folder].isFolderOfData()
	}
	for i, name := range paths {
		folders := foldersAbove(name)
		if at := slices.IndexFunc(folders, isWhole); at >= 0 {
			paths[i] = folders[at]
		}
	}
	return fileset.Roots(paths)
}

// tallies returns the tally of each folder, given the sorted paths of the data.
func (c *comparison) tallies(data []string) map[string]*tally {
	tallies := map[string]*tally{}
	count := func(name string, add func(*tally)) {
		for _, folder := range foldersAbove(name) {
			if tallies[folder] == nil {
				tallies[folder] = &tally{}
			}
			add(tallies[folder])
		}
	}
	bar := func(t *tally) { t.isBarred = true }
	for _, name := range c.barred {
		count(name, bar)
	}
	for _, name := range data {
		count(name, func(t *tally) { t.data++ })
	}
	for _, f := range c.files {
		if filekind.Is(f.name, filekind.Code) {
			count(f.name, func(t *tally) { t.code++ })
		}
	}
	for f := range c.release.All() {
		_, isData := slices.BinarySearch(data, f.Path)
		switch kind := filekind.Of(f.Path); {
		case isData, f.Kind == fileset.Folder, kind.Is(filekind.Placeholder | filekind.Journal):
		case kind.Is(filekind.Code), !c.isSame[f.Path]: // the bot wouldn't get the release's file
			count(f.Path, bar)
		default:
			count(f.Path, func(t *tally) { t.ofRelease++ })
		}
	}
	return tallies
}

// leftPath is a file that stays behind, or a folder with such files.
type leftPath struct {
	name  string
	files []fileInfo
}

// leftBehind returns the differing files outside of the taken paths. Several files in a folder from which nothing is
// taken count as one path.
func (c *comparison) leftBehind(taken []string) (left []leftPath) {
	hasTaken := map[string]bool{}
	for _, name := range taken {
		for _, folder := range foldersAbove(name) {
			hasTaken[folder] = true
		}
	}
	for _, f := range c.differing() {
		if fileset.Covers(taken, f.name) {
			continue
		}
		folders := slices.DeleteFunc(foldersAbove(f.name), func(folder string) bool { return hasTaken[folder] })
		if last := len(left) - 1; last >= 0 && len(folders) > 0 && fileset.Within(left[last].name, folders[0]) {
			left[last] = leftPath{name: folders[0], files: append(left[last].files, f)}
		} else {
			left = append(left, leftPath{name: f.name, files: []fileInfo{f}})
		}
	}
	return left
}
