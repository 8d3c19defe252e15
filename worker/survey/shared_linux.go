package survey

import (
	"os"

	"golang.org/x/sys/unix"
)

// hasOtherNode marks an open folder as this node's working directory, and reports whether another node has marked it
// too. The mark is a read lock, which ends when the folder is closed. It doesn't conflict with files.LockHome.
func hasOtherNode(dir *os.File) bool {
	_ = unix.FcntlFlock(dir.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK}) // some file systems have none
	other := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(dir.Fd(), unix.F_OFD_GETLK, &other) == nil && other.Type != unix.F_UNLCK
}
