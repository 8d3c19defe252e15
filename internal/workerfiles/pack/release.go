// Package pack moves sets of files between an operator's disk and memory. It packs a bot's folder as a release, which
// is the version of the code that `botnode deploy` uploads. It also reads what `botnode files put` sends, and saves
// what `botnode files get` has fetched.
package pack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// Options say what belongs to a release.
type Options struct {
	Dir string
	// Include are paths in Dir that are packed although a .gitignore names them.
	Include []string
	// Folders are added as empty folders where the release has nothing, so that the bot can write into them.
	Folders []string
	// Replicated are the paths of --files: the bot's data, which the cluster replicates apart from its code.
	Replicated []string
	// Absent are those of the Replicated paths in which the cluster has no file yet.
	Absent []string
	// StateFiles are the files that the nodes have seen the bot write. They count only in a node's working directory.
	StateFiles []string
	// TokenFile is the file with the admin token in use, or "".
	TokenFile string
	MaxBytes  int64
	// System is the GOOS that the folder is on. It is "" for this program's own.
	System string
}

// Omission is a path that was left out, and that the user may expect in the release.
type Omission struct{ Path, Why string }

// Packed is a bot's folder, divided into a release and the rest.
type Packed struct {
	Options
	// Set is the release. It is in memory, so that a repeated upload sends the same bytes.
	Set     fileset.Set
	Omitted []Omission
	// Ignored are the files and folders that were left out because git ignores them.
	Ignored []string
	// Written are the paths that the bot has written, if the folder is a node's working directory. They aren't in Set.
	Written []string
	// Notes are further things that the user should know, such as why files that git tracks may be missing.
	Notes []string

	ignores *ignores
	// ignoredInCluster are the paths that git ignores, and that aren't in Ignored because they are replicated.
	ignoredInCluster []string
}

// Release reads a bot's code, without what git ignores and what is never deployed, such as secrets. Even after an
// error, the result says what was left out.
func Release(ctx context.Context, o Options) (*Packed, error) {
	r := &Packed{Options: o}
	p := packer{
		Packed: r, tracked: map[string]bool{}, budget: filetar.Budget{MaxBytes: o.MaxBytes}, files: fileset.Changes{},
		movedInto: map[string][]string{}, modes: map[string]string{},
	}
	if err := p.open(ctx); err != nil {
		return r, err
	}
	if err := p.addFolder(ctx, ".", false); err != nil {
		return r, err
	}
	r.Set = fileset.Set{}.With(p.files)
	if r.Set.Size() == 0 {
		return r, fmt.Errorf("%s has no code to deploy; check the folder and .gitignore", r.Dir)
	}
	if err := r.addEmptyFolders(); err != nil {
		return r, err
	}
	return r, errors.Join(r.Set.Check(), r.Set.CheckLinks(), r.checkPointers())
}

// addEmptyFolders adds those of Folders in whose place neither the release nor the replicated files have anything.
func (r *Packed) addEmptyFolders() error {
	for _, given := range slices.Backward(slices.Sorted(slices.Values(r.Folders))) { // the inner ones first
		name, err := CleanPath(given)
		if err != nil {
			return fmt.Errorf("folders in the project file: %w", err)
		}
		isTaken := fileset.Covers(r.Replicated, name)
		for f := range r.Set.All() {
			isInTheWay := f.Kind != fileset.Folder && fileset.Within(name, f.Path)
			isTaken = isTaken || isInTheWay || fileset.Within(f.Path, name)
		}
		if !isTaken {
			r.Set = r.Set.With(fileset.Changes{name: {Path: name, Kind: fileset.Folder}})
		}
	}
	return nil
}

// leftOut returns the paths of Omitted and Ignored.
func (r *Packed) leftOut() (names []string) {
	for _, each := range r.Omitted {
		names = append(names, each.Path)
	}
	return append(names, r.Ignored...)
}

// local returns where a path of the release is on the disk.
func (r *Packed) local(name string) string { return filepath.Join(r.Dir, filepath.FromSlash(name)) }

// packer walks a bot's folder, and collects the files of a release.
type packer struct {
	*Packed
	token   fs.FileInfo     // of TokenFile, or nil
	tracked map[string]bool // the files that git tracks, and the folders above them
	budget  filetar.Budget
	files   fileset.Changes
	modes   map[string]string // of the files in git's index
	// movedInto has the paths that a node has moved into each of its releases, by the release's folder.
	movedInto map[string][]string
}

// open checks the options, and reads what git and a node know of the bot's folder.
func (p *packer) open(ctx context.Context) (err error) {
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
	if p.ignores, err = parentIgnores(ctx, p.Dir); err != nil {
		return err
	}
	if p.ignores.inRepository {
		p.readTracked(ctx, ".")
	}
	return p.readWritten()
}

