package releases

import (
	"errors"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// venv is the folder of a release's virtual environment for Python.
const venv = ".venv"

const pipInstall = "python -m pip install --disable-pip-version-check"

var (
	pythonName = regexp.MustCompile(`^python[\d.]*$`)
	usesPip    = regexp.MustCompile(`\bpip3? (install|sync)\b`)
	// srcPackage matches a package that Python finds only if the project itself is installed.
	srcPackage = regexp.MustCompile(`^src/[^/]+/__init__\.py$`)
	// plainWord matches a word that a shell needs no quotes for.
	plainWord = regexp.MustCompile(`^[\w./-]+$`)
)

// pythonLocks returns the files that may list a project's Python packages, in the order in which they count.
// requirements.txt comes early, because a project that has it beside another lock file keeps it for servers.
func pythonLocks(set fileset.Set) []lock {
	requirements := "requirements.txt"
	for f := range set.All() {
		if !has(set, requirements) && strings.EqualFold(f.Path, requirements) { // Windows and macOS ignore case
			requirements = f.Path
		}
	}
	return []lock{
		{"uv.lock", "uv"},
		{requirements, "pip"},
		{"poetry.lock", "poetry"},
		{"pdm.lock", "pdm"},
		{"Pipfile.lock", "pipenv"},
	}
}

// addPython adds the commands for Python, if the release is a Python project. With --install it adds only the command
// that creates the virtual environment.
func (p *plan) addPython(pr *project) error {
	hasList := len(present(pr.files, pythonLocks(pr.files))) > 0 || has(pr.files, "pyproject.toml", "Pipfile")
	if !hasList && !usesPip.MatchString(pr.install) {
		return nil
	}
	python := p.choosePython(pr)
	p.versions = []string{python + " -VV"}
	create := python + " -m venv " + venv
	if pr.install != "" {
		makesOwnVenv := strings.Contains(pr.install, "uv sync") || strings.Contains(pr.install, "venv ")
		if !makesOwnVenv {
			p.commands = []string{create}
		}
		return nil
	}
	command, err := p.pythonCommand(pr)
	tool, _, _ := strings.Cut(command, " ")
	switch tool {
	case "":
		return err
	case "uv":
		p.commands = []string{command}
	default:
		p.commands = []string{create, command}
	}
	if tool != "python" {
		p.ifMissing[tool] = fmt.Sprintf("the project's packages are listed for %s: put it in the node's PATH, "+
			"or give another command with --install", tool)
	}
	return nil
}

// choosePython returns the Python that creates the virtual environment: the one that the worker's command names, if the
// node has it.
func (p *plan) choosePython(pr *project) string {
	program := pr.command[0]
	name := path.Base(program)
	if !pythonName.MatchString(name) {
		return "python3"
	}
	inside, ok := withinHome(pr.home, program)
	if !ok {
		p.note("the bot's command names a Python outside the release; `-- python ...` would use its %s", venv)
		return "python3"
	}
	candidates := []string{name}
	if inside != name {
		candidates = []string{filepath.Join(pr.home, inside), name}
	}
	for _, candidate := range candidates {
		if _, err := exec.LookPath(candidate); err == nil {
			return quoted(candidate)
		}
	}
	return "python3"
}

// pythonCommand returns the command that installs the project's packages, or "" if it lists none.
func (p *plan) pythonCommand(pr *project) (string, error) {
	chosen := p.chooseLock(pr, pythonLocks(pr.files), "--install takes another command")
	switch chosen.tool {
	case "uv":
		return "uv sync --frozen --compile-bytecode --link-mode=copy", nil
	case "pip":
		return pipInstall + " -r " + chosen.file, nil
	case "pipenv":
		return "pipenv sync" + onlyIf(pr.build != "", " --dev"), nil
	}
	py, err := readPyproject(pr.files)
	if err != nil {
		return "", err
	}
	poetry := "poetry install --no-interaction" + onlyIf(!py.isPackage, " --no-root")
	switch chosen.tool {
	case "poetry":
		return poetry, nil
	case "pdm":
		return "pdm sync" + onlyIf(!py.isPackage, " --no-self"), nil
	}
	var command string
	switch {
	case py.hasPoetryList:
		command = poetry
	case has(pr.files, "Pipfile"):
		command = "pipenv install" + onlyIf(pr.build != "", " --dev")
	case py.isPackage:
		command = pipInstall + " -e ."
	case len(py.dependencies) > 0: // pip refuses to install the project itself if it is a folder of scripts
		command = pipInstall + " -- " + quoted(py.dependencies...)
	default:
		p.note("pyproject.toml lists no dependencies, so no Python packages are installed; --install takes a command")
		return "", nil
	}
	p.note("the release has no lock file, so each node takes the newest Python packages that the project allows")
	return command, nil
}

// pyproject is what a pyproject.toml says about the install.
type pyproject struct {
	dependencies  []string // those of the standard's list
	hasPoetryList bool     // there are dependencies that only Poetry can read
	isPackage     bool     // the project itself has to be installed, and not only its dependencies
}

func readPyproject(set fileset.Set) (pyproject, error) {
	var file struct {
		Project struct{ Dependencies, Dynamic []string }
	}
	keys, err := toml.Decode(textOf(set, "pyproject.toml"), &file)
	if syntax, ok := errors.AsType[toml.ParseError](err); ok {
		return pyproject{}, fmt.Errorf("pyproject.toml isn't valid TOML at line %d", syntax.Position.Line)
	} else if err != nil {
		return pyproject{}, fmt.Errorf("pyproject.toml: %w", err)
	}
	py := pyproject{
		dependencies:  file.Project.Dependencies,
		hasPoetryList: keys.IsDefined("tool", "poetry", "dependencies"),
	}
	hasScripts := keys.IsDefined("project", "scripts") || keys.IsDefined("tool", "poetry", "scripts")
	hasComputedList := slices.Contains(file.Project.Dynamic, "dependencies") && !py.hasPoetryList
	hasSources := keys.IsDefined("build-system") && hasSrcPackage(set)
	py.isPackage = hasScripts || hasComputedList || hasSources
	return py, nil
}

func hasSrcPackage(set fileset.Set) bool {
	for f := range set.All() {
		if srcPackage.MatchString(f.Path) {
			return true
		}
	}
	return false
}

func onlyIf(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// quoted joins words to a part of a shell's command line. shellword.Join would leave `name==1.0` without quotes. The
// commands are hashed into the name of an install's folder, so each node would then install its packages again.
func quoted(words ...string) string {
	var parts []string
	for _, word := range words {
		if !plainWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		parts = append(parts, word)
	}
	return strings.Join(parts, " ")
}
