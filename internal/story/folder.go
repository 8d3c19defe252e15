package story

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/botnode/botnode/internal/disk"
	"github.com/botnode/botnode/internal/durable"
)

// Folder holds a store's files: a Dir or a Memory.
type Folder interface {
	// Clear removes all files.
	Clear() error

	names() ([]string, error)
	open(name string) (file, error)
	// write appends b to a file whose current size is offset, without syncing. If write fails, the file is unchanged.
	write(name string, offset int64, b []byte) error
	// replace sets a file's content atomically and durably. A reader that has the file open keeps seeing the old
	// content.
	replace(name string, b []byte) error
	remove(name string) error
	// free returns how many more bytes fit.
	free() int64
}

// file is an open file, with the size that it had when it was opened.
type file struct {
	io.ReaderAt
	size  int64
	close func()
}

// Dir is a directory, which is made when it is needed.
type Dir string

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// Clear implements Folder.
func (d Dir) Clear() error { return os.RemoveAll(string(d)) }

func (d Dir) names() (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (d Dir) open(name string) (file, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return file{}, err
	}
	info, err := f.Stat()
	if err != nil {
		return file{}, errors.Join(err, f.Close())
	}
	return file{f, info.Size(), func() { _ = f.Close() }}, nil
}

func (d Dir) write(name string, offset int64, b []byte) error {
	if offset == 0 {
		if err := os.MkdirAll(string(d), 0o700); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(d.path(name), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(b, offset); err != nil {
		err = errors.Join(err, f.Truncate(offset))
	}
	return errors.Join(err, f.Close())
}

func (d Dir) replace(name string, b []byte) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(string(d), name, b)
}

func (d Dir) remove(name string) error {
	if err := durable.Remove(string(d), name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d Dir) free() int64 {
	if space, ok := disk.SpaceOf(string(d)); ok {
		return int64(min(space.Free, math.MaxInt64))
	}
	return math.MaxInt64
}

// memorySize is the capacity of a Memory.
const memorySize = 64 << 20

// Memory is a Folder for nodes without a data directory. The zero Memory is empty.
type Memory struct {
	mu    sync.Mutex
	files map[string][]byte // a file's bytes are appended to, but never changed
}

// Clone returns a copy of what is stored now.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &Memory{files: maps.Clone(m.files)}
	for name, b := range c.files {
		c.files[name] = slices.Clip(b)
	}
	return c
}

// Clear implements Folder.
func (m *Memory) Clear() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.files)
	return nil
}

func (m *Memory) names() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.files)), nil
}

func (m *Memory) open(name string) (file, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, ok := m.files[name]
	if !ok {
		return file{}, fs.ErrNotExist
	}
	return file{bytes.NewReader(b), int64(len(b)), func() {}}, nil
}

func (m *Memory) write(name string, offset int64, b []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files == nil {
		m.files = make(map[string][]byte)
	}
	if offset == 0 {
		delete(m.files, name)
	}
	m.files[name] = append(m.files[name], b...)
	return nil
}

func (m *Memory) replace(name string, b []byte) error { return m.write(name, 0, b) }

func (m *Memory) remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, name)
	return nil
}

func (m *Memory) free() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	free := int64(memorySize)
	for _, b := range m.files {
		free -= int64(len(b))
	}
	return free
}
