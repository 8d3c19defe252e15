package releases

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// maxReserve is how many bytes of the disk an install leaves free, so that the bot and the node can go on writing.
	// On a small disk the reserve is a tenth of its size.
	maxReserve = 200 << 20
	// spaceInterval is how often the free space is read during an install. No disk fills the reserve in that time.
	spaceInterval = 25 * time.Millisecond
	// blockSize is about the least room that a file takes.
	blockSize = 4 << 10
)

var errNoRoom = errors.New("too little free disk space")

// checkRoom returns errNoRoom if writing so many bytes would touch the disk's reserve.
func (s *store) checkRoom(bytes uint64) error {
	space, known := s.spaceOf(s.dir)
	reserve := min(maxReserve, space.Total/10)
	if !known || space.Free >= bytes+reserve {
		return nil
	}
	needs := "more"
	if bytes > 0 {
		needs = fmt.Sprintf("%d MiB", bytes>>20+1)
	}
	return fmt.Errorf("%w: the install needs %s, %d MiB are free, and %d MiB have to stay free for the running bot; "+
		"make room on the disk of %s", errNoRoom, needs, space.Free>>20, reserve>>20, s.dir)
}

// makeRoom is like checkRoom, but deletes the discarded folders before it gives up.
func (s *store) makeRoom(ctx context.Context, bytes uint64) error {
	if s.checkRoom(bytes) == nil {
		return nil
	}
	s.emptyTrash(ctx)
	return s.checkRoom(bytes)
}

// guardReserve returns a context that ends as soon as the disk's reserve is touched. How much a package manager or a
// build will write isn't known beforehand, so they are watched. The caller has to call stop.
func (s *store) guardReserve(parent context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	var watching sync.WaitGroup
	watching.Go(func() {
		for pause.For(ctx, spaceInterval) == nil {
			if err := s.checkRoom(0); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// roomFor estimates the room that so many files with so many bytes in all take on a disk.
func roomFor(files int, bytes int64) uint64 {
	return uint64(max(0, int64(files)*blockSize/2+bytes))
}

// room estimates the room that the clone takes.
func (c *cloner) room() uint64 {
	if c.share {
		return 0
	}
	var files int
	var bytes int64
	// What can't be read here can't be copied either, and is reported then.
	_ = walk(c.from, func(_ string, d fs.DirEntry) error {
		if info, err := d.Info(); err == nil {
			files++
			bytes += info.Size()
		}
		return nil
	})
	return roomFor(files, bytes)
}
