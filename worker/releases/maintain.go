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

	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// syncAfter is when Linux has written most of a folder by itself. A sync before that would hold up the node's log.
const syncAfter = 40 * time.Second

// maintain does the slow work on the disk, a while after each change, until ctx ends.
func (s *store) maintain(ctx context.Context, delay time.Duration) {
	for {
		select {
		case <-ctx.Done():
		case <-s.changed:
		}
		if pause.For(ctx, delay) != nil {
			return
		}
		for _, folder := range s.list() {
			switch {
			case ctx.Err() != nil:
			case strings.HasPrefix(folder, trashPrefix):
				s.warnIfKept(s.remove(folder))
			case liveFolder.MatchString(folder):
				s.sync(folder)
			}
		}
	}
}

// sync makes a complete folder valid beyond a reboot. If it fails, the folder is installed again after one.
func (s *store) sync(folder string) {
	root, err := os.OpenRoot(s.path(folder)) // the mark must not go to a successor of the same name
	if err != nil {
		return
	}
	defer func() { _ = root.Close() }()
	switch rec, ok := s.complete(folder); {
	case !ok, exists(filepath.Join(s.path(folder), syncedFile)):
	case time.Since(rec.At) < syncAfter:
		wake(s.changed)
	case syncDisk(s.dir) == nil:
		_ = root.WriteFile(syncedFile, nil, 0o600)
	}
}

// remove deletes a discarded folder. What the program has written there is moved aside first.
func (s *store) remove(folder string) error {
	rec, err := readRecord(s.path(folder))
	if err == nil && exists(s.files(folder)) {
		err = s.rescue(folder, rec.At)
	} else if errors.Is(err, fs.ErrNotExist) { // no program has run there
		err = nil
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(s.path(folder))
}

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

// writtenSince returns the newer files that may be state. A database counts if its journal does.
func writtenSince(dir string, since time.Time) (files []string, err error) {
	newer := func(name string) bool {
		info, err := os.Lstat(filepath.Join(dir, name))
		return err == nil && info.Mode().IsRegular() && info.ModTime().After(since)
	}
	err = walk(dir, func(name string, d fs.DirEntry) error {
		switch {
		case dependency.MatchString(name):
			return skip(d)
		case !d.Type().IsRegular(), survey.IsDisposable(name):
		case newer(name), slices.ContainsFunc(fileset.Journals(name), newer):
			files = append(files, name)
		}
		return nil
	})
	return files, err
}

func (s *store) warnIfKept(err error) {
	if err != nil {
		s.log.Warn("can't delete an old release", zap.String("code", "release_not_deleted"), zap.Error(err))
	}
}
