package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/datakey"
)

// Options say which directory is opened, and how.
type Options struct {
	Dir string
	// Log selects the log store. An empty Kind keeps the current store; a new directory then gets a WAL.
	Log Kind
	// SegmentBytes is the size of a WAL file (default 64 MiB). Files are preallocated, so that an append changes no
	// file metadata.
	SegmentBytes int
	// Key decrypts what is encrypted; nil for a directory that is all in clear. With Encrypt, or from the call of
	// Store.Encrypt on, entries and snapshots are encrypted under it.
	Key     *datakey.Key
	Encrypt bool
	// Logger defaults to a silent one. Libraries receives the libraries' log messages.
	Logger    *zap.Logger
	Libraries hclog.Logger
}

// Store is what raft keeps: the log, the term and the vote, and the snapshots.
type Store struct {
	Log       raft.LogStore
	Vote      raft.StableStore
	Snapshots *Snapshots
	log       *checkedLog // same as Log; nil for a Memory
}

// Open opens a directory and verifies that it holds what was written to it. Only one process at a time may use it.
func Open(o Options) (_ *Store, err error) {
	defer func() { err = withHint(o.Dir, err) }()
	if o.SegmentBytes == 0 {
		o.SegmentBytes = 64 << 20
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.Libraries == nil {
		o.Libraries = hclog.NewNullLogger()
	}
	if err := makePrivate(filepath.Join(o.Dir, snapshotDir)); err != nil {
		return nil, fmt.Errorf("can't create the snapshot directory: %w", err)
	}
	if err := checkReadable(o.Dir); err != nil {
		return nil, err
	}
	if err := finishMove(o.Dir); err != nil {
		return nil, fmt.Errorf("can't finish migrating the Raft log: %w", err)
	}
	used, err := isUsed(o.Dir)
	if err != nil {
		return nil, err
	}
	enc := &encryption{key: o.Key}
	enc.on.Store(o.Encrypt)
	snaps, err := openSnapshots(o, enc)
	if err != nil {
		return nil, err
	}
	vote, err := openVote(o.Dir, used)
	if err != nil {
		return nil, err
	}
	log, err := openLog(o, enc, snaps.Reach, used || len(vote.values) > 0)
	if err != nil {
		return nil, err
	}
	return &Store{Log: log, Vote: vote, Snapshots: snaps, log: log}, nil
}

// Kind returns the kind of the log store, or "" for a Memory.
func (s *Store) Kind() Kind {
	if s.log == nil {
		return ""
	}
	return s.log.kind
}

// Encrypt turns encryption on: all that is written from now on is encrypted under Options.Key. It does nothing in a
// Memory.
func (s *Store) Encrypt() {
	if s.log != nil {
		s.log.encryption.on.Store(true)
	}
}

// Close closes the files.
func (s *Store) Close() error {
	if s.log == nil {
		return nil
	}
	return s.log.Close()
}

// Check verifies that the log reaches as far as it had been written. snapshot is the index of the snapshot that the
// state was restored from.
func (s *Store) Check(snapshot uint64) error {
	if s.log == nil {
		return nil
	}
	last, err := s.log.LastIndex()
	if err != nil {
		return err
	}
	return s.log.extent.check(last, snapshot)
}

// Committed returns an index that this node knew to be committed when it last appended an entry; 0 if it isn't known.
func (s *Store) Committed() uint64 {
	if s.log == nil {
		return 0
	}
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	return s.log.extent.now.Commit
}

// Follow sets the source of the commit index, which the store records with each append.
func (s *Store) Follow(commit func() uint64) {
	if s.log != nil {
		s.log.commit = commit
	}
}

// Waste returns the average disk space lost by truncating the end of the log.
func (s *Store) Waste() int64 {
	if s.log == nil {
		return 0
	}
	s.log.moving.RLock()
	defer s.log.moving.RUnlock()
	return s.log.waste()
}

// Pieces lists the parts of the log that are full, the lowest first.
func (s *Store) Pieces() ([]Piece, error) {
	if s.log == nil {
		return nil, nil
	}
	s.log.moving.RLock()
	defer s.log.moving.RUnlock()
	return s.log.pieces()
}

// Piece is a part of the log.
type Piece struct {
	Min, Max uint64 // first and last index
	Bytes    int64  // size on disk
}

// makePrivate creates dir if needed and restricts it to this user. The libraries' files are world-readable, and the
// parent directory may predate the node, as one made by systemd does.
func makePrivate(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.Chmod(dir, 0o700) //nolint:gosec // a directory
}

// Exists reports whether Open has ever been called on a directory.
func Exists(dir string) bool {
	return slices.ContainsFunc([]string{voteFile, extentFile, walDir, boltFile}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// isUsed reports whether a directory has a log or a snapshot. The vote and the extent are created before those.
func isUsed(dir string) (bool, error) {
	for _, folder := range []string{string(WAL), snapshotDir} {
		found, err := listFiles(filepath.Join(dir, folder), "")
		if err != nil || len(found) > 0 {
			return true, err
		}
	}
	_, err := os.Lstat(filepath.Join(dir, boltFile))
	return err == nil, ignoreAbsent(err)
}

// listFiles returns the paths of a directory's entries whose names end with suffix; none if the directory is missing.
// filepath.Glob would take the directory's own name for a pattern, too.
func listFiles(dir, suffix string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, ignoreAbsent(err)
}

func ignoreAbsent(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
