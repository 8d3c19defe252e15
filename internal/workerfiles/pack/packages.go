package pack

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// commandWord matches what may be a path or a package's name in a command.
var commandWord = regexp.MustCompile(`[\w@./-]+`)

// dependencyFields are the fields of a package.json whose packages an install brings.
var dependencyFields = []string{"dependencies", "devDependencies", "optionalDependencies"}

// nodePackage is a folder with a package.json.
type nodePackage struct {
	dir      string // relative to the workspace's root
	manifest gjson.Result
	isBot    bool // it is the member that the bot's command starts
}

func (w workspace) nodePackage(dir string) nodePackage {
	return nodePackage{dir: dir, manifest: manifestIn(w.text(path.Join(dir, "package.json"))), isBot: dir == w.member}
}

func (p nodePackage) name() string { return p.manifest.Get("name").Str }

func (p nodePackage) script(name string) string {
	return strings.TrimSpace(p.manifest.Get("scripts").Map()[name].Str)
}

// versionOf returns the version of a package that p depends on, or "".
func (p nodePackage) versionOf(name string) string {
	for _, field := range dependencyFields {
		if version := p.manifest.Get(field).Map()[name].Str; version != "" {
			return version
		}
	}
	return ""
}

// runs reports whether a shell command matches a pattern, or names a script of the package that does, at any depth.
func (p nodePackage) runs(command string, pattern *regexp.Regexp) bool {
	commands := []string{command}
	for i := 0; i < len(commands); i++ {
		if pattern.MatchString(commands[i]) {
			return true
		}
		for word := range strings.FieldsSeq(commands[i]) {
			for _, script := range []string{p.script("pre" + word), p.script(word)} {
				if script != "" && !slices.Contains(commands, script) {
					commands = append(commands, script)
				}
			}
		}
	}
	return false
}

// installRuns reports whether the package's install scripts run a command that matches a pattern.
func (p nodePackage) installRuns(pattern *regexp.Regexp) bool {
	return p.runs(strings.Join(installScripts, " "), pattern)
}

// members returns the packages of a workspace of npm, pnpm, Yarn or Bun. For **, it looks three folders deep.
func (w workspace) members() (members []nodePackage) {
	patterns := w.nodePatterns()
	var files []string
	for _, pattern := range patterns {
		for _, depth := range []string{"*", "*/*", "*/*/*"} {
			glob := path.Join(strings.ReplaceAll(pattern, "**", depth), "package.json")
			found, _ := fs.Glob(os.DirFS(w.root), glob) // a malformed pattern matches nothing
			files = append(files, found...)
		}
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		dir := path.Dir(file)
		if dir != "." && !strings.Contains(dir, "node_modules") && (workspace{w.root, dir}).lists(patterns) {
			members = append(members, w.nodePackage(dir))
		}
	}
	return members
}

// Member returns the folder of the workspace's member that a command names, by a path or by its name. If the command
// names none, the root's start script may. It returns "" if neither does, or if the release is no workspace.
func (r *Packed) Member(command []string) string {
	w := workspace{root: r.Dir}
	members := w.members()
	words := commandWord.FindAllString(strings.Join(command, " "), -1)
	if slices.Contains(words, "start") {
		words = append(words, commandWord.FindAllString(w.nodePackage(".").script("start"), -1)...)
	}
	for _, word := range words {
		for _, p := range members {
			if word == p.name() || strings.HasPrefix(path.Clean(word)+"/", p.dir+"/") {
				return p.dir
			}
		}
	}
	return ""
}

// neededMembers returns w.member and the members that it depends on, each after those that it needs.
func (w workspace) neededMembers() (needed []nodePackage) {
	members := w.members()
	seen := map[string]bool{}
	var add func(nodePackage)
	add = func(p nodePackage) {
		seen[p.dir] = true
		for _, other := range members {
			if !seen[other.dir] && p.versionOf(other.name()) != "" {
				add(other)
			}
		}
		needed = append(needed, p)
	}
	add(w.nodePackage(w.member))
	return needed
}
