package survey

import (
	"io/fs"
	"syscall"
	"time"
)

// changeTime tells when a file has arrived, even if its modification time was copied with it.
func changeTime(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctimespec.Unix())
}
