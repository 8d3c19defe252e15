package crash

import (
	"fmt"
	"os"
	"strings"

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
	mappings, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(mappings)) {
		isOfFile := strings.Contains(line, " /")
		if !isOfFile {
			continue
		}
		var start, end uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &start, &end); err != nil {
			return fmt.Errorf("invalid line %q in /proc/self/maps: %w", line, err)
		}
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK2, start, end-start, lockOnFault); errno != 0 {
			return fmt.Errorf("mlock2: %w", errno)
		}
	}
	return nil
}
