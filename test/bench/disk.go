//go:build linux

package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// diskWrites returns the bytes written to the disk that has a folder (kernel documentation, block/stat), or 0 if it
// isn't on one. A process's own count is of the memory that it has changed, which can be twenty times as much.
func diskWrites(dir string) int64 {
	const sectorsWritten, sectorBytes = 6, 512
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil {
		return 0
	}
	text, _ := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(st.Dev), unix.Minor(st.Dev)))
	fields := strings.Fields(string(text))
	if len(fields) <= sectorsWritten {
		return 0
	}
	sectors, _ := strconv.ParseInt(fields[sectorsWritten], 10, 64)
	return sectors * sectorBytes
}
