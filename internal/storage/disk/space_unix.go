//go:build unix

package disk

import (
	"errors"

	"golang.org/x/sys/unix"
)

// SpaceOf returns the room on the disk of a folder; false if the system doesn't say.
func SpaceOf(dir string) (Space, bool) {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Blocks == 0 {
		return Space{}, false
	}
	//nolint:gosec,unconvert // the types differ by system
	block := uint64(fs.Bsize)
	return Space{
		Free:       uint64(fs.Bavail) * block, //nolint:gosec,unconvert // the same
		Total:      fs.Blocks * block,
		Inodes:     fs.Files,
		FreeInodes: uint64(fs.Ffree), //nolint:gosec,unconvert // the same
		IsReadOnly: errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS),
	}, true
}
