package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

const testSegment = 16 << 10

// openTest opens a directory with small files.
func openTest(t *testing.T, dir string, kind Kind) *Store {
	t.Helper()
	s, err := Open(Options{Dir: dir, Log: kind, SegmentBytes: testSegment})
	must(t, err)
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// entries returns some entries of the log.
func entries(from, to uint64) (out []*raft.Log) {
	for i := from; i <= to; i++ {
		out = append(out, &raft.Log{Index: i, Term: 1, Data: fmt.Appendf(nil, "entry %d", i)})
	}
	return out
}

// holds checks that a log has the entries that entries made, and no others.
func holds(t *testing.T, l raft.LogStore, from, to uint64) {
	t.Helper()
	first, err1 := l.FirstIndex()
	last, err2 := l.LastIndex()
	if first != from || last != to || err1 != nil || err2 != nil {
		t.Errorf("entries %d to %d, %v, %v; want %d to %d", first, last, err1, err2, from, to)
	}
	for _, want := range entries(from, to) {
		var got raft.Log
		if err := l.GetLog(want.Index, &got); err != nil || string(got.Data) != string(want.Data) {
			t.Fatalf("entry %d: %q, %v", want.Index, got.Data, err)
		}
	}
}

// TestStoresOpenAgainInOneProcess: a directory can be opened again by the process that closed it.
func TestStoresOpenAgainInOneProcess(t *testing.T) {
	t.Parallel()
	for _, kind := range Kinds {
		dir := simtest.Dir(t)
		for last := range uint64(3) {
			s := openTest(t, dir, kind)
			must(t, s.Log.StoreLogs(entries(last+1, last+1)))
			holds(t, s.Log, 1, last+1)
			must(t, s.Close())
		}
	}
}

func TestMissingFileIsRefusaldWhateverTheDirectoryIsCalled(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"[prod] bot", "[prod", "b*t"} {
		for _, missing := range []string{voteFile, filepath.Join(string(WAL), walListFile)} {
			parent := simtest.Dir(t)
			must(t, os.MkdirAll(filepath.Join(parent, "bot", string(WAL), "of another node"), 0o700))
			dir := filepath.Join(parent, name)
			s := openTest(t, dir, WAL)
			must(t, s.Log.StoreLogs(entries(1, 3)))
			must(t, s.Close())
			must(t, os.Remove(filepath.Join(dir, missing)))
			s, err := Open(Options{Dir: dir, Log: WAL, SegmentBytes: testSegment})
			if err == nil {
				must(t, s.Close())
			}
			if err == nil || !strings.Contains(err.Error(), filepath.Base(missing)) {
				t.Errorf("%q without %s: %v", name, missing, err)
			}
		}
	}
}

// TestUnfinishedSnapshotsAreRemoved: a process that ends while it takes or receives a snapshot leaves what it had of it,
// and each is as large as the state.
func TestUnfinishedSnapshotsAreRemoved(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(simtest.Dir(t), "[prod] bot")
	files := func(begin bool) (n int) {
		t.Helper()
		s := openTest(t, dir, WAL)
		for i, end := range []bool{true, false} {
			if !begin {
				break
			}
			sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, uint64(10+i), 1, raft.Configuration{}, 1, nil)
			must(t, err)
			if _, err = sink.Write([]byte("state")); err == nil && end {
				err = sink.Close()
			}
			must(t, err)
		}
		list, err := s.Snapshots.List()
		if err != nil || len(list) != 1 || list[0].Index != 10 {
			t.Errorf("%d snapshots: %v", len(list), err)
		}
		must(t, s.Close())
		found, err := os.ReadDir(filepath.Join(dir, "snapshots"))
		must(t, err)
		return len(found)
	}
	if n := files(true); n != 2 {
		t.Fatalf("%d files, want a snapshot and what was begun of another", n)
	}
	if n := files(false); n != 1 {
		t.Errorf("%d files are left after the next start", n)
	}
}

// TestFileWithoutAnIndexOpens: v0.4.0 of raft-wal left a file so when entries at its end were taken back. The list says that
// it is full, and how many of its entries count.
func TestFileWithoutAnIndexOpens(t *testing.T) {
	t.Parallel()
	dir := simtest.Dir(t)
	s := openTest(t, dir, WAL)
	must(t, s.Log.StoreLogs(entries(1, 10)))
	must(t, s.Close())
	list := &walList{dir: filepath.Join(dir, walDir)}
	state, err := list.Load(list.dir)
	must(t, err)
	file := &state.Segments[0]
	file.SealTime, file.MaxIndex = time.Now(), 7
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: 8, MinIndex: 8, SizeLimit: file.SizeLimit, Codec: file.Codec, CreateTime: time.Now(),
	})
	state.NextSegmentID++
	must(t, list.CommitState(state))
	record, err := openExtent(dir, true)
	must(t, err)
	must(t, errors.Join(record.deleting(1, 8, 10, 0), record.file.Close()))
	s = openTest(t, dir, WAL)
	holds(t, s.Log, 1, 7)
	if err := s.Log.GetLog(8, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("an entry that was taken back: %v", err)
	}
	must(t, errors.Join(s.Log.StoreLogs(entries(8, 12)), s.Close()))
	s = openTest(t, dir, WAL)
	holds(t, s.Log, 1, 12)
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
