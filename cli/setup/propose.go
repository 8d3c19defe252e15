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
	dataFolder = regexp.MustCompile(`(?i)^(data|db|database|databases|storage)$`)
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

// proposeData guesses which paths hold the bot's data. files are those of the folder in which the bot has run, and code
// is the release. A path that only the code names is proposed too, since the bot may never have run in that folder.
func proposeData(files []string, code fileset.Set, secrets []string) (paths []string) {
	for _, name := range files {
		top, _, isInFolder := strings.Cut(name, "/")
		isInDataFolder := isInFolder && dataFolder.MatchString(top)
		isLeftOut := code.Get(name) == nil && !slices.Contains(secrets, name)
		isJSON := path.Ext(name) == ".json"
		switch kind := filekind.Of(name); {
		case kind.Is(filekind.BuildFolder | filekind.Disposable):
			continue
		case kind.Is(filekind.Database):
			paths = append(paths, name)
		case isInDataFolder && isLeftOut && !kind.Is(filekind.Source):
			paths = append(paths, name)
		case !isInFolder && isLeftOut && isJSON && !kind.Is(filekind.Code|filekind.Tooling):
			paths = append(paths, name)
		}
	}
	for _, name := range namedByCode(code) {
		hasItsName := func(found string) bool { return path.Base(found) == path.Base(name) }
		if !slices.ContainsFunc(paths, hasItsName) && !slices.Contains(secrets, name) {
			paths = append(paths, name)
		}
	}
	for i, name := range paths {
		paths[i] = widen(name, code)
	}
	all := slices.Clone(paths)
	paths = slices.DeleteFunc(paths, func(name string) bool { return isJournal(name, all) })
	return fileset.Roots(paths)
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

// widen returns the folder for data that a file is in, so that the bot's later files there are replicated too. It
// returns the file itself if the release has other files in that folder, because a deploy couldn't change those.
func widen(name string, code fileset.Set) string {
	top, _, isInFolder := strings.Cut(name, "/")
	if !isInFolder || !dataFolder.MatchString(top) {
		return name
	}
	for f := range code.All() {
		isPlaceholder := f.Kind == fileset.Folder || filekind.Is(f.Path, filekind.Placeholder)
		isData := f.Path == name || filekind.Is(f.Path, filekind.Database) || isJournal(f.Path, []string{name})
		if fileset.Within(f.Path, top) && !isPlaceholder && !isData {
			return name
		}
	}
	return top
}

// isJournal reports whether a file belongs to one of the databases among paths, which is replicated with it.
func isJournal(name string, paths []string) bool {
	return slices.ContainsFunc(paths, func(database string) bool {
		return name == database+"-shm" || slices.Contains(fileset.Journals(database), name)
	})
}
