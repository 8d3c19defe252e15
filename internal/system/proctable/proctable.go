// Package proctable reads Linux's table of processes, and collects orphans when this process is a container's first.
// On other systems the table is empty.
package proctable

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// tick is the unit of the times in /proc. Linux fixes it, whatever the kernel's own clock is.
const tick = 10 * time.Millisecond

// Process is a row of the table.
type Process struct {
	PID, Parent, Group, Session int
	// Started is in clock ticks since the boot. It tells apart two processes that have had the same PID.
	Started uint64
	// Ended says that the process is a zombie: it has exited, and its parent hasn't waited for it yet.
	Ended bool
	// Memory is the resident memory in bytes.
	Memory uint64
	// CPU is the time that the process has computed, with that of the children that it has waited for.
	CPU time.Duration
}

// Read returns the processes by PID.
func Read() map[int]Process { return readWanted(func(string) bool { return true }) }

// readWanted is Read for the entries of /proc that a function accepts.
func readWanted(isWanted func(name string) bool) map[int]Process {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil // there is no /proc, or its numbers are those of another namespace
	}
	table := make(map[int]Process)
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if !isWanted(entry.Name()) {
			continue
		}
		if p, ok := read(entry.Name()); ok {
			table[p.PID] = p
		}
	}
	return table
}

// read doesn't use procfs, which takes twice the time. The whole table is read every 20 ms while a worker ends.
func read(name string) (Process, bool) {
	// The indexes of the fields in /proc/PID/stat, counted from the field after the program's name: proc_pid_stat(5).
	const state, parent, group, session, threads, started = 0, 1, 2, 3, 17, 19
	const firstTime, lastTime, residentPages = 11, 14, 21
	pid, err := strconv.Atoi(name)
	if err != nil {
		return Process{}, false
	}
	var buffer [1024]byte // enough for the fields that are read
	stat := readStart("/proc/"+name+"/stat", buffer[:])
	f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(f) <= residentPages {
		return Process{}, false
	}
	p := Process{PID: pid, Ended: f[state] == "Z" && f[threads] == "1"}
	p.Parent, _ = strconv.Atoi(f[parent])
	p.Group, _ = strconv.Atoi(f[group])
	p.Session, _ = strconv.Atoi(f[session])
	p.Started, _ = strconv.ParseUint(f[started], 10, 64)
	pages, _ := strconv.ParseUint(f[residentPages], 10, 64)
	p.Memory = pages * uint64(os.Getpagesize())
	for _, field := range f[firstTime : lastTime+1] {
		ticks, _ := strconv.ParseInt(field, 10, 64)
		p.CPU += time.Duration(ticks) * tick
	}
	return p, true
}

// readStart returns the beginning of a file of /proc, or nothing if its process is gone. os.ReadFile would make three
// times as many system calls, for each process of the machine.
func readStart(path string, buffer []byte) []byte {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = syscall.Close(fd) }() // it was only read
	n, _ := syscall.Read(fd, buffer)
	return buffer[:max(n, 0)]
}

// SharedMemory returns the part of Memory that is mapped from files, such as the program's code, or is shared memory.
func (p Process) SharedMemory() uint64 {
	return detail(p.PID, procfs.Proc.Statm).SHRBytes()
}

// HasVariable reports whether the process was started with a variable, given as NAME=value.
func (p Process) HasVariable(pair string) bool {
	return slices.Contains(detail(p.PID, procfs.Proc.Environ), pair)
}

// detail returns what read finds of a process. That is zero if the process is gone, or another user's.
func detail[T any](pid int, read func(procfs.Proc) (T, error)) (value T) {
	if proc, err := procfs.NewProc(pid); err == nil {
		value, _ = read(proc)
	}
	return value
}