// CleanPath turns a path that a user has typed into the form that a fileset.Set has, and checks it.
func CleanPath(given string) (string, error) {
	clean := filepath.ToSlash(filepath.Clean(given))
	return clean, fileset.CheckPath(clean)
}

// addFolder adds what is in a folder. ignored says that a .gitignore names the folder. Such a folder is entered only to
// find the files that git tracks, and the paths of Include.
func (p *packer) addFolder(ctx context.Context, dir string, ignored bool) error {
	entries, err := os.ReadDir(p.local(dir))
	if err != nil {
		return err
	}
	if err := p.ignores.enter(ctx, p.local(dir), dir); err != nil {
		return err
	}
	if dir != "." && isRepository(p.local(dir)) {
		p.readTracked(ctx, dir)
	}
	for _, e := range entries {
		if err := p.visit(ctx, path.Join(dir, e.Name()), ignored); err != nil {
			return err
		}
	}
	return nil
}

// visit adds one entry of a folder, or notes why the entry is left out.
func (p *packer) visit(ctx context.Context, name string, inIgnoredFolder bool) error {
	info, err := p.stat(name)
	if errors.Is(err, fs.ErrNotExist) { // a bot that runs here has deleted it
		return nil
	}
	if err != nil {
		return err
	}
	p.noteStateFile(name, info)
	p.noteNewFile(name)
	ignored := inIgnoredFolder || p.ignores.match(name, info.IsDir())
	// asked means that Include names this path, or a path below it.
	asked := slices.ContainsFunc(p.Include, func(in string) bool { return fileset.Within(in, name) })
	included := asked || fileset.Covers(p.Include, name)
	// The user is told that these are left out even if .gitignore names them, since the bot will miss them.
	willBeMissed := name == dotEnv || slices.Contains(p.Absent, name)
	if ignored && !included && !p.tracked[name] && !willBeMissed {
		p.noteIgnored(name, info)
		return nil
	}
	why := p.excluded(name, info)
	// A repository may have a blank config.json, which .gitignore names because each user fills in a token.
	if why == "" && ignored && !included && hasToken(p.local(name)) {
		why = "it has a token, and .gitignore names it; `botnode files put " + name + "` sends it as a secret"
	}
	switch {
	case why == "":
		p.noteToken(name)
		if ignored {
			p.noteIncludedDatabase(name)
		}
		return p.add(ctx, name, info, ignored)
	case asked:
		return fmt.Errorf("--include: %s is never deployed: %s", name, why)
	case why != whyLocal:
		p.Omitted = append(p.Omitted, Omission{name, why})
	}
	return nil
}

// noteToken warns of a file of settings that is sent although it has the bot's token.
func (p *packer) noteToken(name string) {
	if filekind.Is(name, filekind.Settings) && hasToken(p.local(name)) {
		p.Notes = append(p.Notes, name+" has a Discord token, and is sent as code; "+
			"to make it a secret, name it in .gitignore, and deploy with --secrets")
	}
}

// noteIgnored notes a path that git ignores, unless the nodes have their own version of it.
func (p *packer) noteIgnored(name string, info fs.FileInfo) {
	p.noteAbsentBelow(name)
	local := p.local(name)
	ofNode := belongsToMachine(local, info) || isDataDir(local) || fileset.Covers(p.Written, name)
	switch {
	case ofNode:
	case p.clusterHas(name):
		p.ignoredInCluster = append(p.ignoredInCluster, name)
	default:
		p.Ignored = append(p.Ignored, name)
	}
}

// noteAbsentBelow notes an omission for each Absent path that exists in a folder which the walk doesn't enter.
func (p *packer) noteAbsentBelow(dir string) {
	for _, name := range p.Absent {
		if fileset.Within(name, dir) && exists(p.local(name)) {
			p.Omitted = append(p.Omitted, Omission{name, whyAbsent(name)})
		}
	}
}

// add adds a file, or a folder with what is in it. A folder gets an entry of its own only if nothing in it was added.
func (p *packer) add(ctx context.Context, name string, info fs.FileInfo, ignored bool) (err error) {
	if before := len(p.files); info.IsDir() {
		if err := p.addFolder(ctx, name, ignored); err != nil || len(p.files) > before {
			return err
		}
	}
	if err := p.budget.Take(name, sizeOf(info)); err != nil {
		return errs.WithHint(err, "name what the bot doesn't need in .gitignore")
	}
	p.files[name], err = readFile(p.local(name), name, info, fileset.Contents{})
	if err == nil && cmp.Or(p.System, runtime.GOOS) == windows {
		p.asOnLinux(p.files[name])
	}
	return err
}
