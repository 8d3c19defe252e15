package releases

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// project is all that a plan is made from.
type project struct {
	// files are those of the release, and the bot's own files that lie beside them, such as a secret .npmrc.
	files          fileset.Set
	install, build string   // the commands of --install and --build, or ""
	command        []string // the worker's command line
	home           string   // the node's working directory
	production     bool     // the node has NODE_ENV=production, with which package managers skip devDependencies
}

// plan says how a release (a deployed version of the bot's code) gets its dependencies. All its commands are for a
// shell.
type plan struct {
	// commands install the dependencies.
	commands []string
	// versions are commands that print the versions of the runtimes. Dependencies are reused only while those stay.
	versions []string
	// hooks run the project's own install scripts, such as postinstall. The commands run those scripts too, so the
	// hooks are needed only when the dependencies are reused and the commands are skipped.
	hooks []string
	// always means that the dependencies are never reused, because the commands run scripts of the project that no hook
	// could run separately.
	always bool
	// needsYarn2 means that the lock file is one that Yarn 1 would ignore.
	needsYarn2 bool
	// ifMissing has advice for a node that lacks a package manager, by the name of that program.
	ifMissing map[string]string
	// notes are shown to the operator.
	notes []string
}

// planFor chooses the package managers and their commands. It fails if the project's files don't say what to install.
//
// pnpm, Bun and uv are told to copy from their caches. Through the hard links that they make otherwise, a build could
// write into a running release.
func planFor(pr *project) (plan, error) {
	p := plan{ifMissing: map[string]string{}}
	if err := p.addPython(pr); err != nil {
		return p, err
	}
	if pr.install != "" {
		p.addOwnCommand(pr)
		return p, nil
	}
	err := p.addNode(pr)
	return p, err
}

// addOwnCommand adds the command of --install.
func (p *plan) addOwnCommand(pr *project) {
	command := pr.install
	if pr.production && pr.build != "" && has(pr.files, "package.json") {
		command = "unset NODE_ENV; " + command // so that the build gets the devDependencies
	}
	p.commands = append(p.commands, command)
	p.versions = append(p.versions, "node --version")
	hasHooks := len(hooksOf(manifestOf(pr.files, "package.json"))) > 0 || hasInnerHooks(pr.files)
	p.always = hasHooks && !pr.ignoresScripts()
}

// lock is a file that says which versions to install, and the package manager that reads it.
type lock struct {
	file, tool string
}

// chooseLock returns the one of a project's lock files that counts: the first of a tool that the worker's command
// starts with, or else the first. It returns the zero value if the project has none.
func (p *plan) chooseLock(pr *project, locks []lock, advice string) lock {
	locks = present(pr.files, locks)
	if len(locks) == 0 {
		return lock{}
	}
	isOfCommand := func(l lock) bool { return l.tool == path.Base(pr.command[0]) }
	chosen := locks[max(0, slices.IndexFunc(locks, isOfCommand))]
	others := slices.DeleteFunc(locks, func(l lock) bool { return l.tool == chosen.tool })
	if len(others) > 0 {
		p.note("installing by %s, and not by %s; %s", chosen.file, filesOf(others), advice)
	}
	return chosen
}

func (p *plan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// present returns those of the locks that a set has.
func present(set fileset.Set, locks []lock) []lock {
	return slices.DeleteFunc(slices.Clone(locks), func(l lock) bool { return !has(set, l.file) })
}

func filesOf(locks []lock) string {
	var names []string
	for _, l := range locks {
		names = append(names, l.file)
	}
	return strings.Join(names, " or ")
}

// has reports whether a set has any of the files.
func has(set fileset.Set, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return set.Get(name) != nil })
}

// textOf returns the text of a file in UTF-8 and without a byte-order mark, or "" if the set has no such file.
func textOf(set fileset.Set, name string) string {
	if f := set.Get(name); f != nil && f.Kind == fileset.Link {
		name = path.Join(path.Dir(name), string(f.Bytes()))
	}
	text, _ := io.ReadAll(textfile.Reader(set.Contents(name).Reader())) // reading from memory can't fail
	return string(text)
}
