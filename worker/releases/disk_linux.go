package releases

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncDisk flushes the whole file system that a folder is on. Syncing thousands of files one by one takes far longer.
func syncDisk(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(f.Fd())), f.Close())
}
