package releases

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Programs returns the runtimes and package managers that a node needs to install a release. command is the worker's
// command line, and install is the value of --install, or "". The error is the one with which the install would fail.
func Programs(files fileset.Set, command []string, install string) ([]string, error) {
	p, err := planFor(&project{files: files, command: command, install: install})
	programs := slices.Collect(maps.Keys(p.ifMissing))
	for _, line := range p.commands {
		if strings.HasSuffix(line, " -m venv "+venv) {
			programs = append(programs, "python3") // the install falls back to it, whichever Python the command names
		}
		if strings.HasPrefix(line, "npm ") {
			programs = append(programs, "npm")
		}
	}
	usesNode := install == "" && slices.Contains(p.versions, "node --version")
	if usesNode && !slices.Contains(programs, "bun") {
		programs = append(programs, "node")
	}
	return programs, err
}

// InstallCommands returns shell commands that install and build a release as a node does, for whoever runs it without
// one. The arguments are as for Programs, and build is the value of --build, or "".
func InstallCommands(files fileset.Set, command []string, install, build string) []string {
	pr := &project{files: files, command: command, install: install, build: build}
	p, _ := planFor(pr) // the nodes have installed the release by this plan
	commands := p.commands
	if len(commands) > 0 && strings.HasSuffix(commands[0], " -m venv "+venv) {
		commands[0] = "python3 -m venv " + venv // the plan has chosen among this computer's Pythons
		for _, name := range slices.Compact(slices.Sorted(slices.Values(pr.venvNames()))) {
			if name != venv && path.Base(name) == name {
				commands = append(commands, "ln -s "+venv+" "+quoted(name))
			}
		}
	}
	if build != "" {
		commands = append(commands, build)
	}
	return commands
}
