package disklab

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// DelaySyncs has strace make each sync of a running process take longer, until end is called or the process ends. It
// needs no Disk. strace also stops the process briefly at each of its other system calls.
func DelaySyncs(pid int, delay time.Duration) (end func(), err error) {
	const syncs = "fsync,fdatasync"
	strace := exec.Command("strace", "-f", "-p", strconv.Itoa(pid), "-o", os.DevNull, "-e", "trace="+syncs,
		"-e", fmt.Sprintf("inject=%s:delay_enter=%d", syncs, delay.Microseconds()))
	stderr, err := strace.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := strace.Start(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	first, _ := bufio.NewReader(stderr).ReadString('\n') // it is empty after an error
	go func() { _, _ = io.Copy(io.Discard, stderr) }()
	end = func() {
		_ = strace.Process.Signal(os.Interrupt) // it may have ended with the process
		_ = strace.Wait()
	}
	if !strings.Contains(first, "attached") {
		end()
		return nil, fmt.Errorf("%w: %s", ErrUnavailable, first)
	}
	return end, nil
}
