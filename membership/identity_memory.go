package membership

import (
	"bytes"
	"os"
	"sync"
)

// Memory holds an identity where there is no directory: for nodes that live in
// a test. It outlives the Identity that was opened on it, as a directory does.
type Memory struct {
	mu  sync.Mutex // guards rec
	rec []byte     // nil while nothing was written
}

// Clone returns a copy of the current contents, which later writes to the original don't affect.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &Memory{rec: m.rec} // the bytes can be shared, because write replaces them as a whole
}

func (m *Memory) read() ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rec == nil {
		return nil, os.ErrNotExist
	}
	return m.rec, nil
}

func (m *Memory) write(b []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rec = bytes.Clone(b)
	return nil
}

func (*Memory) close() error { return nil }
