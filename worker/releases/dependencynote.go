package releases

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
)

// packageFolders say where the installed packages of a release are, and which file of a package has its version.
var packageFolders = []struct{ pattern, versionFile string }{
	{venv + "/lib/*/site-packages/*.dist-info", "METADATA"},
	{"node_modules/[^.@]*", "package.json"},
	{"node_modules/@*/*", "package.json"},
}

// dependencyNote returns what the operator should know of the dependencies of a release that is being deployed, or "".
// It is reported beside the install's state, and not in its output, which a talkative build may push out.
func (in *Installer) dependencyNote(r *fsm.Release) string {
	v := in.view()
	if r.ID != v.next.ID {
		return ""
	}
	var notes []string
	rec, _ := in.store.installed(folderOf(r))
	if !rec.Reused.IsZero() {
		notes = append(notes, "reused the dependencies that were installed on "+rec.Reused.UTC().Format(time.DateOnly))
	}
	if current, ok := in.store.installed(folderOf(&v.current)); ok {
		if lost := lostPackages(current, rec.Dir); len(lost) > 0 {
			notes = append(notes, fmt.Sprintf("this release lacks %s, which release %d got after its install, "+
				"as by `botnode exec`", SomeOf(lost), v.current.Number))
		}
	}
	if hasReinstalled := r.Reinstall == r.ID; len(notes) > 0 && !hasReinstalled {
		notes = append(notes, "`botnode deploy --reinstall` takes the newest versions that the files allow")
	}
	return strings.Join(notes, "; ")
}

// lostPackages returns the packages that were put into a release after its install, and that the release in the folder
// next lacks in that version.
func lostPackages(current record, next string) (names []string) {
	for _, kind := range packageFolders {
		folders, _ := fs.Glob(os.DirFS(current.Dir), kind.pattern) // the patterns are valid
		for _, folder := range folders {
			info, err := os.Lstat(filepath.Join(current.Dir, folder))
			if err != nil || !info.ModTime().After(current.At) {
				continue
			}
			// A missing file counts as an empty one.
			had, _ := os.ReadFile(filepath.Join(current.Dir, folder, kind.versionFile))
			has, _ := os.ReadFile(filepath.Join(next, folder, kind.versionFile))
			if len(had) > 0 && !bytes.Equal(had, has) {
				name := strings.TrimPrefix(folder, "node_modules/")
				if versioned, isPython := strings.CutSuffix(path.Base(folder), ".dist-info"); isPython {
					name = versioned
				}
				names = append(names, name)
			}
		}
	}
	return names
}
