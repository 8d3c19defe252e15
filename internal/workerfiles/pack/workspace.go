package pack

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
	"github.com/tidwall/gjson"
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// lockFiles are the lock files of the package managers for JavaScript.
var lockFiles = []string{
	"pnpm-lock.yaml", "package-lock.json", "npm-shrinkwrap.json", "yarn.lock", "bun.lock", "bun.lockb",
}

// outsideFolder matches the version of a dependency that is a path outside of the project's folder.
var outsideFolder = regexp.MustCompile(`^(file:|link:|portal:)?\.\./`)

// CheckWorkspace refuses a folder that the nodes can't install by itself, because its dependencies are in the folders
// around it. They would install other versions, or ask a public registry for a package that is private.
func (r *Packed) CheckWorkspace() error {
	manifest := manifestIn(r.text("package.json"))
	for root := r.Dir; !isRepository(root) && root != filepath.Dir(root); {
		root = filepath.Dir(root)
		member, _ := filepath.Rel(root, r.Dir) // both paths are absolute
		w := workspace{root: root, member: filepath.ToSlash(member)}
		if need := r.needOfNodeWorkspace(w, manifest); need != "" {
			return w.refusal(need, w.buildFlag(), w.startCommand())
		}
		if r.needsUVWorkspace(w) {
			const installAll = " --install 'uv sync --frozen --all-packages'"
			return w.refusal("its uv.lock", installAll, "python "+shellword.Quote(w.member+"/bot.py"))
		}
	}
	for name, version := range manifest.Get("dependencies").ForEach {
		if outsideFolder.MatchString(version.Str) {
			return errs.WithHint(
				fmt.Errorf("%w: the dependency %s is outside of the folder, at %s", errs.ErrRefused, name, version.Str),
				"deploy a folder that has both the bot and that package, or give --install a command")
		}
	}
	return nil
}

// MemberError is the refusal of a member of a workspace.
type MemberError struct {
	error
	// Root is the way to the workspace's root, and Arguments are what `botnode setup` needs there, for a shell.
	Root, Arguments string
}

// Unwrap returns the refusal.
func (e *MemberError) Unwrap() error { return e.error }

// workspace is a folder that may be the root of a workspace. member is the path from there to the bot's folder.
type workspace struct{ root, member string }

func (w workspace) text(name string) string { return configfile.Text(filepath.Join(w.root, name)) }

func (w workspace) refusal(need, flags, command string) error {
	root := w.root
	if here, err := os.Getwd(); err == nil {
		relative, _ := filepath.Rel(here, root) // "" on another drive
		root = cmp.Or(relative, root)
	}
	if strings.Contains(root, " ") {
		root = `"` + root + `"`
	}
	err := fmt.Errorf("%w: %s is a member of the workspace %s, and needs %s", errs.ErrRefused, w.member, w.root, need)
	return errs.WithHint(&MemberError{err, root, strings.TrimSpace(flags + " -- " + command)},
		fmt.Sprintf("run `botnode deploy %s%s`, and give the nodes a command that starts the bot from there, "+
			"such as `-- %s`. To send the member alone, give --install a command", root, flags, command))
}

// lists reports whether a workspace's patterns name the bot's folder. A pattern that begins with ! excludes.
func (w workspace) lists(patterns []string) (listed bool) {
	for _, pattern := range patterns {
		pattern, excludes := strings.CutPrefix(pattern, "!")
		if !matchesGlob(strings.Split(path.Clean(pattern), "/"), strings.Split(w.member, "/")) {
			continue
		}
		if excludes {
			return false
		}
		listed = true
	}
	return listed
}

// matchesGlob matches the parts of a path against those of a pattern, in which ** stands for any number of parts.
func matchesGlob(pattern, parts []string) bool {
	if len(pattern) == 0 {
		return len(parts) == 0
	}
	if pattern[0] == "**" && matchesGlob(pattern[1:], parts) {
		return true
	}
	if len(parts) == 0 {
		return false
	}
	if pattern[0] == "**" {
		return matchesGlob(pattern, parts[1:])
	}
	matches, _ := path.Match(pattern[0], parts[0]) // a malformed pattern matches nothing
	return matches && matchesGlob(pattern[1:], parts[1:])
}

