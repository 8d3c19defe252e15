//go:build !linux

package releases

import "os/exec"

// syncDisk flushes all file systems to their disks, since this system can't flush a single one.
func syncDisk(string) error { return exec.Command("/bin/sync").Run() }
