package releases

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// namedVenv matches the name of a virtual environment in a shell script, as in `. venv/bin/activate`.
var namedVenv = regexp.MustCompile(`([\w.-]*env[\w.-]*)/bin/`)

// linkVenvs makes commands like `venv/bin/python bot.py` work in the release, whose virtual environment is always
// .venv. Each other name that is used for it becomes a symbolic link. If the release has no virtual environment, the
// link leads to that of the node's working directory.
func (x *install) linkVenvs() error {
	root, err := os.OpenRoot(x.dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	own := filepath.Join(x.dir, venv)
	hasOwn := exists(own)
	for _, name := range x.project.venvNames() {
		target := own
		if !hasOwn {
			target = filepath.Join(x.project.home, name)
		}
		if exists(filepath.Join(x.dir, name)) || !exists(filepath.Join(target, "pyvenv.cfg")) {
			continue
		}
		if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
			return err
		}
		if err := root.Symlink(target, name); err != nil {
			return err
		}
	}
	return nil
}

// venvNames returns the paths at which the worker's command and the build may expect a virtual environment. It also
// looks into the shell scripts that they name.
func (pr *project) venvNames() (names []string) {
	if program, ok := withinHome(pr.home, pr.command[0]); ok {
		dir, isInBin := strings.CutSuffix(path.Dir(program), "/bin")
		isPython := pythonName.MatchString(path.Base(program))
		if isInBin && isPython {
			names = append(names, dir)
		}
	}
	line := strings.Join(pr.command, " ") + " " + pr.build
	texts := []string{line}
	for _, name := range word.FindAllString(line, -1) {
		name, _ = withinHome(pr.home, name)
		if slices.Contains([]string{"", ".sh"}, path.Ext(name)) {
			texts = append(texts, textOf(pr.files, name))
		}
	}
	for _, m := range namedVenv.FindAllStringSubmatch(strings.Join(texts, "\n"), -1) {
		names = append(names, m[1])
	}
	return names
}

// withinHome returns a path relative to the node's working directory, and whether it is inside of that.
func withinHome(home, name string) (string, bool) {
	if !filepath.IsAbs(name) {
		return filepath.Clean(name), filepath.IsLocal(name)
	}
	for _, dir := range []string{home, resolved(home)} {
		if inside, err := filepath.Rel(dir, name); err == nil && filepath.IsLocal(inside) {
			return inside, true
		}
	}
	return "", false
}