// nodePatterns returns the patterns of the members of a workspace of npm, pnpm, Yarn or Bun.
func (w workspace) nodePatterns() []string {
	var pnpm struct{ Packages []string }
	_ = yaml.Unmarshal([]byte(w.text("pnpm-workspace.yaml")), &pnpm) // pnpm itself would refuse a malformed file
	patterns := pnpm.Packages
	list := manifestIn(w.text("package.json")).Get("workspaces")
	if list.IsObject() {
		list = list.Get("packages")
	}
	for _, pattern := range list.Array() {
		patterns = append(patterns, pattern.Str)
	}
	return patterns
}

// needOfNodeWorkspace says what the bot needs of a workspace that it is a member of, or returns "".
func (r *Packed) needOfNodeWorkspace(w workspace, manifest gjson.Result) string {
	patterns := w.nodePatterns()
	if !manifest.Exists() || !w.lists(patterns) {
		return ""
	}
	ownLock := lockFileIn(r.Dir) != ""
	siblings := w.members()
	hasDependencies := manifestIn(w.text("package.json")).Get("dependencies.@values.0").Exists()
	for _, field := range dependencyFields {
		for name, version := range manifest.Get(field).ForEach {
			hasDependencies = true
			hasName := func(p nodePackage) bool { return p.name() == name.Str }
			isSibling := !ownLock && slices.ContainsFunc(siblings, hasName)
			if isSibling || strings.HasPrefix(version.Str, "workspace:") {
				return "its package " + name.Str
			}
		}
	}
	if lock := lockFileIn(w.root); lock != "" && hasDependencies && !ownLock {
		return "its " + lock
	}
	return ""
}

func lockFileIn(dir string) string {
	for _, lock := range lockFiles {
		if exists(filepath.Join(dir, lock)) {
			return lock
		}
	}
	return ""
}

// needsUVWorkspace reports whether the bot is a member of a workspace of uv, and has no list of versions of its own.
func (r *Packed) needsUVWorkspace(w workspace) bool {
	ownVersions := r.Set.Get("uv.lock") != nil || r.Set.Get("requirements.txt") != nil
	if r.Set.Get("pyproject.toml") == nil || ownVersions {
		return false
	}
	var file struct {
		Tool struct {
			UV struct {
				Workspace struct{ Members, Exclude []string }
			}
		}
	}
	_, _ = toml.Decode(w.text("pyproject.toml"), &file) // uv itself would refuse a malformed file
	lists := file.Tool.UV.Workspace
	return w.lists(lists.Members) && !w.lists(lists.Exclude)
}

// manager returns the package manager whose lock file the workspace has.
func (w workspace) manager() string {
	lock := lockFileIn(w.root)
	for _, manager := range []string{"pnpm", "yarn", "bun"} {
		if strings.HasPrefix(lock, manager) {
			return manager
		}
	}
	return "npm"
}

// buildFlag returns the flag with which a deploy of the workspace builds the member, or "" if it needs none.
func (w workspace) buildFlag() string {
	b := builder{Packed: &Packed{Options: Options{Dir: w.root}}, manager: w.manager()}
	b.addMembers(w)
	if len(b.result.Steps) == 0 {
		return ""
	}
	return " --build " + shellword.Quote(b.result.Command())
}

// startCommand returns a command that starts the member from the workspace's root. Frameworks find a bot's commands
// through the package.json of the folder in which it runs.
func (w workspace) startCommand() string {
	p := w.nodePackage(w.member)
	main := p.manifest.Get("main").Str
	start := "node " + shellword.Quote(cmp.Or(main, "index.js"))
	if main == "" && p.script("start") != "" {
		start = w.manager() + " run start"
	}
	return "sh -c " + shellword.Quote(enter(w.member)+" && "+start)
}
