//go:build unix

package crash

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"syscall"
)

// coreFilter is where Linux is told which memory goes into a core dump: core(5).
const coreFilter = "/proc/self/coredump_filter"

// Abort makes a crash end the process by SIGABRT. By itself Go exits with 2, which supervisors are told
// to take for a wrong setting. SIGABRT asks for a core dump, which would hold every secret, so Abort
// turns those off. Whoever wants one sets GOTRACEBACK=crash and a limit of core files above 0.
//
// An error means that core dumps may still be written.
func Abort() error {
	debug.SetTraceback("crash")
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_CORE, &limit); err != nil {
		return fmt.Errorf("can't get the core dump size limit: %w", err)
	}
	if limit.Cur != 0 && os.Getenv("GOTRACEBACK") == "crash" {
		return nil
	}
	limit.Cur = 0
	if err := syscall.Setrlimit(syscall.RLIMIT_CORE, &limit); err != nil {
		return fmt.Errorf("can't set the core dump size limit: %w", err)
	}
	return dumpNoMemory()
}

// dumpNoMemory is for machines that pipe core dumps to a program: Linux ignores the limit then.
func dumpNoMemory() error {
	f, err := os.OpenFile(coreFilter, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) { // another system
		return nil
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString("0")
	return errors.Join(err, f.Close())
}
