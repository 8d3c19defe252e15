package store

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// lastMoved is the end of the log that is moved in tests.
const lastMoved = 3000

// other returns the store that isn't k.
func (k Kind) other() Kind {
	if k == WAL {
		return Bolt
	}
	return WAL
}

// copyTo writes the copy of a move.
func (l *checkedLog) copyTo(k Kind) error {
	to, err := openEngine(k, filepath.Join(l.o.Dir, fileOf(k)+copySuffix), l.o)
	if err != nil {
		return err
	}
	return errors.Join((&logCopy{from: l, to: to}).extend(math.MaxUint64), to.Close())
}

// movable makes a directory with a log in a store.
func movable(t *testing.T, kind Kind) (dir string) {
	t.Helper()
	dir = simtest.Dir(t)
	s := openTest(t, dir, kind)
	must(t, errors.Join(s.Log.StoreLogs(entries(1, lastMoved)), s.Vote.SetUint64([]byte("CurrentTerm"), 7), s.Close()))
	return dir
}

// whole opens a directory, in a store, and checks that all is there and nothing else.
func whole(t *testing.T, dir string, kind Kind) {
	t.Helper()
	s := openTest(t, dir, kind)
	holds(t, s.Log, 1, lastMoved)
	if term, err := s.Vote.GetUint64([]byte("CurrentTerm")); term != 7 || err != nil {
		t.Errorf("term %d, %v", term, err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if is, _ := kindOf(dir); kind != "" && is != kind {
		t.Errorf("the log is in %s, want %s", is, kind)
	}
	names, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(names) != 4 { // extent, snapshots, vote, log
		t.Errorf("left are %v, %v", names, err)
	}
}

// TestMoveIsCutOffAnywhere ends a move between any two of its steps. The next start has all of the log, whether it is to be in
// the one store or in the other.
func TestMoveIsCutOffAnywhere(t *testing.T) {
	t.Parallel()
	for _, from := range Kinds {
		both := movable(t, from)
		s := openTest(t, both, "")
		must(t, errors.Join(s.log.copyTo(from.other()), s.Close()))
		for ended := range 6 {
			for _, next := range []Kind{from, from.other(), ""} {
				dir := simtest.Dir(t)
				must(t, os.CopyFS(dir, os.DirFS(both)))
				log, copied := filepath.Join(dir, fileOf(from)), filepath.Join(dir, fileOf(from.other()))
				var err error
				if ended == 0 { // in the middle of the copy
					err = filepath.WalkDir(copied+copySuffix, func(path string, d os.DirEntry, err error) error {
						if err != nil || d.IsDir() {
							return err
						}
						return os.Truncate(path, 5000)
					})
				}
				if ended >= 2 {
					err = os.Rename(log, log+leftSuffix)
				}
				if ended >= 3 {
					err = errors.Join(err, os.Rename(copied+copySuffix, copied))
				}
				if files, _ := filepath.Glob(log + leftSuffix + "/*"); ended >= 4 && len(files) > 0 {
					err = errors.Join(err, os.Remove(files[0]))
				}
				if ended >= 5 {
					err = errors.Join(err, os.RemoveAll(log+leftSuffix))
				}
				must(t, err)
				whole(t, dir, next)
				if t.Failed() {
					t.Fatalf("from %s, after step %d, then %q", from, ended, next)
				}
			}
		}
	}
}

// TestMoveIsKilled kills processes while they move a log, to and fro.
func TestMoveIsKilled(t *testing.T) {
	t.Parallel()
	dir := movable(t, WAL)
	begun := time.Now()
	whole(t, dir, Bolt)
	takes, moved := time.Since(begun), 0
	kills := 40
	if raceDetector {
		kills = 4 // each child starts slowly, and races are found without kills
	}
	for range kills {
		is, _ := kindOf(dir)
		killAtWork(t, string(is.other()), dir, takes)
		whole(t, dir, "")
		if now, _ := kindOf(dir); now != is {
			moved++
		}
	}
	t.Logf("%d of %d moves came to their end", moved, kills)
}
