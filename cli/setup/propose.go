package setup

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var (
	// namedFile matches a file that the code names by itself, and not as the end of a longer path.
	namedFile = regexp.MustCompile("(?:\\w\\(|[:=])\\s*[\"'`](?:sqlite(?:\\+\\w+)?:///?)?([\\w./-]+\\.\\w+)[\"'`]")
	// writtenJSON matches a JSON file that the code writes, in JavaScript or in Python.
	writtenJSON = regexp.MustCompile("writeFile(?:Sync)?\\(\\s*[\"'`]([\\w./-]+\\.json)[\"'`]|" +
		`open\(\s*["']([\w./-]+\.json)["'],\s*(?:mode=)?["'][wa]`)
	// jsonVariable matches a variable that gets the path of a JSON file, which may be joined from several strings.
	jsonVariable = regexp.MustCompile("(\\w+)\\s*=([^\\n;]*\\.json[\"'`])")
	quotedPath   = regexp.MustCompile("[\"'`](?:\\$\\{__dirname\\})?([\\w./-]+)[\"'`]")
	// writtenVariable matches a variable whose file the code writes.
	writtenVariable = regexp.MustCompile(
		`writeFile(?:Sync)?\(\s*(\w+)\s*,|open\(\s*(\w+),\s*(?:mode=)?["'][wa]|(\w+)\.write_text\(`)
	// besideSource matches the words with which a path begins at the folder of its source file.
	besideSource = regexp.MustCompile(`__dirname|__file__|import\.meta`)
)

// proposeData guesses at the data that no comparison shows, because the release is made of the very folder whose data
// goes live: the files that the bot writes and git tracks, and those that it has yet to create.
func proposeData(files []fileInfo, code fileset.Set, secrets []string) (paths []string) {
	for _, name := range fileset.Roots(namedByCode(code)) {
		// The code may have put a folder before that name.
		isElsewhere := func(f fileInfo) bool {
			isTakenAnyway := code.Get(f.name) == nil || filekind.Is(f.name, filekind.Database)
			return path.Base(f.name) == path.Base(name) && isTakenAnyway
		}
		if !slices.ContainsFunc(files, isElsewhere) && !slices.Contains(secrets, name) {
			paths = append(paths, name)
		}
	}
	return paths
}

// namedByCode returns the databases that the code names, and the JSON files that it writes.
func namedByCode(code fileset.Set) (names []string) {
	for f := range code.All() {
		if kind := filekind.Of(f.Path); !kind.Is(filekind.Source) || kind.Is(filekind.Test) {
			continue
		}
		text := textOf(code, f.Path)
		isNoDatabase := func(groups []string) bool { return !filekind.Is(groups[1], filekind.Database) }
		found := slices.DeleteFunc(namedFile.FindAllStringSubmatch(text, -1), isNoDatabase)
		found = append(found, writtenJSON.FindAllStringSubmatch(text, -1)...)
		// Such a path may be only the end of the real one, so it counts only if the release has that file.
		isMissing := func(name string) bool { return code.Get(name) == nil }
		paths := slices.DeleteFunc(writtenThroughVariables(f.Path, text), isMissing)
		for _, groups := range found {
			paths = append(paths, path.Clean(strings.Join(groups[1:], "")))
		}
		for _, name := range paths {
			if fileset.CheckPath(name) == nil && !filekind.Is(name, filekind.Disposable|filekind.Code) {
				names = append(names, name)
			}
		}
	}
	return names
}

// writtenThroughVariables returns the JSON files whose paths a source file keeps in variables, and then writes to.
func writtenThroughVariables(source, text string) (names []string) {
	isWritten := make(map[string]bool)
	for _, groups := range writtenVariable.FindAllStringSubmatch(text, -1) {
		isWritten[strings.Join(groups[1:], "")] = true
	}
	for _, groups := range jsonVariable.FindAllStringSubmatch(text, -1) {
		variable, value := groups[1], groups[2]
		pieces := quotedPath.FindAllStringSubmatch(value, -1)
		if !isWritten[variable] || len(pieces) == 0 {
			continue
		}
		name := "."
		if besideSource.MatchString(value) {
			name = path.Dir(source)
		}
		for _, piece := range pieces {
			name = path.Join(name, piece[1])
		}
		names = append(names, name)
	}
	return names
}
