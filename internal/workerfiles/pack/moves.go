package pack

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/git-pkgs/gitignore"

	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Move is a file or a folder with the bot's data, which a new release has at another path. A deploy moves only code, so
// it is refused unless its migration copies the data.
type Move struct {
	From, To string
	IsFolder bool
}

// plainPath matches a path that needs no quotes in a shell, and that no program takes for an option.
var plainPath = regexp.MustCompile(`^[\w.][\w./+@-]*$`)

// MoveCure tells the user how to deploy a release with moves, without leaving the bot's data behind. unreplicated are
// the new paths that have to be replicated first. overwrites says that a new path has data already.
func MoveCure(moves []Move, unreplicated []string, overwrites bool) string {
	cure := "deploy with a --migrate COMMAND that copies it"
	if command := CopyCommand(moves); command != "" {
		cure = "deploy with --migrate '" + command + "'"
	}
	if len(unreplicated) > 0 {
		cure = "run `botnode files add " + strings.Join(unreplicated, " ") + "`, and " + cure
	}
	if overwrites {
		cure += ", which replaces the data at the new path"
	}
	return "to take the data along, " + cure + "; --leave-files leaves it where it is"
}

// CopyCommand returns a shell command for --migrate that copies the bot's data to its new paths. The command has no
// single quote, and leaves the old files for a rollback. It is "" if a path would need quotes, or if two moves
// have one target.
func CopyCommand(moves []Move) string {
	var commands []string
	for i, m := range moves {
		isAmbiguous := slices.ContainsFunc(moves[:i], func(other Move) bool { return other.To == m.To })
		// cat and readlink are for the paths that are symbolic links in a release.
		format := "cat %s > %s"
		switch {
		case isAmbiguous, !plainPath.MatchString(m.From), !plainPath.MatchString(m.To):
			return ""
		case m.IsFolder:
			format = "cp -RL %s/. %s"
		case filekind.Is(m.From, filekind.Database):
			format = `a=$(readlink -e %s) && b=$(readlink -f %s) && rm -f "$b"-wal "$b"-journal && ` +
				`for f in "$a" "$a"-wal "$a"-journal; do [ ! -e "$f" ] || cp "$f" "$b${f#"$a"}" || exit; done`
		}
		commands = append(commands, fmt.Sprintf(format, m.From, m.To))
	}
	return strings.Join(commands, " && ")
}

// Mentions reports whether a shell command has a path as a word of its own, or else a folder above it, as in data/.
// A folder needs its slash, since prisma in `npx prisma migrate` doesn't mean prisma/dev.db.
func Mentions(command, name string) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\n\"';&|()<>=", r) }
	if strings.ContainsFunc(name, isSeparator) {
		return strings.Contains(command, name)
	}
	return slices.ContainsFunc(strings.FieldsFunc(command, isSeparator), func(word string) bool {
		word = strings.TrimRight(strings.TrimPrefix(word, "./"), ".*")
		return word == name || (strings.HasSuffix(word, "/") && strings.HasPrefix(name, word))
	})
}

// Ignores reports whether the .gitignore files of a release name a file.
func Ignores(release fileset.Set, name string) bool {
	rules := gitignore.New("")
	folders := strings.Split(name, "/")
	for i := range folders {
		dir := path.Join(folders[:i]...)
		if f := release.Get(path.Join(dir, ".gitignore")); f != nil {
			rules.AddPatterns([]byte(configfile.Decode(f.Reader())), dir)
		}
	}
	return rules.MatchPath(name, false)
}

// Namesake returns the one of the paths that has the same last element as name. It returns "" if there is none, or more
// than one.
func Namesake(name string, paths []string) string {
	found := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return path.Base(p) != path.Base(name) })
	if len(found) != 1 {
		return ""
	}
	return found[0]
}
