package store

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
	"github.com/zeebo/xxh3"
)

// The libraries don't verify entries well enough. raft-wal verifies only the checksum of the last append, when it opens
// its newest file, and none on reads. bbolt verifies no entry at all. So each entry is stored with a checksum appended
// to its extensions, and the checksum is stripped on read.

// sumLen is the length of a checksum.
const sumLen = 8

var errEntrySum = errors.New("log entry checksum mismatch")

// entrySum returns the checksum of an entry. It covers all of the entry but the time at which it was proposed.
func entrySum(l *raft.Log, extensions []byte) uint64 {
	head := make([]byte, 0, 32)
	for _, v := range [...]uint64{l.Index, l.Term, uint64(l.Type), xxh3.Hash(extensions)} {
		head = order.AppendUint64(head, v)
	}
	return xxh3.HashSeed(l.Data, xxh3.Hash(head))
}

// summed returns a copy of the entry with its checksum appended.
func summed(l *raft.Log) *raft.Log {
	out := *l
	out.Extensions = order.AppendUint64(slices.Clone(l.Extensions), entrySum(l, l.Extensions))
	return &out
}

// unsum verifies and strips the checksum of a stored entry.
func unsum(l *raft.Log) error {
	n := len(l.Extensions) - sumLen
	if n < 0 || order.Uint64(l.Extensions[n:]) != entrySum(l, l.Extensions[:n]) {
		return errEntrySum
	}
	l.Extensions = l.Extensions[:n]
	if n == 0 {
		l.Extensions = nil
	}
	return nil
}
