package store

import (
	"bufio"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/trust"
)

// errOtherKey counts as damage, because whoever opens a store has already checked that the key belongs to the
// directory.
var errOtherKey = errors.New("the data was not encrypted with this data directory's key")

const (
	// encryptedType is set in the stored type of an entry whose data is encrypted.
	encryptedType raft.LogType = 0x80
	// entriesPerKey keeps the random nonces of one key far below the 2^32 that are safe.
	entriesPerKey = 1 << 24
	// snapshotEpoch is the epoch that marks an encrypted stream as the store's own. The snapshot inside may itself be
	// encrypted with one of the cluster's secrets, but their epochs begin with 1.
	snapshotEpoch = 0
)

// encryption encrypts entries and snapshots once it is turned on. It reads both encrypted and unencrypted data, since a
// directory has both for a while.
type encryption struct {
	key *datakey.Key // nil if there is none
	on  atomic.Bool
	// last is the cipher of the entry that was used last, or nil.
	last atomic.Pointer[entryCipher]
}

// entryCipher is the cipher of the entries whose index, divided by entriesPerKey, is n.
type entryCipher struct {
	cipher.AEAD
	n uint64
}

// cipherOf returns the cipher for the entry at an index.
func (c *encryption) cipherOf(index uint64) cipher.AEAD {
	n := index / entriesPerKey
	e := c.last.Load()
	if e == nil || e.n != n {
		e = &entryCipher{c.key.AEAD(fmt.Sprint("log ", n)), n}
		c.last.Store(e)
	}
	return e.AEAD
}

// position returns an entry's index and term as the cipher's additional data, which binds the encrypted data to its
// entry.
func position(l *raft.Log) []byte {
	return order.AppendUint64(order.AppendUint64(make([]byte, 0, 16), l.Index), l.Term)
}

// encrypt returns an entry as it is stored. It doesn't change l.
func (c *encryption) encrypt(l *raft.Log) *raft.Log {
	if !c.on.Load() || len(l.Data) == 0 {
		return l
	}
	out := *l
	out.Type |= encryptedType
	out.Data = c.cipherOf(l.Index).Seal(nil, nil, l.Data, position(l))
	return &out
}

// decrypt undoes encrypt.
func (c *encryption) decrypt(l *raft.Log) error {
	if l.Type&encryptedType == 0 {
		return nil
	}
	if c.key == nil {
		return errOtherKey
	}
	data, err := c.cipherOf(l.Index).Open(nil, nil, l.Data, position(l))
	if err != nil {
		return errOtherKey
	}
	l.Type = l.Type &^ encryptedType
	l.Data = data
	return nil
}

func (c *encryption) snapshotKey(uint64) (trust.BackupKey, bool) {
	if c.key == nil {
		return trust.BackupKey{}, false
	}
	return trust.BackupKey{Epoch: snapshotEpoch, Key: c.key.Derive("snapshots")}, true
}

// encryptSnapshot returns a sink that writes to sink.
func (c *encryption) encryptSnapshot(sink raft.SnapshotSink) (raft.SnapshotSink, error) {
	if !c.on.Load() {
		return sink, nil
	}
	key, _ := c.snapshotKey(snapshotEpoch) // encryption is on only if there is a key
	stream, err := trust.NewWriter(sink, key, nil)
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return &encryptedSink{sink, stream}, nil
}

// encryptedSink is a snapshot that is encrypted as it is written.
type encryptedSink struct {
	raft.SnapshotSink
	stream io.WriteCloser
}

// Write implements io.Writer.
func (s *encryptedSink) Write(b []byte) (int, error) { return s.stream.Write(b) }

// Close finishes the snapshot.
func (s *encryptedSink) Close() error {
	if err := s.stream.Close(); err != nil {
		return errors.Join(err, s.Cancel())
	}
	return s.SnapshotSink.Close()
}

// isEncrypted reports whether the store has encrypted a snapshot. It consumes nothing from the reader.
func isEncrypted(snapshot *bufio.Reader) bool {
	epoch, stream := trust.StreamEpoch(snapshot)
	return stream && epoch == snapshotEpoch
}

// decryptSnapshot returns the decrypted content of a snapshot file of size bytes, and the size of that content.
func (c *encryption) decryptSnapshot(file io.Reader, size int64) (io.Reader, int64, error) {
	in := bufio.NewReader(file)
	if !isEncrypted(in) {
		return in, size, nil
	}
	plain, err := trust.NewReader(in, c.snapshotKey, nil)
	return plain, trust.PlainSize(size), err
}
