package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// openKeyed opens a directory with small files and its own key.
func openKeyed(t *testing.T, dir string, kind Kind, encrypt bool) *Store {
	t.Helper()
	key, err := datakey.Open(dir, "", nil)
	must(t, err)
	s, err := Open(Options{Dir: dir, Log: kind, SegmentBytes: testSegment, Key: key, Encrypt: encrypt})
	must(t, err)
	return s
}

// snapshot writes a snapshot, and returns its id.
func snapshot(t *testing.T, s *Store, index uint64, state []byte) string {
	t.Helper()
	id, err := writeSnapshot(s, index, state)
	must(t, err)
	return id
}

func writeSnapshot(s *Store, index uint64, state []byte) (id string, err error) {
	_, trans := raft.NewInmemTransport("")
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, trans)
	if err != nil {
		return "", err
	}
	_, err = sink.Write(state)
	return sink.ID(), errors.Join(err, sink.Close(), sink.Close()) // raft closes twice
}

// shows reports whether any file of a directory has a text.
func shows(t *testing.T, dir, text string) (found bool) {
	t.Helper()
	must(t, eachFile(dir, func(path string, _ fs.FileInfo) error {
		b, err := os.ReadFile(path)
		found = found || bytes.Contains(b, []byte(text))
		return err
	}, "."))
	return found
}

// TestEncryptedLog: entries are read as they were given, after a move to the other store too, and only under their key.
func TestEncryptedLog(t *testing.T) {
	t.Parallel()
	const from, to = entriesPerKey - 2, entriesPerKey + 2
	for _, kind := range Kinds {
		for _, encrypt := range []bool{false, true} {
			dir := simtest.Dir(t)
			s, given := openKeyed(t, dir, kind, encrypt), entries(from, to)
			snapshot(t, s, from-1, nil)
			must(t, errors.Join(s.Log.StoreLogs(given), s.Close()))
			if e := given[0]; e.Type != raft.LogCommand || !bytes.HasPrefix(e.Data, []byte("entry ")) {
				t.Errorf("%s: raft's own entry was changed", kind)
			}
			for _, next := range []Kind{kind, kind.other()} {
				s = openKeyed(t, dir, next, encrypt)
				holds(t, s.Log, from, to)
				must(t, s.Close())
				if shows(t, dir, "entry 1") == encrypt {
					t.Errorf("%s, encrypted: %v, shows the text: %[2]v", next, encrypt)
				}
			}
			if !encrypt {
				continue
			}
			for _, key := range []*datakey.Key{nil, datakey.New()} {
				if _, err := Open(Options{Dir: dir, Key: key}); !errors.Is(err, errOtherKey) {
					t.Errorf("%s with %v: %v", kind, key, err)
				}
			}
		}
	}
}

// TestEncryptedSnapshot: raft announces a snapshot's size to a follower, which refuses any other number of bytes.
func TestEncryptedSnapshot(t *testing.T) {
	t.Parallel()
	dir := simtest.Dir(t)
	s := openKeyed(t, dir, WAL, true)
	for i, size := range []int{0, 1, 64<<10 - 1, 64 << 10, 64<<10 + 1, 128 << 10} {
		state := bytes.Repeat([]byte("state "), size/6+1)[:size]
		meta, body, err := s.Snapshots.Open(snapshot(t, s, uint64(i+1), state))
		must(t, err)
		got, err := io.ReadAll(body)
		must(t, errors.Join(err, body.Close()))
		if !bytes.Equal(got, state) || meta.Size != int64(size) || shows(t, dir, "state state") {
			t.Errorf("%d bytes: read %d, announced %d", size, len(got), meta.Size)
		}
	}
	must(t, s.Close())
}

// TestPurgeLeavesNoBytes runs without encryption, so it finds what somebody with the key could.
func TestPurgeLeavesNoBytes(t *testing.T) {
	t.Parallel()
	for _, kind := range Kinds {
		for _, cut := range []uint64{150, 200} {
			dir := simtest.Dir(t)
			s := openKeyed(t, dir, kind, false)
			must(t, s.Log.StoreLogs(entries(1, 200)))
			snapshot(t, s, 100, []byte("old state"))
			snapshot(t, s, cut, []byte("new state"))
			must(t, s.Log.DeleteRange(1, cut))
			if !shows(t, dir, "old state") || cut < 200 && !shows(t, dir, "entry 149") {
				t.Fatalf("%s: the search finds nothing before the purge", kind)
			}
			must(t, errors.Join(s.Purge(), s.Log.StoreLogs(entries(201, 202)), s.Close()))
			if shows(t, dir, "old state") || shows(t, dir, "entry 14") || !shows(t, dir, "new state") {
				t.Errorf("%s, cut at %d: the wrong bytes are left", kind, cut)
			}
			s = openKeyed(t, dir, "", false)
			holds(t, s.Log, cut+1, 202)
			must(t, s.Close())
		}
	}
}

