package datadir

import (
	"bytes"
	"io"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/botnode/botnode/fsm"
)

// Plain returns all commands and snapshots of a stopped node, decrypted and unpacked.
func Plain(t *testing.T, dir string) (all []byte) {
	t.Helper()
	entries, snapshots := Decrypted(t, dir)
	for _, entry := range entries {
		if cmds, err := fsm.SplitBatch(entry); err == nil { // the others are raft's own
			all = append(all, bytes.Join(cmds, nil)...)
		}
	}
	for _, snapshot := range snapshots {
		all = append(all, Unpack(t, bytes.NewReader(snapshot))...)
	}
	return all
}

// Unpack decompresses a snapshot of the state.
func Unpack(t *testing.T, snapshot io.Reader) []byte {
	t.Helper()
	if _, err := io.CopyN(io.Discard, snapshot, int64(len("BNSNAP\x00\x01"))); err != nil {
		t.Fatal(err)
	}
	plain, err := io.ReadAll(s2.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	return plain
}
