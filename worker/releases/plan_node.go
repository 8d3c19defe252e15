package releases

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// nodeLocks are the lock files of JavaScript, in the order in which they count if a project has several.
var nodeLocks = []lock{
	{"pnpm-lock.yaml", "pnpm"},
	{"npm-shrinkwrap.json", "npm"},
	{"package-lock.json", "npm"},
	{"yarn.lock", "yarn"},
	{"bun.lock", "bun"},
	{"bun.lockb", "bun"},
}

// nodeArguments are the arguments of one package manager's install.
type nodeArguments struct {
	locked, unlocked string // with and without a lock file
	dev              string // is added to get the devDependencies, whatever NODE_ENV says
}

// yarn2 stands for Yarn from version 2 on, which has other arguments than Yarn 1.
const yarn2 = "yarn2"

var nodeTools = map[string]nodeArguments{
	"npm": {"ci --no-audit --no-fund", "install --no-package-lock --no-audit --no-fund", " --include=dev"},
	"pnpm": {
		"install --frozen-lockfile --package-import-method=clone-or-copy",
		"install --no-frozen-lockfile --package-import-method=clone-or-copy", " --prod=false",
	},
	"yarn": {"install --frozen-lockfile --non-interactive", "install --non-interactive", " --production=false"},
	yarn2:  {"install --immutable", "install --no-immutable", ""},
	"bun":  {"install --frozen-lockfile --backend=copyfile", "install --backend=copyfile", ""},
}

var (
	noScripts    = regexp.MustCompile(`(?m)^\s*ignore-scripts\s*=\s*true`)
	yarn2Version = regexp.MustCompile(`^yarn@([2-9]|\d\d)`)
)

// addNode adds the install command for JavaScript, and the hooks for the project's install scripts.
func (p *plan) addNode(pr *project) error {
	if err := checkManifest(pr); err != nil {
		return err
	}
	manifest := manifestOf(pr.files, "package.json")
	hooks := hooksOf(manifest)
	// A Python project may have a package.json only for tools, such as a formatter.
	onlyTools := len(p.commands) > 0 && !declares(manifest, "dependencies") && !pr.buildsWithNode(manifest)
	needed := len(hooks) > 0 || has(pr.files, "pnpm-workspace.yaml") ||
		declares(manifest, "dependencies", "devDependencies", "optionalDependencies", "peerDependencies", "workspaces")
	if !needed || onlyTools {
		return nil
	}
	chosen, err := p.chooseNodeLock(pr, manifest)
	if err != nil {
		return err
	}
	arguments := nodeTools[chosen.tool]
	if chosen.tool == "yarn" && usesYarn2(pr.files) {
		p.needsYarn2 = true
		arguments = nodeTools[yarn2]
		hooks = slices.DeleteFunc(hooks, func(name string) bool { return name == "prepare" })
	}
	command := chosen.tool + " " + arguments.locked
	if chosen.file == "" {
		command = chosen.tool + " " + arguments.unlocked
		p.note("the release has no lock file, so each node takes the newest versions that package.json allows")
	}
	if pr.build != "" || len(hooks) > 0 { // a hook is often a build too
		command += arguments.dev
	}
	p.commands = append(p.commands, command)
	p.addNodeTool(chosen)
	if !pr.ignoresScripts() {
		p.always = slices.Contains(hooks, "install") || hasInnerHooks(pr.files)
		for _, name := range hooks {
			p.hooks = append(p.hooks, chosen.tool+" run "+name)
		}
	}
	return nil
}

// buildsWithNode reports whether the build names a package manager for JavaScript, or one of the devDependencies.
func (pr *project) buildsWithNode(manifest gjson.Result) bool {
	tools := manifest.Get("devDependencies").Map()
	return slices.ContainsFunc(word.FindAllString(pr.build, -1), func(name string) bool {
		return slices.Contains(nodePrograms, name) || tools[cmp.Or(packageOf[name], name)].Exists()
	})
}

