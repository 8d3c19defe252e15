package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file puts a host's files into the backup before that is restored. The cluster so gets both in one step, and
// there is no moment at which the bot could start with the backup's older files, wherever a run is killed.

// fetchFiles reads a host's files, and returns the paths that have any. It looks for them anew, since a node that has
// started since the look has moved them out of their release.
func (h *hostRemains) fetchFiles(ctx context.Context) (set fileset.Set, paths []string, err error) {
	paths = h.files.paths()
	now, err := h.measure(ctx, paths)
	if err != nil {
		return set, nil, err
	}
	byPlace := map[string][]string{}
	for name, place := range now.places {
		byPlace[place] = append(byPlace[place], name)
	}
	files := fileset.Changes{}
	for place, names := range byPlace {
		some, err := (&Folder{Host: h.on.host, Dir: place}).load(ctx, names)
		if err != nil {
			return set, nil, err
		}
		for f := range some.All() {
			files[f.Path] = f
		}
	}
	if slices.ContainsFunc(paths, func(name string) bool { return files[name] == nil }) {
		return set, nil, fmt.Errorf("%w: files in %s have gone since the plan was made", errs.ErrRefused, h.home())
	}
	return set.With(files), paths, nil
}

// withFiles returns a backup in clear, with its later files, in which a set replaces all that is at some paths.
func (b *backup) withFiles(set fileset.Set, paths []string) (io.ReadSeekCloser, error) {
	return b.rewrite(func(files *fsm.Files) error { return replaceFiles(files, set, paths) })
}

// rewrite returns a backup in clear, with its later files, and with a further change of them. It changes b.state.
func (b *backup) rewrite(change func(*fsm.Files) error) (_ io.ReadSeekCloser, err error) {
	// The first renewal undoes a migration that the backup has caught under way, which must not undo the new files too.
	c, err := b.renew()
	if err != nil {
		return nil, err
	}
	c.Release()
	files := &workerOf(b.state).Files
	if b.later != nil {
		if err := b.takeLaterFiles(files); err != nil {
			return nil, err
		}
	}
	if err := change(files); err != nil {
		return nil, err
	}
	if c, err = b.renew(); err != nil {
		return nil, err
	}
	defer c.Release()
	header := b.Header
	header.Generation = c.Generation()
	header.Digest = c.Digest().String()
	file, err := disk.NewScratch("", "botnode-restore-*")
	if err != nil {
		return nil, err
	}
	w, err := backupfile.NewWriter(file, header, backupfile.Seal{})
	if err == nil {
		_, err = c.WriteTo(w)
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// renew does to the backup's state what each restore does, and captures the result.
func (b *backup) renew() (*fsm.Capture, error) {
	c, result := b.state.Renew(b.Index, fsm.Renewal{ClusterID: b.Cluster, Generation: b.state.Generation + 1})
	if result.Code != fsm.OK {
		return nil, fmt.Errorf("%w: %s", errs.ErrRefused, result.Msg)
	}
	return c, nil
}

// replaceFiles makes a set the only files at some paths. The result is complete, so it waits for no node's folder.
func replaceFiles(files *fsm.Files, set fileset.Set, paths []string) error {
	replaced := fileset.Changes{}
	for _, name := range files.Set.Paths() {
		if fileset.Covers(paths, name) {
			replaced[name] = nil
		}
	}
	for f := range set.All() {
		replaced[f.Path] = f
	}
	files.Set = files.Set.With(replaced)
	files.Paths = fileset.Roots(files.Paths, paths)
	files.Unreplicated = ""
	if len(paths) > 0 {
		files.Put = fileset.Set{} // it is older than the set
	}
	return files.Set.Check()
}
