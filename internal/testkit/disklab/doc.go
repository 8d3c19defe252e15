// Package disklab is a disk that fails on command: it hangs, returns errors, loses unsynced data as
// in a power cut, or fills up. The process that writes to it needs no changes.
//
// A disk is an ext4 file system in a sparse file, on a loop device. The kernel produces the faults:
// a frozen file system blocks every write, a shut-down one returns EIO and drops what had not
// reached the device, and a full one returns ENOSPC. A wrapper around the process's file calls
// can't do that: it wouldn't affect the page cache, the journal or mapped memory.
//
// The package needs Linux, root, loop devices, and the commands mkfs.ext4 and mount. A separate
// process unmounts each file system when its creator ends, however it ends.
package disklab
