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

// Abort makes a crash end the process by SIGABRT. Without it, a crashed Go program exits with code 2. botnode uses that
// code for a wrong setting, so supervisors are configured not to restart after it.
//
// Go raises that signal only after it has printed the stacks of all goroutines, and the node is silent meanwhile. So
// GOTRACEBACK=single keeps Go's default, for a supervisor that restarts after exit code 2 too.
//
// SIGABRT asks for a core dump, which would contain every secret, so Abort also turns core dumps off. To get a core
// dump all the same, set GOTRACEBACK=crash and a core file size limit above 0.
//
// An error means that core dumps may still be written.
func Abort() error {
	if os.Getenv("GOTRACEBACK") != "single" {
		debug.SetTraceback("crash")
	}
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

// dumpNoMemory tells Linux to leave all memory out of a core dump. This is needed on machines that pipe core dumps to a
// program, because Linux then ignores the size limit.
func dumpNoMemory() error {
	f, err := os.OpenFile(coreFilter, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) { // not Linux
		return nil
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString("0")
	return errors.Join(err, f.Close())
}
