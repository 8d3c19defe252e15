package botfiles

import "golang.org/x/sys/unix"

// exchange swaps what is at two locations in one step. It fails across file systems, and on some, such as NFS.
func exchange(a, b string) error {
	return unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
}
