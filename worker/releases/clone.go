package releases

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
)

// maxRelocated is the size, in bytes, up to which the release's path is replaced in a file.
const maxRelocated = 8 << 20

// cloner reproduces a tree of installed dependencies, such as node_modules, in another folder. That spares a new
// release (a deployed version of the bot's code) its install. A symbolic link to the tree wouldn't do: Node.js resolves
// the link, and would then find workspaces and the project's root in the wrong place.
type cloner struct {
	from, to string
	// Some files name the folder in which they were installed. In those, oldDir is replaced by newDir.
	oldDir, newDir string
	// share allows hard links in place of copies. It must be false if a command follows, which could write through a
	// hard link into the files of a running release.
	share bool
}

// clone reproduces a file or a folder, whose path top is relative to both trees. Files that the destination has already
// are left as they are.
func (c *cloner) clone(ctx context.Context, top string) error {
	if err := os.MkdirAll(filepath.Dir(filepath.Join(c.to, top)), 0o755); err != nil {
		return err
	}
	return filepath.WalkDir(filepath.Join(c.from, top), func(from string, d fs.DirEntry, err error) error {
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		if err := c.entry(from[len(c.from):], d); !errors.Is(err, fs.ErrExist) {
			return err
		}
		return nil
	})
}

// entry reproduces one file, link or empty folder. name is its path within both trees, and begins with a slash.
func (c *cloner) entry(name string, d fs.DirEntry) error {
	from := c.from + name
	to := c.to + name
	switch {
	case d.IsDir():
		return os.Mkdir(to, 0o755)
	case d.Type() == fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(strings.Replace(target, c.oldDir, c.newDir, 1), to)
	case !d.Type().IsRegular():
		return nil
	case c.share && !isGenerated(name) && os.Link(from, to) == nil:
		return nil
	}
	return c.copy(from, to, isGenerated(name))
}

// isGenerated reports whether a package manager has generated a file for its release, and not merely unpacked it. Such
// a file may contain the release's path, and may be rewritten at a start, as by `prisma generate`. So it is never
// shared through a hard link.
func isGenerated(name string) bool {
	dir, base := path.Split(name)
	switch path.Base(dir) {
	case ".bin", "node_modules", "site-packages", venv, "venv", ".yarn", "/":
		return true
	}
	return base == "direct_url.json" || strings.HasSuffix(dir, "venv/bin/") || strings.Contains(dir, "/.prisma/") ||
		strings.Contains(dir, "/.cache/") || strings.Contains(dir, "/site-packages/prisma/")
}

// copy copies a file. If relocate is set and the file is text, it replaces the old release's path in it.
func (c *cloner) copy(from, to string, relocate bool) error {
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return err
	}
	var contents io.Reader = f
	if relocate && info.Size() <= maxRelocated {
		raw, err := io.ReadAll(f)
		if err != nil {
			return err
		}
		if bytes.IndexByte(raw, 0) < 0 { // it is text
			raw = bytes.ReplaceAll(raw, []byte(c.oldDir), []byte(c.newDir))
		}
		contents = bytes.NewReader(raw)
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(out, contents)
	// The modification time is kept, since a compiled file of Python is valid only while its source has the same time.
	return errors.Join(err, out.Close(), os.Chtimes(to, time.Time{}, info.ModTime()))
}

// walk calls f for everything below dir, with its relative path. It follows no links.
func walk(dir string, f func(name string, d fs.DirEntry) error) error {
	return filepath.WalkDir(dir, func(full string, d fs.DirEntry, err error) error {
		if err != nil || full == dir {
			return err
		}
		return f(full[len(dir)+1:], d)
	})
}

// skip returns the value that makes a walk pass over an entry and what is in it, but not over its siblings.
func skip(d fs.DirEntry) error {
	if d.IsDir() {
		return fs.SkipDir
	}
	return nil
}
