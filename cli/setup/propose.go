package setup

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/worker/survey"
)

var (
	databaseName = regexp.MustCompile(`(?i)[^/]\.(db|db3|sqlite|sqlite3)$`)
	dataFolder   = regexp.MustCompile(`(?i)^(data|db|database|databases|storage)$`)
	// namedDatabase matches a database that the code names by itself, and not as the end of a longer path.
	namedDatabase = regexp.MustCompile(
		"(?:\\w\\(|[:=])\\s*[\"'`](?:sqlite(?:\\+\\w+)?:///?)?([\\w./-]+\\.(?:db|db3|sqlite|sqlite3))[\"'`]")
	// writtenJSON matches a JSON file that the code writes, in JavaScript or in Python.
	writtenJSON = regexp.MustCompile("writeFile(?:Sync)?\\(\\s*[\"'`]([\\w./-]+\\.json)[\"'`]|" +
		`open\(\s*["']([\w./-]+\.json)["'],\s*(?:mode=)?["'][wa]`)
)

// proposeData guesses which paths hold the bot's data. files are those of the folder in which the bot has run, and code
// is the release. A path that only the code names is proposed too, since the bot may never have run in that folder.
func proposeData(files []string, code fileset.Set, secrets []string) (paths []string) {
	for _, name := range files {
		top, _, isInFolder := strings.Cut(name, "/")
		isInDataFolder := isInFolder && dataFolder.MatchString(top)
		isLeftOut := code.Get(name) == nil && !slices.Contains(secrets, name)
		isJSON := path.Ext(name) == ".json"
		switch {
		case survey.IsInBuildFolder(name) || survey.IsDisposable(name):
			continue
		case databaseName.MatchString(name):
			paths = append(paths, name)
		case isInDataFolder && isLeftOut && !fileset.IsSource(name):
			paths = append(paths, name)
		case !isInFolder && isLeftOut && isJSON && !survey.BelongsToCode(name):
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
		isTest := strings.Contains(f.Path, "test")
		if !fileset.IsSource(f.Path) || isTest {
			continue
		}
		text := textOf(code, f.Path)
		found := namedDatabase.FindAllStringSubmatch(text, -1)
		found = append(found, writtenJSON.FindAllStringSubmatch(text, -1)...)
		for _, groups := range found {
			name := path.Clean(strings.Join(groups[1:], ""))
			if fileset.CheckPath(name) == nil && !survey.IsDisposable(name) && !survey.BelongsToCode(name) {
				names = append(names, name)
			}
		}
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
		isPlaceholder := f.Kind == fileset.Folder || strings.HasPrefix(path.Base(f.Path), ".")
		isData := f.Path == name || databaseName.MatchString(f.Path) || isJournal(f.Path, []string{name})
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
