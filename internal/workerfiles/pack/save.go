package pack

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Save writes a part of a set to the path local on the disk. That part is the folder called name, or the file called
// name together with its SQLite journals. Only the user can read the result, and it appears only when it is complete.
// force allows Save to replace an existing file, whose journals are then removed too.
func Save(set fileset.Set, name, local string, force bool) error {
	local = filepath.Clean(local)
	stage, err := os.MkdirTemp(filepath.Dir(local), ".botnode-out-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(stage) }()
	if err := writeAll(set, stage); err != nil {
		return err
	}
	if err := durable.SyncTree(stage); err != nil {
		return err
	}
	if err := CheckFree(local, force); err != nil {
		return err
	}
	// The old database is removed first, and the new one is moved into place last. So a database is never beside the
	// journals of another version.
	for _, old := range append([]string{local}, fileset.Journals(local)...) {
		if err := os.Remove(old); err != nil && exists(old) {
			return err
		}
	}
	staged := filepath.Join(stage, filepath.FromSlash(name))
	for _, suffix := range fileset.Journals("") {
		if err := os.Rename(staged+suffix, local+suffix); err != nil && exists(staged+suffix) {
			return err
		}
	}
	return durable.Rename(staged, local)
}

// Print writes the contents of a single file. It refuses a database that would be incomplete without its journal.
func Print(to io.Writer, set fileset.Set, name string) error {
	f := set.Get(name)
	if f == nil || f.Kind == fileset.Folder || f.Kind == fileset.Link || f.Size() != set.Size() {
		return errs.WithHint(fmt.Errorf("%w: %s is not a single file", errs.ErrRefused, name),
			"a folder, a link, or a database with its journal needs a name for --out")
	}
	_, err := f.WriteTo(to)
	return err
}

// CheckFree returns why Save would refuse to write to local, or nil if it wouldn't.
func CheckFree(local string, force bool) error {
	for _, old := range append([]string{local}, fileset.Journals(local)...) {
		info, err := os.Lstat(old)
		if err != nil { // nothing is in the way
			continue
		}
		if force && info.Mode().IsRegular() {
			continue
		}
		hint := "choose another name with --out"
		if info.Mode().IsRegular() {
			hint += ", or pass --force to replace the file and its journals"
		}
		return errs.WithHint(fmt.Errorf("%w: %s already exists", errs.ErrRefused, old), hint)
	}
	return nil
}

func writeAll(set fileset.Set, dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	parents := NewParents(root, 0o700)
	defer parents.Close()
	for f := range set.All() {
		parent, name, err := parents.Of(f.Path)
		if err != nil {
			return err
		}
		if err := write(parent, name, f); err != nil {
			return err
		}
	}
	return nil
}

func write(root *os.Root, name string, f *fileset.File) error {
	mode := fs.FileMode(0o700)
	switch f.Kind {
	case fileset.Folder:
		return root.MkdirAll(name, mode)
	case fileset.Link:
		return root.Symlink(string(f.Bytes()), name)
	case fileset.Regular:
		mode = 0o600
	}
	out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.WriteTo(out)
	return errors.Join(err, out.Close())
}
