package releases

import (
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/fileset"
)

// venv is the folder of a release's virtual environment for Python.
const venv = ".venv"

var (
	pythonName = regexp.MustCompile(`^python[\d.]*$`)
	usesPip    = regexp.MustCompile(`\bpip3? (install|sync)\b`)
	noScripts  = regexp.MustCompile(`(?m)^\s*ignore-scripts\s*=\s*true`)
)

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
	note   string // is shown to the operator
}

// planFor chooses the package manager and its commands by the release's files. command is the worker's command line.
//
// pnpm and uv are told to copy from their caches. Through the hard links that they make otherwise, a build could write
// into a running release.
func planFor(r *fsm.Release, command []string) (p plan) {
	p.addPython(r, command[0])
	manifest := gjson.ParseBytes(r.Set.Contents("package.json").Bytes())
	hooks := hooksOf(manifest)
	// A Python project may have a package.json only for tools, such as a formatter.
	onlyTools := len(p.commands) > 0 && !declares(manifest, "dependencies")
	needed := len(hooks) > 0 || has(r.Set, "pnpm-workspace.yaml") ||
		declares(manifest, "dependencies", "devDependencies", "optionalDependencies", "peerDependencies", "workspaces")
	switch {
	case r.Install != "":
		p.commands = append(p.commands, r.Install)
		p.always = len(hooks) > 0
	case needed && !onlyTools:
		p.addNode(r.Set, hooks)
	default:
		return p
	}
	p.versions = append(p.versions, "node --version")
	p.always = p.always || slices.Contains(hooks, "install") || hasInnerHooks(r.Set)
	if strings.Contains(r.Install, "--ignore-scripts") || noScripts.Match(r.Set.Contents(".npmrc").Bytes()) {
		p.hooks = nil
		p.always = false
	}
	return p
}

// addNode adds the install command for Node.js, and the hooks for the project's install scripts.
func (p *plan) addNode(set fileset.Set, hooks []string) {
	tool := "npm"
	args := "install --no-package-lock --no-audit --no-fund"
	switch {
	case has(set, "pnpm-lock.yaml"):
		tool = "pnpm"
		args = "install --frozen-lockfile --package-import-method=clone-or-copy"
	case strings.Contains(string(set.Contents("yarn.lock").Bytes()), "\n__metadata:"): // from Yarn 2 on
		tool = "yarn"
		args = "install --immutable"
		hooks = slices.DeleteFunc(slices.Clone(hooks), func(name string) bool { return name == "prepare" })
	case has(set, "package-lock.json", "npm-shrinkwrap.json"):
		args = "ci --no-audit --no-fund"
	case has(set, "yarn.lock"):
		tool = "yarn"
		args = "install --frozen-lockfile --non-interactive"
	}
	p.commands = append(p.commands, tool+" "+args)
	for _, name := range hooks {
		p.hooks = append(p.hooks, tool+" run "+name)
	}
}

// addPython adds the commands for Python, if the release is a Python project. program is the first word of the worker's
// command line.
func (p *plan) addPython(r *fsm.Release, program string) {
	if !has(r.Set, "uv.lock", "requirements.txt", "pyproject.toml", "Pipfile") && !usesPip.MatchString(r.Install) {
		return
	}
	python := "python3"
	if _, err := exec.LookPath(program); err == nil && pythonName.MatchString(program) {
		python = program
	}
	if path.IsAbs(program) && pythonName.MatchString(path.Base(program)) {
		p.note = "the node's command names a Python outside the release; `-- python ...` would use its " + venv
	}
	p.versions = []string{python + " -VV"}
	create := python + " -m venv " + venv
	makesOwnVenv := strings.Contains(r.Install, "uv sync") || strings.Contains(r.Install, "venv ")
	if makesOwnVenv {
		return
	}
	switch {
	case has(r.Set, "uv.lock") && r.Install == "":
		p.commands = []string{"uv sync --frozen --compile-bytecode --link-mode=copy"}
	case r.Install != "":
		p.commands = []string{create}
	case has(r.Set, "requirements.txt"):
		p.commands = []string{create, "python -m pip install --disable-pip-version-check -r requirements.txt"}
	default:
		p.note = "without uv.lock or requirements.txt no Python packages are installed; --install takes a command"
	}
}

// has reports whether a set has any of the files.
func has(set fileset.Set, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return set.Get(name) != nil })
}

// declares reports whether any of these objects or arrays of a package.json has an entry.
func declares(manifest gjson.Result, fields ...string) bool {
	return slices.ContainsFunc(fields, func(field string) bool { return manifest.Get(field + ".@values.0").Exists() })
}

// hooksOf returns the scripts of a package.json that an install runs, in their order.
func hooksOf(manifest gjson.Result) []string {
	return slices.DeleteFunc([]string{"preinstall", "install", "postinstall", "prepare"}, func(name string) bool {
		return !manifest.Get("scripts." + name).Exists()
	})
}

// hasInnerHooks reports whether an install may build workspaces or native code of the project.
func hasInnerHooks(set fileset.Set) bool {
	for f := range set.All() {
		if path.Base(f.Path) == "binding.gyp" {
			return true
		}
		isOfWorkspace := strings.HasSuffix(f.Path, "/package.json")
		if isOfWorkspace && len(hooksOf(gjson.ParseBytes(f.Bytes()))) > 0 {
			return true
		}
	}
	return false
}
