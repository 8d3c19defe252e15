package store

import (
	"errors"
	"os"
	"syscall"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

func walFS() types.VFS { return dataFS{fs.New()} }

// dataFS is the library's file system, but its files are synced with fdatasync(2). An fsync would also write the file's
// modification time: one more block per append.
type dataFS struct{ *fs.FS }

// Create implements types.VFS.
func (d dataFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	return syncingData(d.FS.Create(dir, name, size))
}

// OpenWriter implements types.VFS.
func (d dataFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return syncingData(d.FS.OpenWriter(dir, name))
}

// syncingData wraps a newly opened file in a dataFile, if the file gives access to its descriptor.
func syncingData(f types.WritableFile, err error) (types.WritableFile, error) {
	if raw, ok := f.(syscall.Conn); ok && err == nil {
		return &dataFile{WritableFile: f, raw: raw}, nil
	}
	return f, err
}

// dataFile is a file of a dataFS. It has one writer at a time.
type dataFile struct {
	types.WritableFile
	raw    syscall.Conn
	synced bool
}

// Sync makes the written data durable. The first call uses the library's Sync, which also syncs the directory of a new
// file.
func (f *dataFile) Sync() error {
	if !f.synced {
		err := f.WritableFile.Sync()
		f.synced = err == nil
		return err
	}
	raw, err := f.raw.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) {
		for err = syscall.EINTR; errors.Is(err, syscall.EINTR); {
			err = syscall.Fdatasync(int(fd))
		}
	})
	return errors.Join(closed, os.NewSyscallError("fdatasync", err))
}
