//go:build unix

package disk

import "golang.org/x/sys/unix"

// SpaceOf returns the room on the disk of a folder; false if the system doesn't say.
func SpaceOf(dir string) (Space, bool) {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Blocks == 0 {
		return Space{}, false
	}
	//nolint:gosec,unconvert // the types differ by system
	block := uint64(fs.Bsize)
	return Space{Free: uint64(fs.Bavail) * block, Total: fs.Blocks * block}, true //nolint:gosec,unconvert // the same
}
