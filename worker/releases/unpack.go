package releases

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// unpack writes a release's files into an empty folder. It leaves out the replicated paths, because the cluster has
// the bot's data for them.
func unpack(ctx context.Context, root *os.Root, set fileset.Set, replicated []string) error {
	if err := cmp.Or(set.Check(), set.CheckLinks()); err != nil { // the set may come unchecked from a backup
		return err
	}
	parents := pack.NewParents(root, 0o755)
	defer parents.Close()
	var links []*fileset.File
	for f := range set.All() {
		if fileset.Covers(replicated, f.Path) {
			continue
		}
		parent, name, err := parents.Of(f.Path)
		if err := cmp.Or(context.Cause(ctx), err); err != nil {
			return err
		}
		switch f.Kind {
		case fileset.Link:
			links = append(links, f)
		case fileset.Folder:
			err = parent.MkdirAll(name, 0o755)
		default:
			err = unpackFile(parent, name, f, 0o644)
		}
		if err != nil {
			return err
		}
	}
	// Links are made last. On a file system that ignores case, a link "A" could otherwise stand in for the folder "a"
	// of another entry, and have that entry written elsewhere.
	for _, f := range links {
		if err := root.Symlink(string(f.Bytes()), f.Path); err != nil {
			return err
		}
	}
	return nil
}

// unpackFile writes a new file. Whoever may read an executable file may also run it.
func unpackFile(root *os.Root, name string, f *fileset.File, mode fs.FileMode) error {
	if f.Kind == fileset.Executable {
		mode |= mode & 0o444 >> 2
	}
	out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.WriteTo(out)
	return errors.Join(err, out.Close())
}
