// Package recordfile has what a node's stores of stories and of a worker's output share: a folder whose files are only
// appended to, and the encrypted frames that those files consist of. It doesn't know what a frame contains.
package recordfile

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

	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/durable"
)

// Folder holds a store's files: a Dir or a Memory.
type Folder interface {
	// Clear removes all files.
	Clear() error

	// Names lists the files, sorted.
	Names() ([]string, error)
	Open(name string) (File, error)
	// Write appends b to a file whose current size is offset, without syncing. If Write fails, the file is unchanged.
	Write(name string, offset int64, b []byte) error
	// Replace sets a file's content atomically and durably. A reader that has the file open keeps seeing the old
	// content.
	Replace(name string, b []byte) error
	Remove(name string) error
	// Free returns how many more bytes fit.
	Free() int64
}

// File is an open file, with the size that it had when it was opened.
type File struct {
	io.ReaderAt
	Size  int64
	Close func()
}

// Dir is a directory, which is made when it is needed.
type Dir string

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// Clear implements Folder.
func (d Dir) Clear() error { return os.RemoveAll(string(d)) }

// Names implements Folder.
func (d Dir) Names() (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// Open implements Folder.
func (d Dir) Open(name string) (File, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return File{}, err
	}
	info, err := f.Stat()
	if err != nil {
		return File{}, errors.Join(err, f.Close())
	}
	return File{f, info.Size(), func() { _ = f.Close() }}, nil
}

// Write implements Folder.
func (d Dir) Write(name string, offset int64, b []byte) error {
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

// Replace implements Folder.
func (d Dir) Replace(name string, b []byte) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(string(d), name, b)
}

// Remove implements Folder.
func (d Dir) Remove(name string) error {
	if err := durable.Remove(string(d), name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Free implements Folder.
func (d Dir) Free() int64 {
	if space, ok := disk.SpaceOf(string(d)); ok {
		return int64(min(space.Free, math.MaxInt64))
	}
	return math.MaxInt64
}

// MemorySize is the capacity of a Memory.
const MemorySize = 64 << 20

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

// Names implements Folder.
func (m *Memory) Names() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.files)), nil
}

// Open implements Folder.
func (m *Memory) Open(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, ok := m.files[name]
	if !ok {
		return File{}, fs.ErrNotExist
	}
	return File{bytes.NewReader(b), int64(len(b)), func() {}}, nil
}

// Write implements Folder.
func (m *Memory) Write(name string, offset int64, b []byte) error {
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

// Replace implements Folder.
func (m *Memory) Replace(name string, b []byte) error { return m.Write(name, 0, b) }

// Remove implements Folder.
func (m *Memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, name)
	return nil
}

// Free implements Folder.
func (m *Memory) Free() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	free := int64(MemorySize)
	for _, b := range m.files {
		free -= int64(len(b))
	}
	return free
}
