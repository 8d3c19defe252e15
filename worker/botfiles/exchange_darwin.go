package botfiles

import "golang.org/x/sys/unix"

// exchange swaps what is at two locations in one step. It fails across file systems, and on some, such as NFS.
func exchange(a, b string) error { return unix.RenamexNp(a, b, unix.RENAME_SWAP) }
