package store

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/zeebo/xxh3"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/durable"
)

const (
	// snapshotDir is where the library keeps snapshots, each in a folder.
	snapshotDir = "snapshots"
	// stateFile is the file in a snapshot's folder that holds the state. unfinishedSuffix ends the name of a folder
	// whose snapshot isn't in force.
	stateFile        = "state.bin"
	unfinishedSuffix = ".tmp"
	// snapshotsRetained is how many snapshots stay on disk. It is more than one because the newest may turn out to be
	// unreadable.
	snapshotsRetained = 2
	// sumFile holds the checksum of a snapshot's meta.json. The library checksums only the state, but a flipped bit in
	// the index would skip entries, and one in the configuration could remove a voter.
	sumFile = "meta.sum"
)

// Snapshots is a node's snapshot store. It tracks the highest index that a snapshot covers, and skips snapshots whose
// meta.json is damaged.
type Snapshots struct {
	raft.SnapshotStore
	dir    string // "" in memory
	log    *zap.Logger
	newest atomic.Uint64
	// reach is the snapshot of the highest index, or nil.
	reach      atomic.Pointer[raft.SnapshotMeta]
	encryption *encryption
	// changing is held to finish or remove snapshots. A folder can't be removed while its checksum is being written.
	changing sync.Mutex
	// reported has as its keys the ids of the damaged snapshots that have been logged.
	reported sync.Map
}

// openSnapshots opens a directory's snapshots, after deleting those that an earlier process left unfinished.
func openSnapshots(o Options, enc *encryption) (*Snapshots, error) {
	if err := removeUnfinished(filepath.Join(o.Dir, snapshotDir)); err != nil {
		return nil, err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(o.Dir, snapshotsRetained, o.Libraries)
	if err != nil {
		return nil, fmt.Errorf("can't open the snapshot store: %w", err)
	}
	s := &Snapshots{SnapshotStore: files, dir: o.Dir, log: o.Logger, encryption: enc}
	if err := s.noteExisting(); err != nil {
		return nil, Damaged(PartSnapshot, err)
	}
	return s, nil
}

// noteExisting notes how far the snapshots of earlier processes reach. It writes the missing checksum of a snapshot
// whose process ended between the snapshot and its checksum.
func (s *Snapshots) noteExisting() error {
	list, err := s.List()
	if err != nil {
		return err
	}
	if len(list) > 0 {
		s.reached(list[0])
	}
	for _, m := range list {
		if s.dir != "" && errors.Is(s.checkMeta(m.ID), os.ErrNotExist) {
			err = errors.Join(err, s.seal(m.ID))
		}
	}
	return err
}

// reached records a finished snapshot in s.reach, unless another snapshot reaches as far.
func (s *Snapshots) reached(m *raft.SnapshotMeta) {
	for {
		old := s.reach.Load()
		if old != nil && m.Index <= old.Index {
			return
		}
		if s.reach.CompareAndSwap(old, m) {
			return
		}
	}
}

// removeUnfinished deletes unfinished snapshots. The library ignores them but never deletes them, and each can be as
// large as the state.
func removeUnfinished(snapshots string) error {
	left, err := listFiles(snapshots, unfinishedSuffix)
	for _, path := range left {
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		return fmt.Errorf("can't remove incomplete snapshots: %w", err)
	}
	return nil
}

// Newest returns the index of the newest snapshot that this process has finished, taken here or received; 0 for none.
func (s *Snapshots) Newest() uint64 { return s.newest.Load() }

// Reach returns the higher of Newest and the index of the newest snapshot that existed at Open.
func (s *Snapshots) Reach() uint64 {
	index, _ := s.LastEntry()
	return index
}

// LastEntry returns Reach, and the term of that entry.
func (s *Snapshots) LastEntry() (index, term uint64) {
	if m := s.reach.Load(); m != nil {
		return m.Index, m.Term
	}
	return 0, 0
}

// Open opens a snapshot. The content and the size are those before encryption.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, file, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	var plain io.Reader
	if plain, meta.Size, err = s.encryption.decryptSnapshot(file, meta.Size); err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return meta, struct {
		io.Reader
		io.Closer
	}{plain, file}, nil
}

// Create starts a snapshot.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, conf, confIndex, trans)
	if err == nil {
		sink, err = s.encryption.encryptSnapshot(sink)
	}
	if err != nil {
		return nil, err
	}
	return &snapshotSink{SnapshotSink: sink, store: s, index: index, term: term}, nil
}

// snapshotSink is a snapshot that is being written.
type snapshotSink struct {
	raft.SnapshotSink
	store       *Snapshots
	index, term uint64
}

// Close finishes the snapshot, and removes those that aren't retained.
func (s *snapshotSink) Close() error {
	s.store.changing.Lock()
	defer s.store.changing.Unlock()
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	if err := s.store.seal(s.ID()); err != nil {
		return err
	}
	raise(&s.store.newest, s.index)
	s.store.reached(&raft.SnapshotMeta{Index: s.index, Term: s.term})
	return nil
}

// raise sets *to to v, unless it is at least v already.
func raise(to *atomic.Uint64, v uint64) {
	for {
		old := to.Load()
		if v <= old || to.CompareAndSwap(old, v) {
			return
		}
	}
}

// List lists the snapshots, the newest first, except those whose meta.json fails its checksum. It writes nothing: a
// snapshot without a checksum is just being finished or removed.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.SnapshotStore.List()
	if err != nil || s.dir == "" {
		return all, err
	}
	var good []*raft.SnapshotMeta
	for _, m := range all {
		if err := ignoreAbsent(s.checkMeta(m.ID)); err != nil {
			if _, again := s.reported.LoadOrStore(m.ID, true); !again {
				s.log.Warn("a snapshot is damaged",
					zap.String("code", "snapshot_damaged"), zap.String("id", m.ID), zap.Error(err))
			}
			continue
		}
		good = append(good, m)
	}
	return good, nil
}

// ListWithNewest is List, but fails if the snapshot of Reach is no longer among them.
func (s *Snapshots) ListWithNewest() ([]*raft.SnapshotMeta, error) {
	reach := s.Reach()
	list, err := s.List()
	if err != nil {
		return nil, err
	}
	if reach > 0 && !slices.ContainsFunc(list, func(m *raft.SnapshotMeta) bool { return m.Index >= reach }) {
		return nil, fmt.Errorf("the snapshot at index %d is missing, or its meta.json is damaged", reach)
	}
	return list, nil
}

// seal writes the checksum of a snapshot's meta.json.
func (s *Snapshots) seal(id string) error {
	if s.dir == "" {
		return nil
	}
	sum, err := s.metaSum(id)
	if errors.Is(err, os.ErrNotExist) {
		return nil // the snapshot was cancelled
	}
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(s.dir, snapshotDir, id), sumFile, []byte(sum))
}

// checkMeta compares a snapshot's meta.json with its stored checksum.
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
