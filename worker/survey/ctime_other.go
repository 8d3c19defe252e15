//go:build !linux && !darwin

package survey

import (
	"io/fs"
	"time"
)

// changeTime returns a file's modification time, which stands in for the ctime on this system.
func changeTime(info fs.FileInfo) time.Time { return info.ModTime() }
