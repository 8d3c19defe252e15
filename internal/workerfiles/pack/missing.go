package pack

import (
	"os"
	"path"
	"regexp"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var (
	// notFound matches the errors with which Node.js, TypeScript and Python name a file or a module that they miss.
	notFound = regexp.MustCompile(`(?:Cannot find module|No module named|can't open file|ENOENT\b[^'\n]*|` +
		`No such file or directory:) '([^'\n]+)'|(\S+): not found`)
	// beforeName matches what precedes a file's name in a release: the release's folder, or ./ and ../.
	beforeName = regexp.MustCompile(`^.*/\d+-[0-9a-f]{16,}/app/|^(\.\.?/)+`)
)

// Missed returns the file or the folder that was left out of the release, and whose lack a program's output complains
// of. It returns "" if there is none.
func (r *Packed) Missed(output string) (name string, isFolder bool) {
	for _, m := range notFound.FindAllStringSubmatch(output, -1) {
		wanted := path.Clean(beforeName.ReplaceAllString(m[1]+m[2], ""))
		if strings.HasPrefix(m[0], "No module named") {
			wanted = strings.ReplaceAll(wanted, ".", "/")
		}
		for _, name := range r.leftOut() {
			if mayMean(wanted, name) && !r.clusterHas(name) {
				info, err := os.Stat(r.local(name))
				return name, err == nil && info.IsDir()
			}
		}
	}
	return "", false
}

// mayMean reports whether the path that a program has asked for may be the path name, or be below it. The program's
// path may lack the extension, and may be relative to any folder above name.
func mayMean(wanted, name string) bool {
	for found := true; found; _, name, found = strings.Cut(name, "/") {
		if fileset.Within(wanted, name) || wanted == strings.TrimSuffix(name, path.Ext(name)) {
			return true
		}
	}
	return false
}
