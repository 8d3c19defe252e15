package pack

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// outputFolders are the usual names of the folders that a build fills.
var outputFolders = []string{"dist", "build", "out", "lib", ".next"}

var (
	// inFolder matches a relative path in a command. Its group is the first folder of that path.
	inFolder = regexp.MustCompile(`(?:^|[\s"'=])(?:\./)?([\w.-]+)/`)
	// outDir matches the folder that TypeScript writes to. tsconfig.json may have comments, so it isn't read as JSON.
	outDir = regexp.MustCompile(`(?m)^[^/\n]*"outDir"\s*:\s*"([^"]+)"`)
	// runsBuild matches a script that builds the project.
	runsBuild = regexp.MustCompile(`\b(npm|pnpm|yarn|bun)( run)? build\b|\btsc\b`)
	// runsSource matches a script that runs TypeScript without a build.
	runsSource = regexp.MustCompile(`\b(tsx|ts-node)\b|\.ts\b`)
)

// installScripts are the scripts of a package.json that an install runs.
var installScripts = []string{"preinstall", "install", "postinstall", "prepare"}

// Build is what a release's manifests say has to run after the install.
type Build struct {
	// Steps are shell commands, and Reasons say what asks for them.
	Steps, Reasons []string
	// Lacks are the folders that the steps seem to fill, and that the bot won't have without them.
	Lacks []string
}

// Command returns the value for --build.
func (b *Build) Command() string { return strings.Join(b.Steps, " && ") }

// Build returns the build of a bot with a command and a package manager. It has no steps if there is nothing to build,
// or if the install does it anyway. In a workspace it has only the member that the command starts, and the members that
// this one needs.
func (r *Packed) Build(command []string, manager string) Build {
	w := workspace{root: r.Dir, member: r.Member(command)}
	b := builder{Packed: r, manager: manager, command: strings.Join(command, " ")}
	b.addMembers(w)
	if !b.hasScript {
		b.addScript(w.nodePackage("."))
	}
	return b.result
}

// builder collects the steps of a Build.
type builder struct {
	*Packed
	manager   string
	command   string // the bot's
	result    Build
	hasScript bool // a step runs a build script
}

// addMembers adds all but the build script of the workspace's root, which would build the other members too.
func (b *builder) addMembers(w workspace) {
	root := w.nodePackage(".")
	b.addPrisma(root)
	if w.member == "" || root.installRuns(runsBuild) {
		return
	}
	for _, p := range w.neededMembers() {
		b.addPrisma(p)
		b.addScript(p)
	}
}

func (b *builder) addStep(p nodePackage, step, reason string) {
	if p.dir != "." {
		step = "(" + enter(p.dir) + " && " + step + ")"
	}
	b.result.Steps = append(b.result.Steps, step)
	b.result.Reasons = append(b.result.Reasons, reason)
}

// enter returns the shell command that changes to a folder. It has double quotes, which stay readable inside the single
// ones of a suggested flag.
func enter(dir string) string {
	if strings.HasPrefix(dir, "-") {
		dir = "./" + dir
	}
	return `cd "` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`").Replace(dir) + `"`
}

// addScript adds the build script of a package, if it has one that the install doesn't run.
func (b *builder) addScript(p nodePackage) {
	script := p.script("build")
	builds := func(name string) bool { return p.script(name) == script || runsBuild.MatchString(p.script(name)) }
	if script == "" || slices.ContainsFunc(installScripts, builds) {
		return
	}
	b.hasScript = true
	b.addStep(p, b.manager+" run build", path.Join(p.dir, "package.json")+" has the build script `"+script+"`")
	if runsBuild.MatchString(b.command) {
		return
	}
	var outputs []string
	if p.dir == "." || p.isBot {
		outputs = outputsIn(p.dir, strings.ReplaceAll(b.command, " "+p.dir+"/", " "))
	}
	if !builds("prestart") && !builds("start") && !runsSource.MatchString(p.script("start")) {
		outputs = append(outputs, b.outputsOf(p)...)
	}
	if i := slices.IndexFunc(outputs, func(folder string) bool { return !b.hasAnyIn(folder) }); i >= 0 {
		b.result.Lacks = append(b.result.Lacks, outputs[i])
	}
}

// outputsOf returns the folders that a package's build seems to fill.
func (b *builder) outputsOf(p nodePackage) (folders []string) {
	m := outDir.FindStringSubmatch(b.text(path.Join(p.dir, "tsconfig.json")))
	if m != nil && path.Clean(m[1]) != "." {
		folders = append(folders, path.Join(p.dir, m[1]))
	}
	for _, name := range b.Ignored {
		isOfPackage := p.dir == "." || fileset.Within(name, p.dir)
		if isOfPackage && slices.Contains(outputFolders, path.Base(name)) {
			folders = append(folders, name)
		}
	}
	entries := []string{p.manifest.Get("main").Str, p.manifest.Get("exports").Raw, p.script("start")}
	return append(folders, outputsIn(p.dir, strings.Join(entries, " "))...)
}

// outputsIn returns the usual folders of builds that the paths in a text begin with. They are relative to dir.
func outputsIn(dir, text string) (folders []string) {
	for _, m := range inFolder.FindAllStringSubmatch(text, -1) {
		if slices.Contains(outputFolders, m[1]) {
			folders = append(folders, path.Join(dir, m[1]))
		}
	}
	return folders
}

// CheckIgnoredScript refuses a command that names code which git ignores. It is for a release without a build or an
// install command, which might make that code.
func (r *Packed) CheckIgnoredScript(command []string) error {
	root := workspace{root: r.Dir}.nodePackage(".")
	if slices.ContainsFunc(installScripts, func(name string) bool { return root.script(name) != "" }) {
		return nil
	}
	for _, word := range command {
		name := path.Clean(word)
		i := slices.IndexFunc(r.Ignored, func(ignored string) bool { return fileset.Within(name, ignored) })
		isCode := filekind.Is(name, filekind.Source) && !filekind.Is(name, filekind.Settings)
		if i >= 0 && isCode && exists(r.local(name)) {
			return errs.WithHint(fmt.Errorf("the bot's command names %s, which git ignores", name),
				"--include "+r.Ignored[i]+" sends it, at each deploy, and --build COMMAND makes it on the nodes")
		}
	}
	return nil
}

func (r *Packed) hasAnyIn(folder string) bool {
	for f := range r.Set.All() {
		if f.Kind != fileset.Folder && fileset.Within(f.Path, folder) {
			return true
		}
	}
	return false
}

// manifestIn parses a package.json from its first brace on, since Bun allows comments before that.
func manifestIn(text string) gjson.Result {
	return gjson.Parse(text[max(0, strings.IndexByte(text, '{')):])
}

// text returns the text of a file of the release, or "".
func (r *Packed) text(name string) string { return configfile.Decode(r.Set.Contents(name).Reader()) }
