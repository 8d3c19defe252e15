package files

import (
	"io/fs"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// At each start and end of the worker, all files are checked, since nothing has watched them in between, and inotify
// misses some writes. Reading them all would take seconds if they are many. So a file isn't read again while its stamp
// is the same, and no event names it.

// stamp is what the kernel changes with each change of a file. No program can set a file's ctime back.
type stamp struct {
	device, inode uint64
	size          int64
	ctime         int64 // in Unix nanoseconds
}

// A file's times advance in steps: of the kernel's clock, or of seconds on some file systems. These bound a step.
const (
	fineStep   = 50 * time.Millisecond
	coarseStep = 3 * time.Second
)

// showsChangesAfter reports whether each change after a time gives the file another stamp.
func (s stamp) showsChangesAfter(t time.Time) bool {
	step := fineStep
	if s.ctime%int64(time.Second) == 0 {
		step = coarseStep
	}
	return t.Sub(time.Unix(0, s.ctime)) > step
}

// knownFiles says, by path, what files have contained when they had a certain stamp. A Keeper hands it from each folder
// to the next.
type knownFiles map[string]knownFile

type knownFile struct {
	stamp stamp
	sum   fileset.Sum
	kind  fileset.Kind
}

// add records a version of a file that was opened after the time began.
//
// Only a lease shows that nobody could write through mmap, which may leave the stamp as it is. SQLite's files are never
// recorded, since what is replicated of each depends on the others.
func (k knownFiles) add(v version, began time.Time) {
	isOfSQLite := isSQLite(v.Contents) || databaseOf(v.Path) != v.Path
	if v.leased && !isOfSQLite && v.stamp.showsChangesAfter(began) {
		k[v.Path] = knownFile{v.stamp, v.Sum(), v.Kind}
	}
}

// isOnDisk reports whether info describes a file that is known to equal the given one, which may be nil.
func (k knownFiles) isOnDisk(file *fileset.File, info fs.FileInfo) bool {
	return file != nil && k[file.Path] == knownFile{stampOf(info), file.Sum(), file.Kind}
}
