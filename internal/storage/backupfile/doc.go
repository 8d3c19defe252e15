// Package backupfile is the format of a backup: a header that says what is in
// it, and a payload of which every byte is checked.
//
// A file consists of the magic and the format's version; the header, between its length and its
// checksum; the payload in chunks, each with a length and a checksum; and an end mark with the
// payload's size and the checksum of everything before it. Nothing may follow. So any truncation or
// flipped bit is detected. Checksums don't protect against forgery; Seal does.
//
// The package doesn't interpret the payload. Reader returns io.EOF only after the whole file has
// been verified.
package backupfile

import (
	"encoding/binary"
	"errors"
	"io"
	"time"

	"github.com/zeebo/xxh3"
)

// Format is the version of the format that this package writes.
const Format = 1

const (
	magic = "BNBACKUP"
	// maxHeader is the largest header length that a reader accepts.
	maxHeader = 1 << 20
	// chunkSize is the largest size of a chunk.
	chunkSize = 256 << 10
	// None is the Encryption of a header whose payload is in clear.
	None = "none"
)

// Header describes a backup. It is never encrypted.
type Header struct {
	Cluster    string    `json:"cluster"`
	Node       string    `json:"node"`    // the node that wrote the backup
	Version    string    `json:"version"` // that node's program version
	Created    time.Time `json:"created"` // by that node's clock
	Index      uint64    `json:"index"`   // log index of the state's last command
	Term       uint64    `json:"term"`    // Raft term at the time of the backup
	Generation uint64    `json:"generation"`
	Digest     string    `json:"digest"` // the state's digest
	Counts     Counts    `json:"counts"`
	// Encryption is None, or the id of the key that the payload is sealed with.
	Encryption string `json:"encryption"`
	// Addrs are the cluster addresses of the cluster's nodes, and TLS says whether the nodes use TLS. Older versions
	// wrote neither field.
	Addrs []string `json:"addrs,omitempty"`
	TLS   bool     `json:"tls,omitempty"`
	// Occasion says why the backup was saved: see api.OccasionScheduled. Older versions wrote none.
	Occasion string `json:"occasion,omitempty"`
	// StaleFiles means that a worker had newer files, which weren't replicated. Older versions didn't say so.
	StaleFiles bool `json:"stale_files,omitempty"`
}

// Counts tell how much is in the state.
type Counts struct {
	Bots        int `json:"bots"`
	Shards      int `json:"shards"`
	Guilds      int `json:"guilds"`
	Keys        int `json:"keys"`
	Unacked     int `json:"unacked"`
	DeadLetters int `json:"dead_letters"`
}

// Seal encrypts a payload. The zero Seal leaves it in clear.
type Seal struct {
	KeyID string
	// Wrap returns a writer that encrypts the payload into to. Closing it ends the payload but
	// doesn't close to. header must be authenticated with the payload.
	Wrap func(to io.Writer, header []byte) (io.WriteCloser, error)
}

// Unseal is the other half of Seal: it returns the payload in clear. It is
// called for files with a key id in their header.
type Unseal func(keyID string, from io.Reader, header []byte) (io.Reader, error)

// Errors from reading a file.
var (
	// ErrNotBackup means that the file is something else.
	ErrNotBackup = errors.New("not a backup file")
	// ErrFormat means that this version can't read the file's format.
	ErrFormat = errors.New("unsupported backup format")
	// ErrDamaged means that bytes are missing or aren't those that were written.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrSealed means that the payload is encrypted and there is no key for it.
	ErrSealed = errors.New("the backup is encrypted")
)

var order = binary.LittleEndian

// chunkSum is the checksum of one chunk. It covers the chunk's number, so that reordered chunks are detected.
func chunkSum(number uint64, chunk []byte) uint64 { return xxh3.HashSeed(chunk, number) }
