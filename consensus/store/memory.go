package store

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// Memory takes the place of a node's directory, in tests and demonstrations. It outlives the node that was opened on
// it, so that the node can be restarted. Only one node at a time may use it.
type Memory struct {
	mu          sync.Mutex // guards what follows
	first, last uint64     // both 0 while the log is empty
	logs        map[uint64]*raft.Log
	vote        *vote
	snapshot    *memorySnapshot // nil while there is none
}

// memorySnapshot is a finished snapshot; it never changes.
type memorySnapshot struct {
	meta raft.SnapshotMeta
	data []byte
}

var (
	_ raft.LogStore      = (*Memory)(nil)
	_ raft.SnapshotStore = (*memorySnapshots)(nil)
)

// NewMemory returns an empty Memory.
func NewMemory() *Memory {
	return &Memory{logs: make(map[uint64]*raft.Log), vote: &vote{values: map[string][]byte{}}}
}

// Store returns what raft keeps in m.
func (m *Memory) Store() *Store {
	snapshots := &Snapshots{SnapshotStore: &memorySnapshots{m}, encryption: new(encryption)}
	_ = snapshots.noteExisting() // a list in memory never fails
	return &Store{Log: m, Vote: m.vote, Snapshots: snapshots}
}

// Clone returns a copy of the current contents, as a node would find them after a crash. Later writes to the original
// don't affect it.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &Memory{first: m.first, last: m.last, logs: maps.Clone(m.logs), vote: m.vote.clone(), snapshot: m.snapshot}
}

// FirstIndex implements raft.LogStore.
func (m *Memory) FirstIndex() (uint64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.first, nil
}

// LastIndex implements raft.LogStore.
func (m *Memory) LastIndex() (uint64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last, nil
}

// GetLog implements raft.LogStore.
func (m *Memory) GetLog(index uint64, into *raft.Log) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	l, ok := m.logs[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	*into = *l
	return nil
}

// StoreLog implements raft.LogStore.
func (m *Memory) StoreLog(l *raft.Log) error { return m.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (m *Memory) StoreLogs(logs []*raft.Log) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range logs {
		m.logs[l.Index] = l
		if m.first == 0 {
			m.first = l.Index
		}
		m.last = max(m.last, l.Index)
	}
	return nil
}

// DeleteRange implements raft.LogStore. The range must include at least one of the log's ends.
func (m *Memory) DeleteRange(from, to uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := max(from, m.first); i <= min(to, m.last); i++ {
		delete(m.logs, i)
	}
	switch {
	case from <= m.first && to >= m.last:
		m.first = 0
		m.last = 0
	case from <= m.first:
		m.first = max(m.first, to+1)
	case to >= m.last:
		m.last = min(m.last, from-1)
	}
	return nil
}

// memorySnapshots is the snapshot store of a Memory. It keeps only the newest snapshot.
type memorySnapshots struct{ m *Memory }

// Create implements raft.SnapshotStore.
func (s *memorySnapshots) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	return &memorySink{m: s.m, meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term,
		Configuration: conf, ConfigurationIndex: confIndex,
	}}, nil
}

// List implements raft.SnapshotStore.
func (s *memorySnapshots) List() ([]*raft.SnapshotMeta, error) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.m.snapshot == nil {
		return nil, nil
	}
	meta := s.m.snapshot.meta
	return []*raft.SnapshotMeta{&meta}, nil
}

// Open implements raft.SnapshotStore.
func (s *memorySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	snap := s.m.snapshot
	if snap == nil || snap.meta.ID != id {
		return nil, nil, fmt.Errorf("snapshot %s not found", id)
	}
	meta := snap.meta
	return &meta, io.NopCloser(bytes.NewReader(snap.data)), nil
}

// memorySink is a snapshot that is being written.
type memorySink struct {
	m         *Memory
	meta      raft.SnapshotMeta
	buf       bytes.Buffer
	cancelled bool
}

// Write appends to the snapshot.
func (s *memorySink) Write(p []byte) (int, error) { return s.buf.Write(p) }

// ID implements raft.SnapshotSink.
func (s *memorySink) ID() string { return s.meta.ID }

// Cancel drops the snapshot.
func (s *memorySink) Cancel() error {
	s.cancelled = true
	return nil
}

// Close finishes the snapshot, which becomes the newest unless a newer one came first.
func (s *memorySink) Close() error {
	if s.cancelled {
		return nil
	}
	s.meta.Size = int64(s.buf.Len())
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if old := s.m.snapshot; old == nil || old.meta.Index <= s.meta.Index {
		s.m.snapshot = &memorySnapshot{meta: s.meta, data: s.buf.Bytes()}
	}
	return nil
}