// addNodeTool records what the install needs of the node.
func (p *plan) addNodeTool(chosen lock) {
	p.versions = append(p.versions, "node --version")
	if chosen.tool == "bun" {
		p.versions = append(p.versions, "bun --version")
	}
	if chosen.tool != "npm" {
		p.ifMissing[chosen.tool] = fmt.Sprintf("%s asks for %s: put it in the node's PATH, or accept other versions "+
			"with --install 'npm install'", cmp.Or(chosen.file, "package.json"), chosen.tool)
	}
}

// PackageManager returns the package manager for JavaScript that a release's files ask for.
func PackageManager(files fileset.Set) string {
	pr := &project{files: files, command: []string{"node"}}
	chosen, _ := new(plan).chooseNodeLock(pr, manifestOf(files, "package.json")) // the install reports the error
	return cmp.Or(chosen.tool, "npm")
}

// chooseNodeLock returns the project's package manager, and its lock file if there is one.
func (p *plan) chooseNodeLock(pr *project, manifest gjson.Result) (lock, error) {
	tool, _, _ := strings.Cut(manifest.Get("packageManager").Str, "@")
	tool = cmp.Or(tool, manifest.Get("devEngines.packageManager.name").Str)
	if tool == "" {
		chosen := p.chooseLock(pr, nodeLocksOf(pr.files), `"packageManager" in package.json chooses another`)
		return cmp.Or(chosen, lock{tool: "npm"}), nil
	}
	isOwn := func(l lock) bool { return l.tool == tool }
	if !slices.ContainsFunc(nodeLocks, isOwn) {
		return lock{}, fmt.Errorf("package.json names the unknown package manager %.40q; "+
			"give its command with --install", tool)
	}
	locks := present(pr.files, nodeLocks)
	if i := slices.IndexFunc(locks, isOwn); i >= 0 {
		return locks[i], nil
	}
	if len(locks) > 0 {
		return lock{}, fmt.Errorf("package.json names %[1]s as its packageManager, but the release has only %[2]s, "+
			"of %[3]s; add the lock file of %[1]s, or correct packageManager, or give a command with --install",
			tool, locks[0].file, locks[0].tool)
	}
	return lock{tool: tool}, nil
}

// nodeLocksOf returns nodeLocks in the order for a project. Nobody gets a lock file of Yarn 2 by accident, so that one
// comes before those of npm.
func nodeLocksOf(set fileset.Set) []lock {
	if !usesYarn2(set) {
		return nodeLocks
	}
	isYarn := func(l lock) bool { return l.tool == "yarn" }
	return slices.Insert(slices.DeleteFunc(slices.Clone(nodeLocks), isYarn), 1, lock{"yarn.lock", "yarn"})
}

func usesYarn2(set fileset.Set) bool {
	isNamed := yarn2Version.MatchString(manifestOf(set, "package.json").Get("packageManager").Str)
	return isNamed || strings.Contains(textOf(set, "yarn.lock"), "\n__metadata:")
}

// checkManifest refuses a package.json that no package manager can read. It would seem to have no dependencies.
func checkManifest(pr *project) error {
	if !has(pr.files, "package.json") {
		return nil
	}
	if slices.Contains(pr.files.Contents("package.json").Bytes(), 0) {
		return errors.New("package.json is saved as UTF-16, which Node.js can't read; save it as UTF-8")
	}
	allowsComments := has(pr.files, "bun.lock", "bun.lockb")
	if !allowsComments && !gjson.Valid(textOf(pr.files, "package.json")) {
		return errors.New("package.json isn't valid JSON; `npm install` in your folder shows the place")
	}
	return nil
}

// manifestOf returns a package.json from its first brace on, since Bun allows comments before that.
func manifestOf(set fileset.Set, name string) gjson.Result {
	text := textOf(set, name)
	return gjson.Parse(text[max(0, strings.IndexByte(text, '{')):])
}

// ignoresScripts reports whether the install is told not to run the project's install scripts.
func (pr *project) ignoresScripts() bool {
	return strings.Contains(pr.install, "--ignore-scripts") || noScripts.MatchString(textOf(pr.files, ".npmrc"))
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
		if isOfWorkspace && len(hooksOf(manifestOf(set, f.Path))) > 0 {
			return true
		}
	}
	return false
}