// TestPurgeRefusesASnapshotInClear: one whose transfer began before encryption may end after it.
func TestPurgeRefusesASnapshotInClear(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, simtest.Dir(t), WAL, false)
	snapshot(t, s, 2, []byte("received"))
	s.Encrypt()
	snapshot(t, s, 1, []byte("taken"))
	if err := s.Purge(); !errors.Is(err, errOvertaken) {
		t.Error(err)
	}
	must(t, s.Close())
}

// TestPurgeWhileInUse appends and reads meanwhile, as raft does.
func TestPurgeWhileInUse(t *testing.T) {
	t.Parallel()
	for _, kind := range Kinds {
		s := openKeyed(t, simtest.Dir(t), kind, true)
		s.Follow(func() uint64 { return 5 })
		must(t, s.Log.StoreLogs(entries(1, 10)))
		snapshot(t, s, 2, nil)
		must(t, s.Log.DeleteRange(1, 2))
		done := make(chan error, 2)
		go func() { done <- errors.Join(s.Purge(), s.Purge()) }()
		go func() {
			var err error
			for i := uint64(11); i <= 40; i++ {
				err = errors.Join(err, s.Log.StoreLogs(entries(i, i)), s.Log.GetLog(i-1, new(raft.Log)))
			}
			done <- err
		}()
		must(t, errors.Join(<-done, <-done))
		holds(t, s.Log, 3, 40)
		must(t, s.Close())
	}
}

// TestOnlyOpenAddsAChecksum: List may meet a snapshot that is being removed, and a new file would keep its folder.
func TestOnlyOpenAddsAChecksum(t *testing.T) {
	t.Parallel()
	dir := simtest.Dir(t)
	s := openKeyed(t, dir, WAL, false)
	sum := filepath.Join(dir, snapshotDir, snapshot(t, s, 1, nil), sumFile)
	must(t, os.Remove(sum))
	list, err := s.Snapshots.List()
	must(t, errors.Join(err, s.Close()))
	if _, err := os.Stat(sum); len(list) != 1 || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%d snapshots are listed; the checksum: %v", len(list), err)
	}
	must(t, openKeyed(t, dir, WAL, false).Close())
	_, err = os.Stat(sum)
	must(t, err)
}

// encryptAll does to a directory of entries up to 400 what a node does to one of an earlier version.
func encryptAll(dir string) error {
	key, err := datakey.Open(dir, "", nil)
	if err != nil {
		return err
	}
	s, err := Open(Options{Dir: dir, SegmentBytes: testSegment, Key: key, Encrypt: true})
	if err != nil {
		return err
	}
	if _, err = writeSnapshot(s, max(300, s.Snapshots.Reach()+1), []byte("state")); err == nil {
		err = s.Purge()
	}
	return errors.Join(err, s.Close())
}

// TestEncryptionIsKilled kills processes while they encrypt a directory. The next one has all entries, and finishes.
func TestEncryptionIsKilled(t *testing.T) {
	t.Parallel()
	kills := 12
	if raceDetector {
		kills = 2 // each child starts slowly, and races are found without kills
	}
	takes := time.Millisecond
	for i := range kills {
		dir := simtest.Dir(t)
		s := openKeyed(t, dir, Kinds[i%2], false)
		snapshot(t, s, 300, []byte("entry of a snapshot"))
		must(t, errors.Join(s.Log.StoreLogs(entries(1, 400)), s.Log.DeleteRange(1, 300), s.Close()))
		killAtWork(t, "encrypt", dir, takes)
		s = openKeyed(t, dir, "", true)
		holds(t, s.Log, 301, 400)
		must(t, s.Close())
		begun := time.Now()
		must(t, encryptAll(dir))
		takes = time.Since(begun)
		if shows(t, dir, "entry ") {
			t.Errorf("kill %d: text is left", i)
		}
	}
}

// BenchmarkEncode is what an entry costs on its way to a log store, without the disk.
func BenchmarkEncode(b *testing.B) {
	for _, size := range []int{256, 4 << 10, 64 << 10} {
		for _, encrypt := range []bool{false, true} {
			b.Run(fmt.Sprintf("bytes=%d/encrypted=%v", size, encrypt), func(b *testing.B) {
				l := &checkedLog{encryption: &encryption{key: datakey.New()}}
				l.encryption.on.Store(encrypt)
				logs := []*raft.Log{{Index: 1, Term: 1, Data: make([]byte, size)}}
				for b.Loop() {
					l.encode(logs)
				}
			})
		}
	}
}
