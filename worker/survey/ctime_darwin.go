package survey

import (
	"io/fs"
	"syscall"
	"time"
)

// changeTime returns a file's ctime: when it was last written or arrived in its folder. Unlike the modification time,
// the ctime isn't preserved when a file is copied from elsewhere.
func changeTime(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctimespec.Unix())
}
