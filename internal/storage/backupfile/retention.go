package backupfile

import (
	"cmp"
	"slices"
	"time"
)

// KeptDays is the number of earlier days of which Retention.Daily keeps a backup.
const KeptDays = 7

// Skew is how far ahead another node's clock may be.
const Skew = time.Minute

// File is what a backup's file name says.
type File struct {
	Name  string
	Index uint64
	At    time.Time
}

// TrustedTime returns the file's time, or the zero time if that is in the future.
func (f File) TrustedTime() time.Time {
	if time.Until(f.At) > Skew {
		return time.Time{}
	}
	return f.At
}

// NewestFirst returns the cluster's backups among some file names, each once. It orders them by log index, which never
// goes back. A clock may go back: ordered by time, a file saved while the clock was years ahead would stay the newest,
// and no other would be made or kept.
func (n Names) NewestFirst(names []string) (files []File) {
	for _, name := range names {
		if index, at, ok := n.Parse(name); ok {
			files = append(files, File{name, index, at})
		}
	}
	slices.SortFunc(files, func(x, y File) int {
		return cmp.Or(cmp.Compare(y.Index, x.Index), y.TrustedTime().Compare(x.TrustedTime()), y.At.Compare(x.At))
	})
	return slices.Compact(files)
}

// Retention says which of a cluster's backups are kept, in a folder and in a bucket alike.
type Retention struct {
	Keep  int  // how many of the newest; 0 for all
	Daily bool // also the last one of each of KeptDays earlier days, by UTC
}

// Surplus returns the files that aren't kept. files has to be ordered as by NewestFirst.
//
// It counts the days that have a backup, and doesn't ask for today's date. So a clock that jumps costs the backup of
// one day, and not all of them. A file that is surplus stays so if further files are added to the list.
func (r Retention) Surplus(files []File) (surplus []File) {
	if r.Keep <= 0 {
		return nil
	}
	var days []string
	for i, f := range files {
		day := f.At.UTC().Format(time.DateOnly)
		isLastOfDay := r.Daily && len(days) <= KeptDays && !slices.Contains(days, day)
		if isLastOfDay {
			days = append(days, day)
		}
		if i >= r.Keep && !isLastOfDay {
			surplus = append(surplus, f)
		}
	}
	return surplus
}
