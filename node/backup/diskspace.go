package backup

import (
	"fmt"
	"io"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/disk"
)

const (
	// diskReserve is the space that an uploaded file must leave free on the disk of the node's log.
	diskReserve = 256 << 20
	// diskLook is how many bytes are written between two checks of the free space.
	diskLook = 16 << 20
)

// diskRoom is a writer that fails when the disk is nearly full.
type diskRoom struct {
	to   io.Writer
	free func() (bytes uint64, known bool)
	left int64 // bytes until the next check
}

// Write implements io.Writer.
func (d *diskRoom) Write(b []byte) (int, error) {
	if d.left -= int64(len(b)); d.left < 0 {
		d.left = diskLook
		if free, known := d.free(); known && free < diskReserve+diskLook {
			return 0, admin.WithHint(fmt.Errorf("%w: the disk has only %d MiB free, which the node needs for its log", admin.ErrRefused, free>>20),
				"make room on the disk of --data-dir, or restore at another node")
		}
	}
	return d.to.Write(b)
}

// freeOf returns the free space on the disk that holds dir.
func freeOf(dir string) (bytes uint64, known bool) {
	s, known := disk.SpaceOf(dir)
	return s.Free, known
}
