// Package pack moves sets of files between an operator's disk and memory. It packs a bot's folder as a release, which
// is the version of the code that `botnode deploy` uploads. It also reads what `botnode files put` sends, and saves
// what `botnode files get` has fetched.
package pack

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/internal/filetar"
)

// Options say what belongs to a release.
type Options struct {
	Dir string
	// Include are paths in Dir that are packed although a .gitignore names them.
	Include []string
	// Replicated are the paths of --files: the bot's data, which the cluster replicates apart from its code.
	Replicated []string
	// Absent are those of the Replicated paths in which the cluster has no file yet.
	Absent []string
	// TokenFile is the file with the admin token in use, or "".
	TokenFile string
	MaxBytes  int64
}

// Omission is a path that was left out, and that the user may expect in the release.
type Omission struct{ Path, Why string }

// Release reads a bot's code, without what .gitignore names and what is never deployed, such as secrets. The set is in
// memory, so that a repeated upload sends the same bytes.
func Release(o Options) (fileset.Set, []Omission, error) {
	p := packer{Options: o, budget: filetar.Budget{MaxBytes: o.MaxBytes}, files: fileset.Changes{}}
	if err := p.open(); err != nil {
		return fileset.Set{}, nil, err
	}
	if err := p.addFolder(".", false); err != nil {
		return fileset.Set{}, nil, err
	}
	set := fileset.Set{}.With(p.files)
	if set.Size() == 0 {
		return set, p.omitted, fmt.Errorf("%s has no code to deploy; check the folder and .gitignore", p.Dir)
	}
	return set, p.omitted, errors.Join(set.Check(), set.CheckLinks())
}

// packer walks a bot's folder, and collects the files of a release.
type packer struct {
	Options
	token   fs.FileInfo // of TokenFile, or nil
	ignores *ignores
	budget  filetar.Budget
	files   fileset.Changes
	omitted []Omission
}

// open checks the options, and reads the .gitignore files above the bot's folder.
func (p *packer) open() (err error) {
	if p.Dir, err = filepath.Abs(p.Dir); err != nil {
		return err
	}
	if p.Dir, err = filepath.EvalSymlinks(p.Dir); err != nil {
		return err
	}
	if info, err := os.Stat(p.Dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file; name the bot's folder", p.Dir)
	}
	if isDataDir(p.Dir) {
		return fmt.Errorf("%s is a node's data directory; keep the bot's code in a folder of its own", p.Dir)
	}
	p.Include = slices.Clone(p.Include)
	for i, given := range p.Include {
		if p.Include[i], err = CleanPath(given); err == nil {
			_, err = os.Lstat(p.local(p.Include[i]))
		}
		if err != nil {
			return fmt.Errorf("--include: %w", err)
		}
	}
	p.token, _ = os.Stat(p.TokenFile) // there may be no token file
	p.ignores, err = parentIgnores(p.Dir)
	return err
}

// CleanPath turns a path that a user has typed into the form that a fileset.Set has, and checks it.
func CleanPath(given string) (string, error) {
	clean := filepath.ToSlash(filepath.Clean(given))
	return clean, fileset.CheckPath(clean)
}

// local returns where a path of the release is on the disk.
func (p *packer) local(name string) string { return filepath.Join(p.Dir, filepath.FromSlash(name)) }

// addFolder adds what is in a folder. ignored says that a .gitignore names the folder. Such a folder is entered only to
// find the paths of Include.
func (p *packer) addFolder(dir string, ignored bool) error {
	entries, err := os.ReadDir(p.local(dir))
	if err != nil {
		return err
	}
	if err := p.ignores.enter(p.local(dir), dir); err != nil {
		return err
	}
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if err := p.visit(name, e, ignored || p.ignores.match(name, e.IsDir())); err != nil {
			return err
		}
	}
	return nil
}

// visit adds one entry of a folder, or notes why the entry is left out.
func (p *packer) visit(name string, e fs.DirEntry, ignored bool) error {
	// asked means that Include names this path, or a path below it.
	asked := slices.ContainsFunc(p.Include, func(in string) bool { return fileset.Within(in, name) })
	// The user is told that these are left out even if .gitignore names them, since the bot will miss them.
	willBeMissed := name == dotEnv || slices.Contains(p.Absent, name)
	if ignored && !asked && !fileset.Covers(p.Include, name) && !willBeMissed {
		p.noteAbsentBelow(name)
		return nil
	}
	info, err := e.Info()
	if err != nil {
		return err
	}
	switch why := p.excluded(name, info); {
	case why == "":
		return p.add(name, info, ignored)
	case asked:
		return fmt.Errorf("--include: %s is never deployed: %s", name, why)
	case why != whyLocal:
		p.omitted = append(p.omitted, Omission{name, why})
	}
	return nil
}

// noteAbsentBelow notes an omission for each Absent path that exists in a folder which the walk doesn't enter.
func (p *packer) noteAbsentBelow(dir string) {
	for _, name := range p.Absent {
		if fileset.Within(name, dir) && exists(p.local(name)) {
			p.omitted = append(p.omitted, Omission{name, whyAbsent(name)})
		}
	}
}

// add adds a file, or a folder with what is in it. A folder gets an entry of its own only if nothing in it was added.
func (p *packer) add(name string, info fs.FileInfo, ignored bool) (err error) {
	if before := len(p.files); info.IsDir() {
		if err := p.addFolder(name, ignored); err != nil || len(p.files) > before {
			return err
		}
	}
	if err := p.budget.Take(name, sizeOf(info)); err != nil {
		return errs.WithHint(err, "name what the bot doesn't need in .gitignore")
	}
	p.files[name], err = readFile(p.local(name), name, info, fileset.Contents{})
	return err
}
