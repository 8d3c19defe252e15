package files

import (
	"maps"
	"os"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// minTracked is the size of a database, in bytes, from which its journals are followed to learn which parts of it
// change. For a smaller database, comparing the whole file costs less.
const minTracked = 1 << 20

// reread reads the current version of a regular file, for a cut (a consistent reading of all the worker's files). Of a
// large SQLite database it reads only the parts that have been written, if its journals have shown which those are.
func (c *cut) reread(from *os.File, path string) (*fileset.File, error) {
	earlier, ok := c.lastRead[path]
	if !ok {
		earlier = c.set.Contents(path)
	}
	form := c.forms[path]
	file, size, err := describe(from, path, form)
	if err != nil {
		return nil, err
	}
	if form == nil && size >= minTracked && isTrackable(from) {
		file.Contents, err = c.rereadDatabase(from, path, earlier)
	} else {
		file.Contents, err = form.read(from, earlier)
	}
	c.lastRead[path] = file.Contents
	return file, err
}

// isTrackable reports whether a file is an unencrypted SQLite database with rollback journals.
func isTrackable(file *os.File) bool {
	header := make([]byte, reservedAt+1)
	_, err := file.ReadAt(header, 0)
	return err == nil && hasPlainJournals(header)
}

// rereadDatabase reads the parts of a database that have been written since the earlier version. In any doubt it reads
// the whole file.
func (c *cut) rereadDatabase(from *os.File, path string, earlier fileset.Contents) (now fileset.Contents, err error) {
	// written is where the database has been written since the last read, or nil if that is unknown. last points to the
	// tracker's note of which version that read has found.
	written, last := c.watcher.track(path, from.Name())
	info, err := from.Stat() // after track, so that the size is as new as the writes
	if err != nil {
		*last = reading{}
		return now, err
	}
	defer func() { *last = reading{info, now.Sum()} }()
	writesApplyToEarlier := written != nil && last.sum == earlier.Sum() && os.SameFile(last.file, info)
	if writesApplyToEarlier {
		blocks := slices.Sorted(maps.Keys(written.blocks))
		now, err = fileset.Reread(from, earlier, blocks, min(written.from, info.Size()))
		// explains checks, by the database's change counter, that no commit is missing from written.
		if err == nil && written.explains(earlier, now) {
			return now, nil
		}
	}
	return fileset.Read(from, earlier)
}

// reading identifies the version of a database that was read last. The writes that its tracker collects apply to that
// version.
type reading struct {
	file os.FileInfo
	sum  fileset.Sum
}
