package releases

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// syncAfter is how long after an install its folder is synced to the disk. By then Linux has written most of the folder
// by itself. An earlier sync would hold up the writes of the node's Raft log.
const syncAfter = 40 * time.Second

// maintain does the store's slow work on the disk until ctx ends: it deletes discarded folders, and syncs newly
// installed ones. It waits for delay after each change of the store, so that it doesn't slow a deploy.
func (s *store) maintain(ctx context.Context, delay time.Duration) {
	for {
		select {
		case <-ctx.Done():
		case <-s.changed:
		}
		if pause.For(ctx, delay) != nil {
			return
		}
		s.emptyTrash(ctx)
		for _, folder := range s.list() {
			if ctx.Err() == nil && liveFolder.MatchString(folder) {
				s.sync(folder)
			}
		}
	}
}

// emptyTrash deletes the discarded folders.
func (s *store) emptyTrash(ctx context.Context) {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	for _, folder := range s.list() {
		if ctx.Err() == nil && strings.HasPrefix(folder, trashPrefix) && !s.holdsBotFiles(folder) {
			s.warnIfKept(s.remove(folder))
		}
	}
}

// sync flushes a complete folder to the disk, and marks it as synced, so that it stays valid after a reboot. If that
// fails, the folder is installed again after the next reboot.
func (s *store) sync(folder string) {
	// The folder is opened first, so that the mark can't land in a newer folder that has got the same name meanwhile.
	root, err := os.OpenRoot(s.path(folder))
	if err != nil {
		return
	}
	defer func() { _ = root.Close() }()
	rec, ok := s.complete(folder)
	if !ok || exists(filepath.Join(s.path(folder), syncedFile)) {
		return
	}
	switch {
	case time.Since(rec.At) < syncAfter:
		wake(s.changed) // to look again later
	case syncDisk(s.dir) == nil:
		_ = root.WriteFile(syncedFile, nil, 0o600)
	}
}

// remove deletes a discarded folder. The files that the bot has written there are first moved to botnode-aside.
func (s *store) remove(folder string) error {
	rec, err := readRecord(s.path(folder))
	if err == nil && exists(s.files(folder)) {
		err = s.rescue(folder, rec.At)
	} else if errors.Is(err, fs.ErrNotExist) { // the install was never complete, so no program has run there
		err = nil
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(s.path(folder))
}

// rescue moves the files that were written after a release's install to botnode-aside, and logs that.
func (s *store) rescue(folder string, installed time.Time) error {
	files, err := writtenSince(s.files(folder), installed)
	if err != nil || len(files) == 0 {
		return err
	}
	aside := filepath.Join(worker.AsideFolder(s.home), "release-"+strings.TrimPrefix(folder, trashPrefix))
	for _, name := range files {
		to := filepath.Join(aside, name)
		if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(s.files(folder), name), to); err != nil {
			return err
		}
	}
	s.log.Warn("moved files aside that the bot has written in an old release", zap.String("to", aside),
		zap.String("code", "release_files_aside"), zap.Strings("files", files[:min(len(files), 20)]))
	return nil
}

// writtenSince returns the files in a release that were written after a time, and that are worth keeping. A database
// also counts if only its journal is newer.
func writtenSince(dir string, since time.Time) (files []string, err error) {
	newer := make(map[string]bool)
	err = walk(dir, func(name string, d fs.DirEntry) error {
		if dependency.MatchString(name) {
			return skip(d)
		}
		if d.Type().IsRegular() {
			info, err := d.Info()
			newer[name] = err == nil && info.ModTime().After(since)
			files = append(files, name)
		}
		return nil
	})
	isNewer := func(name string) bool { return newer[name] }
	return slices.DeleteFunc(files, func(name string) bool {
		wasWritten := isNewer(name) || slices.ContainsFunc(fileset.Journals(name), isNewer)
		return !wasWritten || filekind.Is(name, filekind.Disposable)
	}), err
}

// warnIfKept logs the error of a failed attempt to discard or delete a folder.
func (s *store) warnIfKept(err error) {
	if err != nil {
		s.log.Warn("can't delete an old release", zap.String("code", "release_not_deleted"), zap.Error(err))
	}
}
