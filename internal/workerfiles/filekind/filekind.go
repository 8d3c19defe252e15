// Package filekind says what kind of file a path in a bot's folder names. It judges by the path alone, and upper and
// lower case are the same to it. The names of the files that are never a bot's state come from
// worker/addon/notstate.txt, which the add-ons read too. rules.go has the other names.
package filekind

import (
	"path"
	"slices"
	"strings"
)

// Kind is a set of kinds, since a file may have several: config.js is both Source and Settings. It is 0 for a file of
// which its name says nothing, such as welcome.png.
type Kind uint32

// The kinds that the last element of a path decides.
const (
	Source         Kind = 1 << iota // JavaScript, TypeScript or Python
	Script                          // a shell script
	Manifest                        // a list of dependencies, such as package.json
	Lock                            // the lock file of a package manager or of a program
	Compiled                        // bytecode, a source map, or a compiler's notes
	Tooling                         // what only people and their tools read, such as README.md or tsconfig.json
	Log                             // a log, or a file with a process id
	Database                        // a database of SQLite or DuckDB
	Journal                         // a file that SQLite keeps beside a Database
	Settings                        // has a usual name of a bot's settings, such as config.json, and is no template
	SettingsFormat                  // has a format in which bots keep their settings
	Secret                          // a file with secrets that libraries read by themselves, such as .env
	EnvVariant                      // such as .env.production, but no template such as .env.example
	Placeholder                     // keeps an empty folder in git
	Own                             // botnode's or git's own
	Local                           // belongs to one machine, so that no deploy sends it, nor anything in it

	// A folder in the path decides these.
	Dependency  // in a folder that a package manager or a compiler fills
	Foreign     // in a folder that has neither the bot's code nor its state: a Dependency, or a hidden folder
	BuildFolder // in a folder to which a build writes, such as dist

	// Either may decide these.
	Test        // a test, or in a folder of tests
	HandEdited  // more often edited by a person than by the bot
	NotState    // never holds the bot's state
	BuildOutput // Code in a BuildFolder
	// Disposable may be deleted without keeping a copy. Most other files that are NotState, such as a backup or a
	// certificate, are worth keeping.
	Disposable
)

// Code is source code, and what is made from it or for it. It belongs to one release, and never follows the bot.
const Code = Source | Script | Manifest | Lock | Compiled

// Of returns the kinds of a path, which has slashes and is relative to the bot's folder. A path that ends in a slash
// names a folder, and gets the kinds that all files in that folder have.
func Of(name string) (k Kind) {
	folders, file := path.Split(strings.ToLower(name))
	for folder := range strings.SplitSeq(folders, "/") {
		k |= ofFolder(folder)
	}
	k |= ofFile(file)
	if k.Is(Code) && k.Is(BuildFolder) {
		k |= BuildOutput
	}
	if k.Is(Log|Lock|Compiled) || (k.Is(Source) && k.Is(BuildFolder)) {
		k |= Disposable
	}
	return k
}

// Is reports whether k has any of the kinds.
func (k Kind) Is(kinds Kind) bool { return k&kinds != 0 }

// Is reports whether a path has any of the kinds.
func Is(name string, kinds Kind) bool { return Of(name).Is(kinds) }

// IsFolder is Is for the path of a folder.
func IsFolder(name string, kinds Kind) bool { return Is(name+"/", kinds) }

// MayBeStateOutside reports whether a file outside of the bot's folder may hold its state. A hidden folder may have
// state there, as ~/.local/share does, unless it has the name of a folder without state, as ~/.cache has.
func MayBeStateOutside(absolute string) bool {
	return !Is(strings.ReplaceAll(path.Dir(absolute), "/.", "/")+"/"+path.Base(absolute), NotState)
}

func ofFolder(name string) Kind {
	k := rules().folders.match(name)
	if !k.Is(Dependency) && rules().notForeign.match(name) != 0 {
		k &^= Foreign | NotState
	}
	return k
}

func ofFile(name string) Kind {
	k := rules().files.match(name)
	parts := strings.Split(name, ".")
	if k.Is(SettingsFormat) && settingsName.MatchString(parts[0]) && !slices.ContainsFunc(parts, marksTemplate) {
		k |= Settings
	}
	if marksTemplate(parts[len(parts)-1]) {
		k &^= EnvVariant
	}
	return k
}

func marksTemplate(word string) bool {
	return word == "example" || word == "sample" || word == "template"
}
