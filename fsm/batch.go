package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"
)

// The first byte of a log entry: how its batch of commands is packed.
const (
	packRaw byte = 1
	packS2  byte = 2
)

// Sizes of a batch, in bytes.
const (
	// MaxBatch is the size at which a batch is closed. A single command may
	// be larger: see FragmentsFrom.
	MaxBatch = 256 << 10
	// maxEntry bounds an entry's unpacked size: a full batch, plus one event that is far larger
	// than any that Discord sends.
	maxEntry = 64 << 20
	// MaxCommand bounds a command, so that an entry with only that command can be unpacked.
	MaxCommand = maxEntry - 16
	// maxCommands bounds the commands of an entry. A command has at least two bytes, so a batch
	// that closes at MaxBatch never has as many.
	maxCommands = 1 << 17
	// compressFrom is the size from which compression pays.
	compressFrom = 512
)

// packing pools the buffers of EncodeBatch. For a full batch they are half a megabyte, too much to
// allocate and clear each time.
var packing = sync.Pool{New: func() any { return new(packBuffers) }}

type packBuffers struct{ raw, packed []byte }

// EncodeBatch packs commands into one log entry.
func EncodeBatch(cmds [][]byte) []byte {
	if len(cmds) == 1 && len(cmds[0]) > 2*MaxBatch {
		if entry, ok := encodeLarge(cmds[0]); ok {
			return entry
		}
	}
	bufs := packing.Get().(*packBuffers)
	defer packing.Put(bufs)
	size := 1
	for _, c := range cmds {
		size += len(c) + 4
	}
	w := writer{b: append(slices.Grow(bufs.raw[:0], size), packRaw)}
	for _, c := range cmds {
		w.bytes(c)
	}
	if cap(w.b) <= 2*MaxBatch {
		bufs.raw = w.b
	}
	// The log keeps entries for a while, so return copies without spare capacity.
	if len(w.b) < compressFrom {
		return bytes.Clone(w.b)
	}
	dst := slices.Grow(bufs.packed[:0], 1+s2.MaxEncodedLen(len(w.b)-1))
	if cap(dst) <= 2*MaxBatch {
		bufs.packed = dst
	}
	dst = dst[:cap(dst)]
	packed := s2.Encode(dst[1:], w.b[1:])
	if len(packed)+1 >= len(w.b) {
		return bytes.Clone(w.b)
	}
	dst[0] = packS2
	return bytes.Clone(dst[:1+len(packed)])
}

// encodeLarge compresses a command of megabytes in pieces, which needs no buffer of its size. It reports
// false if that saves nothing.
func encodeLarge(cmd []byte) (entry []byte, ok bool) {
	blocks := [][]byte{s2.Encode(nil, binary.AppendUvarint(nil, uint64(len(cmd))))}
	buf := make([]byte, s2.MaxEncodedLen(MaxBatch))
	for piece := range slices.Chunk(cmd, MaxBatch) {
		blocks = append(blocks, bytes.Clone(s2.Encode(buf, piece)))
	}
	entry, err := s2.ConcatBlocks([]byte{packS2}, blocks...)
	return entry, err == nil && len(entry) < len(cmd)
}

// SplitBatch unpacks an entry into its commands. They are slices of one buffer that nobody else
// writes to.
func SplitBatch(entry []byte) ([][]byte, error) {
	cmds, _, err := splitBatch(nil, entry)
	return cmds, err
}

// splitBatch is SplitBatch with a buffer to reuse. It doesn't use scratch if scratch is too small, or so large that the
// state would waste memory by keeping a small entry in it. buf is the buffer that the commands refer to, or nil if they
// refer to the entry itself.
func splitBatch(scratch, entry []byte) (cmds [][]byte, buf []byte, err error) {
	if len(entry) == 0 {
		return nil, nil, fmt.Errorf("%w: empty Raft log entry", ErrMalformed)
	}
	body := entry[1:]
	switch entry[0] {
	case packRaw: // nothing to unpack
	case packS2:
		n, err := s2.DecodedLen(body)
		if err != nil || n > maxEntry {
			return nil, nil, fmt.Errorf("%w: invalid log entry size", ErrMalformed)
		}
		if n > cap(scratch) || n < cap(scratch)/16 {
			scratch = make([]byte, n)
		}
		if buf, err = s2.Decode(scratch[:cap(scratch)], body); err != nil {
			return nil, nil, fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		body = buf
	default:
		return nil, nil, fmt.Errorf("%w: unknown log entry encoding %d", ErrMalformed, entry[0])
	}
	r := reader{b: body}
	for len(r.b) > 0 {
		if len(cmds) == maxCommands {
			r.fail("log entry has too many commands")
			break
		}
		cmds = append(cmds, r.bytes())
	}
	if r.err != nil {
		return nil, nil, r.err
	}
	return cmds, buf, nil
}
