package consensus

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// machineFSM adapts a Machine to raft, which calls all methods but Persist on one goroutine.
type machineFSM struct {
	machine Machine
	applied *watermark
	// newest returns the index of the newest finished snapshot, which a restored state covers.
	newest func() uint64
	fatal  func(error)
	// running is false while the node opens. A failed restore isn't fatal then: raft tries an older snapshot.
	running func() bool
	// failed is the last restore error while the node opened; raft only logs it.
	failed error
	// committed is called before committed entries are applied; it doesn't block.
	committed func()
	// worked is called after entries were applied; it doesn't block.
	worked func()
	// changed is Options.Applied.
	changed func(at time.Time)
}

var _ raft.BatchingFSM = (*machineFSM)(nil)

// Apply applies one entry.
func (m *machineFSM) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies entries in order. Raft hands over configuration entries, too, and panics unless it gets as many
// results as it gave entries. An empty command is a barrier: the machine doesn't see it.
func (m *machineFSM) ApplyBatch(logs []*raft.Log) []any {
	m.committed()
	out := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand && len(l.Data) > 0 {
			out[i] = m.machine.Apply(l.Index, l.Data)
			m.changed(l.AppendedAt)
		}
	}
	m.applied.advance(logs[len(logs)-1].Index)
	m.worked()
	return out
}

// Snapshot captures the state, which is quick; Persist writes it.
func (m *machineFSM) Snapshot() (raft.FSMSnapshot, error) {
	snap, err := m.machine.Capture()
	if err != nil {
		return nil, fmt.Errorf("can't capture the state for a snapshot: %w", err)
	}
	return fsmSnapshot{snap}, nil
}

// Restore replaces the state. A failure while the node runs leaves a partial state, so the process must end.
func (m *machineFSM) Restore(r io.ReadCloser) error {
	if err := m.machine.Restore(r); err != nil {
		err = fmt.Errorf("%w: %w", ErrRestore, err)
		if m.running() {
			m.fatal(err)
		} else {
			m.failed = err
		}
		return err
	}
	m.changed(time.Time{})
	m.applied.advance(m.newest())
	return nil
}

type fsmSnapshot struct{ snap Snapshot }

// Persist writes the snapshot and seals it.
func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := s.snap.WriteTo(sink); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

// Release releases the captured state.
func (s fsmSnapshot) Release() { s.snap.Release() }

// watermark is an index that only rises and can be waited for.
type watermark struct {
	mu    sync.Mutex
	index uint64
	// raised is closed at the next rise; nil if no caller of next waits.
	raised chan struct{}
}

func (w *watermark) advance(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index <= w.index {
		return
	}
	w.index = index
	if w.raised != nil {
		close(w.raised)
		w.raised = nil
	}
}

func (w *watermark) load() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.index
}

// next returns the index and a channel that is closed when it rises.
func (w *watermark) next() (uint64, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.raised == nil {
		w.raised = make(chan struct{})
	}
	return w.index, w.raised
}
