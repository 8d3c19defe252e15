package setup

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file reads a server's folder together with the volumes of its container, as the bot has seen them.

// layout says how Docker's view of a folder differs from the host's.
type layout struct {
	// mounts are the volumes of the bot's container. They count as parts of the folder.
	mounts []mount
	// isOnlyMount says that the folder's own files count only as one of the mounts.
	isOnlyMount bool
	// ofOthers are the paths that belong to other containers.
	ofOthers []string
}

// mount is a folder or a file of the host that takes the place of a path in the bot's folder.
type mount struct {
	// path is "" if it takes the place of the whole folder.
	path string
	// dir is "" if the files can't be had.
	dir string
	// file is the only file of dir that is mounted, or nil for all of dir.
	file *fileInfo
}

// outer returns the path in the bot's folder of one of the mount's names. A container that mounts only a database
// hasn't seen the journals beside it.
func (m mount) outer(name string) (string, bool) {
	if m.file != nil {
		return m.path, name == m.file.name
	}
	return path.Join(m.path, name), true
}

// inner returns the name that a path of the bot's folder has in the mount, if it is in there.
func (m mount) inner(name string) (string, bool) {
	if m.path == "" {
		return name, true
	}
	if name == m.path {
		return ".", true
	}
	return strings.CutPrefix(name, m.path+"/")
}

// innerPaths returns what the mount has of some paths, by its own names.
func (m mount) innerPaths(paths []string) (inner []string) {
	for _, name := range paths {
		if rest, ok := m.inner(name); ok {
			inner = append(inner, rest)
		} else if fileset.Within(m.path, name) {
			inner = append(inner, ".")
		}
	}
	if m.file != nil && len(inner) > 0 {
		return []string{m.file.name}
	}
	return inner
}

// parts returns the folder's own files as a mount, and the others. A mount comes after those that it is in.
func (f *Folder) parts() []mount {
	parts := slices.Clone(f.mounts)
	if !f.isOnlyMount {
		parts = slices.Insert(parts, 0, mount{dir: f.Dir})
	}
	slices.SortStableFunc(parts, func(a, b mount) int { return strings.Compare(a.path, b.path) })
	return parts
}

// isHidden reports whether one of some mounts takes the place of a path.
func isHidden(name string, by []mount) bool {
	return slices.ContainsFunc(by, func(m mount) bool {
		_, isInside := m.inner(name)
		return isInside
	})
}

func (f *Folder) folderOf(m mount) *Folder { return &Folder{Host: f.Host, Dir: m.dir} }

func (f *Folder) list(ctx context.Context) (files []fileInfo, err error) {
	parts := f.parts()
	for i, m := range parts {
		var own []fileInfo
		folder := f.folderOf(m)
		if m.file != nil {
			own = []fileInfo{*m.file}
		} else if m.dir != "" {
			own, err = folder.listOwn(ctx)
		}
		switch {
		case err != nil && m.path == "":
			return nil, err
		case err != nil || m.dir == "": // the plan refuses that, unless the user leaves it behind
			own = []fileInfo{{isUnfit: true}}
		case len(own) == 0 && m.path != "":
			own = []fileInfo{{isFolder: true}}
		}
		f.usesSudo = f.usesSudo || folder.usesSudo
		for _, file := range own {
			if file.name, _ = m.outer(file.name); !isHidden(file.name, parts[i+1:]) {
				files = append(files, file)
			}
		}
	}
	return files, ctx.Err()
}

// sums returns the SHA-256 of files, by their names. It lacks those that can't be read, or whose names sha256sum has
// to escape.
func (f *Folder) sums(ctx context.Context, names []string) (map[string]string, error) {
	all := map[string]string{}
	err := f.eachPart(names, func(m mount, inner []string, _ []mount) error {
		sums, err := f.folderOf(m).sumsOfOwn(ctx, inner)
		for name, sum := range sums {
			if outer, ok := m.outer(name); ok {
				all[outer] = sum
			}
		}
		return err
	})
	return all, err
}

// checkLinks returns the error that load would have because of a link.
func (f *Folder) checkLinks(ctx context.Context, paths []string) error {
	return f.eachPart(paths, func(m mount, inner []string, _ []mount) error {
		folder := f.folderOf(m)
		return folder.run(ctx, ssh.Script{Text: script("links"), Args: folder.withPaths(inner)}, "")
	})
}

func (f *Folder) load(ctx context.Context, paths []string) (fileset.Set, error) {
	all := fileset.Changes{}
	err := f.eachPart(paths, func(m mount, inner []string, later []mount) error {
		set, err := f.folderOf(m).loadOwn(ctx, inner)
		if slices.Contains(inner, ".") && m.path != "" {
			all[m.path] = &fileset.File{Path: m.path, Kind: fileset.Folder}
		}
		for file := range set.All() {
			if outer, ok := m.outer(file.Path); ok && !isHidden(outer, later) {
				moved := *file
				moved.Path = outer
				all[outer] = &moved
			}
		}
		return err
	})
	return fileset.Set{}.With(all), err
}

// eachPart calls visit for the parts that have something of the paths. later are the mounts that may hide some of it.
func (f *Folder) eachPart(paths []string, visit func(m mount, inner []string, later []mount) error) error {
	parts := f.parts()
	for _, m := range parts {
		if m.file != nil && slices.Contains(paths, m.path) { // its journals are in the part that it hides
			paths = slices.Concat(paths, fileset.Journals(m.path))
		}
	}
	for i, m := range parts {
		later := parts[i+1:]
		shown := slices.DeleteFunc(slices.Clone(paths), func(name string) bool { return isHidden(name, later) })
		inner := m.innerPaths(shown)
		if len(inner) == 0 {
			continue
		}
		if m.dir == "" {
			return badRequest("copy its files into the project's folder, and mount that instead",
				"%s in %s is a volume that setup can't read", m.path, f)
		}
		if err := visit(m, inner, later); err != nil {
			return err
		}
	}
	return nil
}
