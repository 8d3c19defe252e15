package crash

import (
	"fmt"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// lockOnFault is MLOCK_ONFAULT of mlock2(2): a page is locked from its first use on, so no unused page takes memory.
const lockOnFault = 1

// LockProgram keeps the program's code in memory, so that a process which uses up the memory is killed at once.
//
// Linux kills a process only when it can free no more pages, and it can always free those of a program's file. The
// process then reads nearly every instruction from the disk again, and allocates too slowly to ever be killed.
//
// It locks all files that are mapped, so call it before any data file is.
func LockProgram() error {
	self, err := procfs.Self()
	if err != nil {
		return err
	}
	mappings, err := self.ProcMaps()
	if err != nil {
		return err
	}
	for _, m := range mappings {
		isOfFile := strings.HasPrefix(m.Pathname, "/")
		if !isOfFile {
			continue
		}
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK2, m.StartAddr, m.EndAddr-m.StartAddr, lockOnFault); errno != 0 {
			return fmt.Errorf("mlock2: %w", errno)
		}
	}
	return nil
}
