package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/memberlist"

	"github.com/botnode/botnode/internal/base/varint"
)

// Meta is what a node tells the others about itself.
type Meta struct {
	ID          string
	Incarnation uint64 // identifies this start of the node
	ClusterAddr string // host:port of the cluster port
	HTTPAddr    string // host:port of the admin API
	Version     string // version of the program
	Rules       uint32 // the highest version of the state machine's rules that the node can apply
	Weight      uint32 // share of shards relative to others; 0 stands for the default
	Flags       Flags
	Tags        map[string]string
}

// Flags are a node's yes-or-no facts.
type Flags uint8

// The flags. Bits that this version doesn't know are passed on unchanged.
const (
	Draining Flags = 1 << iota // takes no new shards
	Leaving                    // is leaving for good: its silence means Left, not Dead
	Idle                       // runs, but has no raft yet
)

// Has reports whether all of x are set.
func (f Flags) Has(x Flags) bool { return f&x == x }

// metaVersion is the first byte of the encoding. Later fields are appended and
// skipped by older nodes; the byte changes only when that isn't possible.
const metaVersion = 1

// maxMeta is memberlist's limit for a node's metadata.
const maxMeta = memberlist.MetaMaxSize

// maxName bounds id#incarnation as a memberlist name.
const maxName = 128

var (
	// ErrMetaTooLarge is returned when a node's metadata doesn't fit into gossip.
	ErrMetaTooLarge = errors.New(
		"the node's metadata is too large for a gossip message: shorten the node's tags, id or addresses")
	errMetaSyntax = errors.New("malformed node metadata")
)

// encode returns the bytes that gossip carries. Equal metas have equal bytes.
func (m Meta) encode() ([]byte, error) {
	b := []byte{metaVersion, byte(m.Flags)}
	b = binary.AppendUvarint(b, m.Incarnation)
	b = binary.AppendUvarint(b, uint64(m.Rules))
	b = binary.AppendUvarint(b, uint64(m.Weight))
	for _, s := range [...]string{m.ID, m.ClusterAddr, m.HTTPAddr, m.Version} {
		b = appendString(b, s)
	}
	b = binary.AppendUvarint(b, uint64(len(m.Tags)))
	for _, k := range slices.Sorted(maps.Keys(m.Tags)) {
		b = appendString(appendString(b, k), m.Tags[k])
	}
	if len(b) > maxMeta {
		return nil, fmt.Errorf("%w (%d of %d bytes)", ErrMetaTooLarge, len(b), maxMeta)
	}
	return b, nil
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// decodeMeta is the inverse of encode.
func decodeMeta(b []byte) (Meta, error) {
	if len(b) < 2 || len(b) > maxMeta {
		return Meta{}, errMetaSyntax
	}
	if b[0] != metaVersion {
		return Meta{}, fmt.Errorf("%w: version %d", errMetaSyntax, b[0])
	}
	r := varint.Reader{Rest: b[2:]}
	m := Meta{
		Flags:       Flags(b[1]),
		Incarnation: r.Uint(64),
		Rules:       uint32(r.Uint(32)),
		Weight:      uint32(r.Uint(32)),
		ID:          r.Text(),
		ClusterAddr: r.Text(),
		HTTPAddr:    r.Text(),
		Version:     r.Text(),
	}
	for n := r.Uint(16); n > 0 && !r.Bad; n-- {
		if m.Tags == nil {
			m.Tags = make(map[string]string)
		}
		k := r.Text()
		m.Tags[k] = r.Text()
	}
	if r.Bad || m.ID == "" {
		return Meta{}, errMetaSyntax
	}
	return m, nil
}

// name is the node's name in memberlist. Each incarnation is a separate member there, so a node that restarts at
// another address doesn't conflict with its predecessor, which simply times out.
func (m Meta) name() string { return m.ID + "#" + strconv.FormatUint(m.Incarnation, 10) }

// splitName is the inverse of name.
func splitName(name string) (id string, incarnation uint64, ok bool) {
	i := strings.LastIndexByte(name, '#')
	if i <= 0 {
		return "", 0, false
	}
	n, err := strconv.ParseUint(name[i+1:], 10, 64)
	return name[:i], n, err == nil
}
