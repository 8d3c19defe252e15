package releases

import (
	"errors"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// bootID is another after each reboot, or "" if it is unknown.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

// syncDisk writes out a folder's file system. Syncing thousands of files one by one takes far longer.
func syncDisk(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(f.Fd())), f.Close())
}
