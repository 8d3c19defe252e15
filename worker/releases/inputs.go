package releases

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path"
	"regexp"
	"runtime"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var (
	// installerInput matches what package managers read, and what well-known packages read as they are installed.
	installerInput = regexp.MustCompile(`(^|/)(package(-lock)?\.json|npm-shrinkwrap\.json|pnpm-[\w-]+\.yaml|` +
		`\.pnpmfile\.cjs|\.npmrc|\.yarnrc(\.yml)?|(pyproject|uv|poetry|pdm|bunfig)\.toml|setup\.(py|cfg)|` +
		`Pipfile|\.python-version)$|` +
		`(?i:requirements|constraints).*\.txt$|\.(lockb?|prisma|patch|whl|tgz|tar\.gz)$|(^|/)(\.yarn|node_modules)/`)
	// localPackage matches a package that pnpm and Yarn copy into node_modules.
	localPackage = regexp.MustCompile(`"file:([^"]+)"`)
	// word matches what may be a file's name in a command or in a list of requirements.
	word = regexp.MustCompile(`[\w./@+-]+`)
)

// depsFolder returns the name of the folder that keeps a release's installed dependencies. The name is a hash of all
// that they are made from: the commands, the runtimes' versions, NODE_ENV, the architecture, and the files that package
// managers read. It also covers the last `botnode deploy --reinstall`, so that even a node which has missed that deploy
// reuses no older install. Releases with the same hash can reuse one install.
func (x *install) depsFolder(ctx context.Context) (string, error) {
	var versions progress
	// A missing runtime is no error here, since it may not be needed. If it is needed, the install fails and says so.
	script := "exec 2>/dev/null; " + strings.Join(x.plan.versions, "; ") + `; echo "$NODE_ENV"`
	if err := x.shell(ctx, script, versions.print); err != nil {
		return "", err
	}
	made := fmt.Appendf(nil, "%q %q %s %s", x.plan.commands, versions.get().Output, runtime.GOARCH,
		inputsOf(x.project.files, x.project.install).Sum())
	if x.release.Reinstall != 0 { // otherwise the folders of earlier versions of botnode keep their names
		made = fmt.Appendf(made, " %d", x.release.Reinstall)
	}
	return fmt.Sprintf("%s%.12x", depsPrefix, sha256.Sum256(made)), nil
}

// inputs collects the files of a release that its dependencies are made from.
type inputs struct {
	set   fileset.Set
	found fileset.Changes
}

// inputsOf returns the files of a release that its install reads. command is the user's own install command, or "".
func inputsOf(set fileset.Set, command string) fileset.Set {
	in := inputs{set, fileset.Changes{}}
	in.addNamed(".", command)
	for f := range set.All() {
		if installerInput.MatchString(f.Path) {
			in.add(f)
		}
	}
	return fileset.Set{}.With(in.found)
}

// add adds a file, unless it is nil, and also the files that it refers to.
func (in inputs) add(f *fileset.File) {
	if f == nil || in.found[f.Path] != nil {
		return
	}
	in.found[f.Path] = f
	switch dir := path.Dir(f.Path); {
	case f.Kind == fileset.Link:
		in.addNamed(dir, string(f.Bytes()))
	case path.Ext(f.Path) == ".txt", path.Ext(f.Path) == ".in": // as in -r base.txt
		in.addNamed(dir, textOf(in.set, f.Path))
	case path.Base(f.Path) == "package.json":
		in.addPackages(dir, f.Bytes())
	}
}

// addNamed adds the files that the words of a text name, relative to dir.
func (in inputs) addNamed(dir, text string) {
	for _, name := range word.FindAllString(text, -1) {
		in.add(in.set.Get(path.Join(dir, name)))
	}
}

// addPackages adds all files of the local packages that a package.json depends on.
func (in inputs) addPackages(dir string, manifest []byte) {
	var folders []string
	for _, m := range localPackage.FindAllSubmatch(manifest, -1) {
		folders = append(folders, path.Join(dir, string(m[1])))
	}
	for _, spec := range gjson.GetBytes(manifest, "dependencies").Map() {
		if strings.HasPrefix(spec.Str, ".") {
			folders = append(folders, path.Join(dir, spec.Str))
		}
	}
	for _, folder := range folders {
		for f := range in.set.All() {
			if folder == "." || fileset.Within(f.Path, folder) {
				in.add(f)
			}
		}
	}
}
