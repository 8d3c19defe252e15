package files

import (
	"maps"
	"os"
	"slices"

	"github.com/botnode/botnode/internal/fileset"
)

// minTracked is the size below which comparing a database costs less than following its journals.
const minTracked = 1 << 20

// reread reads a regular file. Of a database it reads only what has been written, if that is known.
func (c *cut) reread(from *os.File, path string) (*fileset.File, error) {
	earlier, ok := c.lastRead[path]
	if !ok {
		earlier = c.set.Contents(path)
	}
	file, size, err := describe(from, path)
	if err != nil {
		return nil, err
	}
	if size >= minTracked && isTrackable(from) {
		file.Contents, err = c.rereadDatabase(from, path, earlier)
	} else {
		file.Contents, err = fileset.Read(from, earlier)
	}
	c.lastRead[path] = file.Contents
	return file, err
}

func isTrackable(file *os.File) bool {
	header := make([]byte, reservedAt+1)
	_, err := file.ReadAt(header, 0)
	return err == nil && hasPlainJournals(header)
}

func (c *cut) rereadDatabase(from *os.File, path string, earlier fileset.Contents) (now fileset.Contents, err error) {
	written, last := c.watcher.track(path, from.Name())
	info, err := from.Stat() // after track, so that it is as new as the writes
	if err != nil {
		*last = reading{}
		return now, err
	}
	defer func() { *last = reading{info, now.Sum()} }()
	if written != nil && last.sum == earlier.Sum() && os.SameFile(last.file, info) {
		blocks := slices.Sorted(maps.Keys(written.blocks))
		now, err = fileset.Reread(from, earlier, blocks, min(written.from, info.Size()))
		if err == nil && written.explains(earlier, now) {
			return now, nil
		}
	}
	return fileset.Read(from, earlier)
}

// reading identifies the version of a database to which its tracker's writes apply.
type reading struct {
	file os.FileInfo
	sum  fileset.Sum
}
