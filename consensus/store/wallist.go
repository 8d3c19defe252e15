package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"

	"github.com/botnode/botnode/internal/storage/durable"
)

// walListFile lists the log's files.
const walListFile = "files.json"

// walList is the list of the WAL's files, in a file with a checksum. It changes when a file is full, and with
// deletions.
type walList struct {
	dir string
	// failed is the error of the last attempt to list or create a log file, or nil.
	failed atomic.Pointer[error]
}

var _ types.MetaStore = (*walList)(nil)

// Load implements types.MetaStore. It fails if there are log files but no list, because the library deletes unlisted
// files.
func (m *walList) Load(dir string) (s types.PersistentState, err error) {
	m.dir = dir
	b, err := durable.ReadChecked(dir, walListFile)
	if errors.Is(err, os.ErrNotExist) {
		files, bad := listFiles(dir, ".wal")
		if bad == nil && len(files) > 0 {
			bad = Damaged(PartLog, fmt.Errorf("the Raft log has segment files, but their list, %s, is missing",
				walListFile))
		}
		return s, bad
	}
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	return s, Damaged(PartLog, err)
}

// CommitState implements types.MetaStore.
func (m *walList) CommitState(s types.PersistentState) error {
	b, err := json.Marshal(s)
	if err == nil {
		err = durable.WriteChecked(m.dir, walListFile, b)
	}
	return m.note(err)
}

// note records the outcome of listing or creating a file.
func (m *walList) note(err error) error {
	if err == nil {
		m.failed.Store(nil)
	} else {
		m.failed.Store(&err)
	}
	return err
}

// errNotStable is returned by GetStable and SetStable. The term and the vote are stored in voteFile instead.
var errNotStable = errors.New("internal error: the WAL's metadata store doesn't support key-value operations")

// GetStable implements types.MetaStore.
func (m *walList) GetStable([]byte) ([]byte, error) { return nil, errNotStable }

// SetStable implements types.MetaStore.
func (m *walList) SetStable([]byte, []byte) error { return errNotStable }

// Close implements types.MetaStore.
func (m *walList) Close() error { return nil }
