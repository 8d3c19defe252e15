package backup

import (
	"fmt"
	"io"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/disk"
)

const (
	// diskReserve is the space that an uploaded file must leave free on the disk of the node's log.
	diskReserve = 256 << 20
	// diskCheckEvery is how many bytes are written between two checks of the free space.
	diskCheckEvery = 16 << 20
)

// spaceChecker is a writer that fails when the disk is nearly full.
type spaceChecker struct {
	to    io.Writer
	check func() error
	left  int64 // bytes until the next check
}

// Write implements io.Writer.
func (d *spaceChecker) Write(b []byte) (int, error) {
	d.left -= int64(len(b))
	if d.left < 0 {
		d.left = diskCheckEvery
		if err := d.check(); err != nil {
			return 0, err
		}
	}
	return d.to.Write(b)
}

// uploadWriter returns the writer for the file of a restore. free tells the free space of that file's disk.
func uploadWriter(to io.Writer, free func() (bytes uint64, known bool)) io.Writer {
	return &spaceChecker{to: to, check: func() error {
		bytes, known := free()
		if !known || bytes >= diskReserve+diskCheckEvery {
			return nil
		}
		return errs.WithHint(
			fmt.Errorf("%w: not enough disk space for the restore: "+
				"only %d MiB are free, and the node needs them for its Raft log",
				errs.ErrRefused, bytes>>20),
			"free up space on the --data-dir disk, or restore on another node")
	}}
}

// freeSpace returns the free space on the disk that holds dir.
func freeSpace(dir string) (bytes uint64, known bool) {
	s, known := disk.SpaceOf(dir)
	return s.Free, known
}
