package pack

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/input/configfile"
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

// Build is the build script of a release's package.json.
type Build struct {
	Script string
	// Lacks is a folder that the script seems to fill, and that the bot won't have without it. It is "" if there is no
	// sign of such a folder.
	Lacks string
}

// Build returns the release's build script. It returns false if there is none, or if the install runs it anyway.
func (r *Packed) Build() (Build, bool) {
	manifest := manifestIn(r.text("package.json"))
	script := func(name string) string { return strings.TrimSpace(manifest.Get("scripts." + name).Str) }
	b := Build{Script: script("build")}
	builds := func(name string) bool { return script(name) == b.Script || runsBuild.MatchString(script(name)) }
	if b.Script == "" || slices.ContainsFunc([]string{"install", "postinstall", "prepare"}, builds) {
		return Build{}, false
	}
	if !builds("prestart") && !builds("start") && !runsSource.MatchString(script("start")) {
		b.Lacks = r.missingOutput(manifest.Get("main").Str + " " + script("start"))
	}
	return b, true
}

// missingOutput returns a folder that a build seems to fill, and that the release doesn't have, or "". entries is a
// text with the paths at which the program begins.
func (r *Packed) missingOutput(entries string) string {
	var folders []string
	if m := outDir.FindStringSubmatch(r.text("tsconfig.json")); m != nil {
		folders = append(folders, path.Clean(m[1]))
	}
	named := slices.Clone(r.Ignored)
	for _, m := range inFolder.FindAllStringSubmatch(entries, -1) {
		named = append(named, m[1])
	}
	for _, name := range named {
		if slices.Contains(outputFolders, path.Base(name)) {
			folders = append(folders, name)
		}
	}
	for _, folder := range folders {
		if folder != "." && !r.hasAnyIn(folder) {
			return folder
		}
	}
	return ""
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
