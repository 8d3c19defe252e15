package versions

import (
	"bytes"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// pieceSize is how much of a segment is read or written at once.
const pieceSize = 256 << 10

// opening is what the first record of a segment says besides its version.
type opening struct {
	Created time.Time // by the node's own clock
	// The bot's segment before this one ends with the version of EarlierIndex, which was current until EarlierUntil.
	EarlierIndex uint64
	EarlierUntil int64
}

// segment is a file with one stream, whose frames are encrypted. The times of its versions never go back.
type segment struct {
	number uint64
	cipher cipher.AEAD
	opening
	// size is where its last whole version ends, and firstSize where the first does.
	size, firstSize int64
	// isTorn means that something follows the last whole version, so that nothing can be appended.
	isTorn bool

	versions   int
	firstIndex uint64
	firstAt    int64
	last       Version // without its set
	lastSum    fileset.Sum
	until      int64 // the last time at which the last version is known to have been the current one
	releases   []Release
}

// Release is the moment at which a release took the files over from another.
type Release struct {
	Number, Index uint64
	At            int64
	Sum           fileset.Sum
}

func segmentName(number uint64) string { return fmt.Sprintf("%012d", number) }

// count notes a version that ends at an offset of the segment's file.
func (g *segment) count(r *record, end int64) {
	g.last = r.after(g.last.Facts)
	g.lastSum = fileset.Sum(r.Sum)
	g.until = r.At
	g.size = end
	g.versions++
	if r.Opening != nil {
		g.opening = *r.Opening
		g.firstIndex = r.Index
		g.firstAt = r.At
		g.firstSize = end
	}
	if r.BeginsRelease {
		g.releases = append(g.releases, Release{Number: g.last.Release, Index: r.Index, At: r.At, Sum: g.lastSum})
	}
}

// endsWith reports whether nothing has happened to the files between the segment's last version and v.
func (g *segment) endsWith(v *Version) bool {
	last := g.last.identity()
	last.sum = g.lastSum
	return last == v.identity()
}

// write appends the version next. from has the files of the segment's last version, or is empty for a new segment.
func (g *segment) write(folder recordfile.Folder, from, next *Version, r record) error {
	end := g.size
	var piece []byte
	return encode(from, next, r, func(kind byte, content []byte) error {
		piece = recordfile.AppendFrame(piece, g.cipher, kind, content)
		if kind == kindPatch && len(piece) < pieceSize {
			return nil
		}
		g.isTorn = true
		if err := folder.Write(segmentName(g.number), end, piece); err != nil {
			return err
		}
		end += int64(len(piece))
		piece = piece[:0]
		if kind == kindPatch {
			return nil
		}
		written, err := parseRecord(content)
		if err == nil {
			g.count(&written, end)
			g.isTorn = false
		}
		return err
	})
}

// scan reads a segment's records, up to the first frame that is cut off or damaged.
func (g *segment) scan(file recordfile.File) error {
	for offset := int64(0); offset < file.Size; {
		next, err := readFrames(file, g.cipher, offset, func(kind byte, content []byte, end int64) {
			if kind != kindRecord {
				return
			}
			if r, err := parseRecord(content); err == nil {
				g.count(&r, end)
			}
		})
		if errors.Is(err, ErrDamaged) {
			break
		}
		if err != nil {
			return err
		}
		offset = next
	}
	g.isTorn = g.size < file.Size
	return nil
}

// readFrames decrypts about pieceSize of the frames that begin at an offset, and returns where the next one begins.
func readFrames(
	file recordfile.File, c cipher.AEAD, offset int64, each func(kind byte, content []byte, end int64),
) (next int64, err error) {
	piece := make([]byte, min(pieceSize, file.Size-offset))
	if _, err := file.ReadAt(piece, offset); err != nil {
		return offset, err
	}
	if len(piece) < recordfile.HeaderSize || recordfile.FrameSize(piece) > min(maxFrame, file.Size-offset) {
		return offset, ErrDamaged
	}
	if first := recordfile.FrameSize(piece); first > pieceSize {
		piece = make([]byte, first)
		if _, err := file.ReadAt(piece, offset); err != nil {
			return offset, err
		}
	}
	for len(piece) >= recordfile.HeaderSize && recordfile.FrameSize(piece) <= int64(len(piece)) {
		frame := piece[:recordfile.FrameSize(piece)]
		content, err := recordfile.OpenFrame(nil, c, frame[0], frame)
		if err != nil {
			return offset, ErrDamaged
		}
		piece = piece[len(frame):]
		offset += int64(len(frame))
		each(frame[0], content, offset)
	}
	return offset, nil
}

// Piece returns a part of a span's stream, decrypted, and the offset of the next part. The first has the offset 0.
func (s *Store) Piece(span Span, offset int64) (piece []byte, next int64, err error) {
	file, err := s.o.Folder.Open(segmentName(span.Segment))
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	if offset < 0 || offset >= span.Size || span.Size > file.Size {
		return nil, 0, ErrDamaged
	}
	file.Size = span.Size
	next, err = readFrames(file, s.cipherOf(span.Segment), offset, func(kind byte, content []byte, _ int64) {
		piece = appendPlain(piece, kind, content)
	})
	if next > offset { // the version that is wanted may come before the damage
		err = nil
	}
	return piece, next, err
}

// Stream returns a reader of a span's stream. get is Store.Piece of the node that has the span.
func (span Span) Stream(get func(offset int64) (piece []byte, next int64, err error)) io.Reader {
	return &pieceReader{get: get, size: span.Size}
}

type pieceReader struct {
	get        func(offset int64) ([]byte, int64, error)
	next, size int64
	rest       bytes.Reader
}

// Read implements io.Reader.
func (r *pieceReader) Read(p []byte) (int, error) {
	if r.rest.Len() == 0 && r.next < r.size {
		piece, next, err := r.get(r.next)
		if err != nil {
			return 0, errors.New(err.Error()) // a link's EOF must not end the stream
		}
		r.rest.Reset(piece)
		r.next = next
	}
	return r.rest.Read(p)
}
