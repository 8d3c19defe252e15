package store

import (
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

func walFS() types.VFS { return ntfs{fs.New()} }

// ntfs is the library's file system without directory syncs. Windows rejects them, and the NTFS journal makes them
// unnecessary.
type ntfs struct{ *fs.FS }

// Create implements types.VFS.
func (n ntfs) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := n.FS.Create(dir, name, size)
	if made, ok := f.(*fs.File); ok && err == nil {
		return &made.File, nil
	}
	return f, err
}

// Delete implements types.VFS.
func (ntfs) Delete(dir, name string) error { return os.Remove(filepath.Join(dir, name)) }
