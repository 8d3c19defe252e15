package releases

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// commandNotFound is the exit code with which a shell reports an unknown program.
const commandNotFound = 127

// notFound matches the words in which dash, bash and Bun's shell report an unknown program.
var notFound = regexp.MustCompile(`command not found: ([\w./-]+)|([\w./-]+): (?:command )?not found`)

// packageOf has the npm packages whose programs have another name than the package.
var packageOf = map[string]string{
	"tsc": "typescript", "swc": "@swc/cli", "babel": "@babel/cli", "nest": "@nestjs/cli", "run-s": "npm-run-all",
}

// nodePrograms are the programs for JavaScript that a node has to have, since no project brings them.
var nodePrograms = []string{"node", "npm", "npx", "pnpm", "yarn", "bun", "bunx"}

// adviceFor returns advice to append to the error of a script, or "" if there is none.
func (x *install) adviceFor(err error) string {
	failure, ok := errors.AsType[*worker.ScriptError](err)
	if !ok || failure.Explained {
		return ""
	}
	if m := notFound.FindStringSubmatch(failure.Why); m != nil {
		return "; " + x.adviceOnMissing(cmp.Or(m[1], m[2]))
	}
	if failure.Code == commandNotFound {
		return "; " + needsProgram
	}
	return ""
}

const needsProgram = "put that program in the node's PATH, or deploy with another --install or --build"

// adviceOnMissing says what to do about a program that a command hasn't found.
func (x *install) adviceOnMissing(program string) string {
	if advice := x.plan.ifMissing[program]; advice != "" {
		return advice
	}
	name := cmp.Or(packageOf[path.Base(program)], path.Base(program))
	manifest := manifestOf(x.project.files, "package.json")
	lists := func(field string) bool { return manifest.Get(field).Map()[name].Exists() }
	isListed := lists("devDependencies") || lists("dependencies")
	isRuntime := slices.Contains(nodePrograms, program) || pythonName.MatchString(program)
	switch {
	case isListed && x.project.install != "":
		return fmt.Sprintf("package.json lists %s, but the command of --install hasn't installed it: "+
			"let it install the devDependencies too, or remove it with --install ''", name)
	case isListed:
		return fmt.Sprintf("package.json lists %s, but it isn't installed at this point: "+
			"run the step with --build, and check that the lock file has the package", name)
	case path.Base(program) != program:
		return "the release has no such file: a deploy doesn't send what .gitignore names"
	case manifest.Exists() && !isRuntime:
		return fmt.Sprintf("package.json doesn't list %s: add that package to the devDependencies, "+
			"or install the program on the nodes", name)
	}
	return needsProgram
}

// SomeOf lists the first few files or packages. It keeps the list short, so that the advice after it still
// fits into a report.
func SomeOf(files []string) string {
	text := fmt.Sprintf("%.100q", files[0])
	for i, name := range files[1:] {
		longer := fmt.Sprintf("%s, %q", text, name)
		if len(longer) > fsm.MaxKey/5 {
			return fmt.Sprintf("%s and %d more", text, len(files)-1-i)
		}
		text = longer
	}
	return text
}
