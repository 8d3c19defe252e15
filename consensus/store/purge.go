package store

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/durable"
)

// errOvertaken says that the leader's snapshot arrived during a purge.
var errOvertaken = errors.New("erasing old data from disk was interrupted by a new snapshot: try again")

// purgeFiles is how many new files of the log may exist during a purge: the copy's first file, the file that replaces
// it when the copy gets an entry, and the next file of the log in use.
const purgeFiles = 3

// CheckRoom fails unless the disk has room for a purge that writes the given number of bytes. The check matters because
// even deleting entries makes a new file, and a failed write to the log ends the process.
func (s *Store) CheckRoom(bytes int64) error {
	if s.log == nil {
		return nil
	}
	need := uint64(bytes + purgeFiles*int64(s.log.o.SegmentBytes)) //nolint:gosec // sizes aren't negative
	if space, known := disk.SpaceOf(s.log.o.Dir); known && space.Free < need {
		return fmt.Errorf("rewriting the Raft log to erase old data needs %d MiB, but only %d MiB are free: "+
			"free up disk space for %s",
			need>>20, space.Free>>20, s.log.o.Dir)
	}
	return nil
}

// Purge removes from the disk all snapshots but the one that this process has finished last, and what is left of
// deleted entries. What remains is encrypted if encryption is on. It may be interrupted at any point, and repeated.
func (s *Store) Purge() error {
	if s.log == nil {
		return nil
	}
	if err := s.Snapshots.removeOlder(); err != nil {
		return fmt.Errorf("can't remove older snapshots: %w", err)
	}
	if err := s.log.rewrite(); err != nil {
		return fmt.Errorf("can't rewrite the Raft log: %w", err)
	}
	return nil
}

// removeOlder removes all finished snapshots but the newest, also those that are damaged.
func (s *Snapshots) removeOlder() error {
	s.changing.Lock()
	defer s.changing.Unlock()
	dir := filepath.Join(s.dir, snapshotDir)
	all, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	keep, err := s.own()
	if err != nil {
		return err
	}
	for _, e := range all {
		if e.Name() != keep && filepath.Ext(e.Name()) != unfinishedSuffix {
			err = errors.Join(err, removeSnapshot(filepath.Join(dir, e.Name())))
		}
	}
	return errors.Join(err, durable.Sync(dir))
}

// own returns the id of the newest snapshot, provided that this process has written it, and has encrypted it if
// encryption is on. Other snapshots can't be the only one to stay: a snapshot from before the start may be damaged, and
// one whose transfer began before encryption was turned on is unencrypted.
func (s *Snapshots) own() (string, error) {
	list, err := s.List()
	if err != nil {
		return "", err
	}
	if len(list) == 0 || list[0].Index != s.Newest() {
		return "", errOvertaken
	}
	f, err := os.Open(filepath.Join(s.dir, snapshotDir, list[0].ID, stateFile))
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // it was only read
	if s.encryption.on.Load() && !isEncrypted(bufio.NewReader(f)) {
		return "", errOvertaken
	}
	return list[0].ID, nil
}

// removeSnapshot renames a snapshot first, so that a crash leaves no part of it that looks damaged.
func removeSnapshot(path string) error {
	if err := os.Rename(path, path+unfinishedSuffix); err != nil {
		return ignoreAbsent(err)
	}
	return os.RemoveAll(path + unfinishedSuffix)
}

// rewrite moves the log into new files of the same store, to get rid of the bytes of deleted entries. Both libraries
// keep those bytes: the WAL in a file that also has later entries, and bbolt in its free pages.
func (l *checkedLog) rewrite() error {
	if err := finishMove(l.o.Dir); err != nil { // cleans up after an attempt that has failed
		return err
	}
	if err := l.moveTo(l.kind); err != nil {
		return errors.Join(err, finishMove(l.o.Dir)) // the disk may be full
	}
	return nil
}
