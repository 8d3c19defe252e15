package store

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/zeebo/xxh3"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/durable"
)

const (
	// snapshotDir is where the library keeps snapshots, each in a folder.
	snapshotDir = "snapshots"
	// snapshotsRetained is how many snapshots stay on disk: the newest may turn out to be unreadable.
	snapshotsRetained = 2
	// sumFile holds the checksum of a snapshot's meta.json. The library checksums only the state, but a flipped bit in
	// the index would skip entries, and one in the configuration could remove a voter.
	sumFile = "meta.sum"
)

// Snapshots is a node's snapshot store. It tracks the highest index covered, and skips damaged meta.json files.
type Snapshots struct {
	raft.SnapshotStore
	dir    string // "" in memory
	log    *zap.Logger
	newest atomic.Uint64
	reach  atomic.Uint64
}

// openSnapshots opens a directory's snapshots, after deleting those that an earlier process left unfinished.
func openSnapshots(o Options) (*Snapshots, error) {
	if err := removeUnfinished(filepath.Join(o.Dir, snapshotDir)); err != nil {
		return nil, err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(o.Dir, snapshotsRetained, o.Libraries)
	if err != nil {
		return nil, fmt.Errorf("open snapshot store: %w", err)
	}
	s := &Snapshots{SnapshotStore: files, dir: o.Dir, log: o.Logger}
	list, err := s.List()
	if err != nil {
		return nil, Damaged(PartSnapshot, err)
	}
	if len(list) > 0 {
		s.reach.Store(list[0].Index)
	}
	return s, nil
}

// removeUnfinished deletes unfinished snapshots. The library ignores them but never deletes them, and each can be as
// large as the state.
func removeUnfinished(snapshots string) error {
	left, err := filepath.Glob(filepath.Join(snapshots, "*.tmp"))
	for _, path := range left {
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		return fmt.Errorf("remove snapshots that were cut off: %w", err)
	}
	return nil
}

// Newest returns the index of the newest snapshot that this process has finished, taken here or received; 0 for none.
func (s *Snapshots) Newest() uint64 { return s.newest.Load() }

// Reach returns the higher of Newest and the index of the newest snapshot that existed at Open.
func (s *Snapshots) Reach() uint64 { return s.reach.Load() }

// Create starts a snapshot.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, conf, confIndex, trans)
	if err != nil {
		return nil, err
	}
	return &snapshotSink{SnapshotSink: sink, store: s, index: index}, nil
}

// snapshotSink is a snapshot that is being written.
type snapshotSink struct {
	raft.SnapshotSink
	store *Snapshots
	index uint64
}

// Close finishes the snapshot.
func (s *snapshotSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	if err := s.store.seal(s.ID()); err != nil {
		return err
	}
	raise(&s.store.newest, s.index)
	raise(&s.store.reach, s.index)
	return nil
}

// raise makes to at least v.
func raise(to *atomic.Uint64, v uint64) {
	for {
		old := to.Load()
		if v <= old || to.CompareAndSwap(old, v) {
			return
		}
	}
}

// List lists the snapshots, the newest first, except those whose meta.json fails its checksum.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.SnapshotStore.List()
	if err != nil || s.dir == "" {
		return all, err
	}
	var good []*raft.SnapshotMeta
	for _, m := range all {
		switch err := s.checkMeta(m.ID); {
		case errors.Is(err, os.ErrNotExist):
			// The process ended between the snapshot and its checksum.
			if err := s.seal(m.ID); err != nil {
				return nil, err
			}
			good = append(good, m)
		case err != nil:
			s.log.Warn("a snapshot is damaged", zap.String("code", "snapshot_damaged"), zap.String("id", m.ID), zap.Error(err))
		default:
			good = append(good, m)
		}
	}
	return good, nil
}

// seal writes the checksum of a snapshot's meta.json.
func (s *Snapshots) seal(id string) error {
	if s.dir == "" {
		return nil
	}
	sum, err := s.metaSum(id)
	if errors.Is(err, os.ErrNotExist) {
		return nil // it was cancelled
	}
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(s.dir, snapshotDir, id), sumFile, []byte(sum))
}

func (s *Snapshots) checkMeta(id string) error {
	want, err := os.ReadFile(filepath.Join(s.dir, snapshotDir, id, sumFile))
	if err != nil {
		return err
	}
	got, err := s.metaSum(id)
	if err == nil && got != string(want) {
		err = durable.ErrDamaged
	}
	return err
}

func (s *Snapshots) metaSum(id string) (string, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, snapshotDir, id, "meta.json"))
	if err != nil {
		return "", err
	}
	sum := xxh3.Hash128(b).Bytes()
	return hex.EncodeToString(sum[:]), nil
}
