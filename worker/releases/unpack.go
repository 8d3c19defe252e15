package releases

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/botnode/botnode/internal/fileset"
)

// unpack writes a set into an empty folder, without the paths of --files.
func unpack(ctx context.Context, root *os.Root, set fileset.Set, replicated []string) error {
	if err := cmp.Or(set.Check(), set.CheckLinks()); err != nil { // a backup may have brought it
		return err
	}
	var links []*fileset.File
	for f := range set.All() {
		if fileset.Covers(replicated, f.Path) {
			continue
		}
		err := cmp.Or(context.Cause(ctx), root.MkdirAll(path.Dir(f.Path), 0o755))
		switch {
		case err != nil:
		case f.Kind == fileset.Link:
			links = append(links, f)
		case f.Kind == fileset.Folder:
			err = root.MkdirAll(f.Path, 0o755)
		default:
			err = unpackFile(root, f)
		}
		if err != nil {
			return err
		}
	}
	// Links come last. Where names ignore case, one could otherwise stand in for the folder of another.
	for _, f := range links {
		if err := root.Symlink(string(f.Bytes()), f.Path); err != nil {
			return err
		}
	}
	return nil
}

func unpackFile(root *os.Root, f *fileset.File) error {
	mode := fs.FileMode(0o644)
	if f.Kind == fileset.Executable {
		mode = 0o755
	}
	out, err := root.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, f.Reader())
	return errors.Join(err, out.Close())
}

// clearPaths removes what an install has made at the paths of --files. An empty database from a build must not be
// taken for one that the program has written.
func clearPaths(dir string, replicated []string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	for _, each := range replicated {
		for _, name := range append(fileset.Journals(each), each) {
			if err := root.RemoveAll(name); err != nil {
				return err
			}
		}
	}
	return nil
}
