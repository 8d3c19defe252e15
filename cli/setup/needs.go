package setup

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/Masterminds/semver/v3"
	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/releases"
)

// needs are what the bot needs of a host.
type needs struct {
	programs []string
	venv     bool // Python has to make a virtual environment
	versions []versionRange
}

// versionRange says which versions of Node.js or Python a project accepts.
type versionRange struct {
	program string // "node" or "python"
	text    string // as the project has it
	source  string // where the project has it
}

// systemPrograms are the first words of a command that no release brings along.
var systemPrograms = []string{"node", "npm", "npx", "pnpm", "yarn", "bun", "deno", "uv", "poetry", "pdm", "pipenv"}

// needsOf returns what a release needs to be installed and run. install is the value of --install, or "".
func needsOf(code fileset.Set, command []string, install string) (n needs, err error) {
	n.programs, err = releases.Programs(code, command, install)
	first := command[0]
	isPython := strings.HasPrefix(first, "python")
	n.venv = slices.Contains(n.programs, "python3")
	// The virtual environment is made with the Python that the command names.
	if n.venv && strings.HasPrefix(first, "python3.") {
		n.programs[slices.Index(n.programs, "python3")] = first
	}
	isOfSystem := slices.Contains(systemPrograms, first) || path.IsAbs(first)
	if isOfSystem || (isPython && !n.venv) {
		n.programs = append(n.programs, first)
	}
	if slices.Contains([]string{"npm", "npx", "pnpm", "yarn"}, first) {
		n.programs = append(n.programs, "node")
	}
	slices.Sort(n.programs)
	n.programs = slices.Compact(n.programs)

	var pyproject struct {
		Project struct {
			Python string `toml:"requires-python"`
		}
		Tool struct {
			Poetry struct{ Dependencies struct{ Python string } }
		}
	}
	_, _ = toml.Decode(textOf(code, "pyproject.toml"), &pyproject) // the install reports a broken file
	lockedLibrary := gjson.Get(textOf(code, "package-lock.json"), `packages.node_modules/discord\.js.engines.node`)
	n.versions = []versionRange{
		{"node", gjson.Get(textOf(code, "package.json"), "engines.node").Str, "package.json"},
		{"node", lockedLibrary.Str, "discord.js"},
		{"python", pyproject.Project.Python, "pyproject.toml"},
		{"python", pyproject.Tool.Poetry.Dependencies.Python, "pyproject.toml"},
	}
	return n, err
}

func textOf(set fileset.Set, name string) string {
	return configfile.Decode(set.Contents(name).Reader())
}

// unmetBy returns a range that a program's version isn't in. A range or a version that can't be read is no obstacle.
func (n *needs) unmetBy(program, version string) (versionRange, bool) {
	have, err := semver.NewVersion(version)
	if err != nil {
		return versionRange{}, false
	}
	for _, r := range n.versions {
		accepted, err := semver.NewConstraint(fromPython(r.text))
		if strings.HasPrefix(program, r.program) && err == nil && !accepted.Check(have) {
			return r, true
		}
	}
	return versionRange{}, false
}

// compatibleMinor matches Python's ~=3.9, which allows later minor versions, unlike ~=3.9.1.
var compatibleMinor = regexp.MustCompile(`~=\s*(\d+\.\d+)\s*(,|$)`)

// fromPython writes the operators of Python's version ranges as npm has them.
func fromPython(text string) string {
	text = compatibleMinor.ReplaceAllString(text, "^$1$2")
	return strings.NewReplacer("~=", "~", "==", "=").Replace(text)
}
