// Package datadir reads a node's data directory for tests: as anybody can, and as somebody can who has its key.
package datadir

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/storage/datakey"
)

// Raw returns the bytes of all files below dir, without the zeros that end a preallocated one.
func Raw(t testing.TB, dir string) []byte {
	t.Helper()
	var all []byte
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var b []byte
			b, err = os.ReadFile(path) //nolint:gosec // of the test
			all = append(all, trimZeros(b)...)
		}
		if errors.Is(err, fs.ErrNotExist) && path != dir { // the node may run
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// trimZeros removes whole pages of zeros from the end of b.
func trimZeros(b []byte) []byte {
	page := make([]byte, 4<<10)
	for bytes.HasSuffix(b, page) {
		b = b[:len(b)-len(page)]
	}
	return b
}

// Decrypted returns the data of the log's entries and the snapshots of a stopped node, as raft sees them: they may be
// compressed, and snapshots of a cluster with TLS are still encrypted under its secret.
func Decrypted(t testing.TB, dir string) (entries, snapshots [][]byte) {
	t.Helper()
	key, err := datakey.Load(dir, "", nil)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	s, err := store.Open(store.Options{Dir: dir, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	entries, err = readLog(s.Log)
	if err == nil {
		snapshots, err = readSnapshots(s.Snapshots)
	}
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	return entries, snapshots
}

func readLog(log raft.LogStore) (entries [][]byte, err error) {
	first, err := log.FirstIndex()
	if err != nil || first == 0 {
		return nil, err
	}
	last, err := log.LastIndex()
	for i := first; i <= last && err == nil; i++ {
		var e raft.Log
		err = log.GetLog(i, &e)
		entries = append(entries, e.Data)
	}
	return entries, err
}

func readSnapshots(from raft.SnapshotStore) (snapshots [][]byte, err error) {
	list, err := from.List()
	if err != nil {
		return nil, err
	}
	for _, meta := range list {
		_, body, err := from.Open(meta.ID)
		if err != nil {
			return nil, err
		}
		b, err := io.ReadAll(body)
		if err := errors.Join(err, body.Close()); err != nil {
			return nil, err
		}
		snapshots = append(snapshots, b)
	}
	return snapshots, nil
}

// InClear counts the entries or snapshots whose end is in raw. Unlike a search for a text, it isn't misled by
// compression. Short ones don't count, since they could be there by chance.
func InClear(raw []byte, parts [][]byte) (found, of int) {
	const end = 64
	for _, p := range parts {
		if len(p) < end {
			continue
		}
		of++
		if bytes.Contains(raw, p[len(p)-end:]) {
			found++
		}
	}
	return found, of
}
