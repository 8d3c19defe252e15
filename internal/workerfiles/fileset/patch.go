package fileset

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
)

// A patch is a list of operations. Each is one of these bytes, followed by its arguments: a number is a varint, and
// bytes follow their length. Patches are part of the formats of the Raft log and of snapshots.
const (
	opDelete  byte = 1 // path
	opCreate  byte = 2 // path, kind: the operations that follow append to an empty file
	opResume  byte = 3 // path: they append to the file with which the previous patch has ended
	opLiteral byte = 4 // bytes
	opCopy    byte = 5 // offset and length in the base's file of the same path
)

// The estimates, in bytes, with which Apply accounts for the memory of a pointer and of a File.
const (
	pointerSize = 8
	fileSize    = 384
)

var errPatch = errors.New("invalid patch of files")

// Apply applies one of the patches that Diff(base, ...) has yielded. For the first patch, partial is base. For each
// later patch, it is the result of the previous call. The result keeps none of the patch's memory.
//
// A few bytes of a patch may describe a large file. So as Apply takes memory beyond the patch's own size, it calls room
// with the amount, a little at a time. It stops if room returns an error.
func Apply(base, partial Set, patch []byte, room func(bytes int64) error) (Set, error) {
	p := patcher{base: base, partial: partial, rest: patch, changes: Changes{}, room: room}
	if partial.sum == base.sum { // the list of files counts only for the first patch; later ones replace it
		p.err = room(pointerSize * int64(base.Len()))
	}
	for len(p.rest) > 0 && p.err == nil {
		p.step()
	}
	if p.err != nil {
		return Set{}, p.err
	}
	p.endFile()
	next := partial.With(p.changes)
	// The limits are doubled here, since a later patch may delete as much as this one has added.
	if next.size > 2*MaxBytes || next.Len() > 2*MaxFiles {
		return Set{}, ErrTooLarge
	}
	return next, nil
}

// patcher reads the operations of one patch, and collects the changed files.
type patcher struct {
	base, partial Set
	room          func(int64) error
	rest          []byte // the part of the patch that is still to be read
	err           error
	changes       Changes
	file          *File   // the file that is being appended to, or nil
	out           builder // its contents so far
	made          int64   // the size of the files that this patch has finished
}

// step reads and applies one operation.
func (p *patcher) step() {
	switch op := byte(p.number(math.MaxUint8)); {
	case op == opDelete, op == opCreate, op == opResume:
		p.beginFile(op)
	case op == opLiteral && p.file != nil:
		p.out.write(p.bytes())
	case op == opCopy && p.file != nil:
		old := p.out.earlier
		from := p.number(old.size)
		p.copy(from, from+p.number(old.size-from))
	default:
		p.err = errPatch
	}
	if p.made+p.out.size > MaxBytes {
		p.err = ErrTooLarge
	}
}

// copy appends a range of the base's file. Blocks that stay whole are shared.
func (p *patcher) copy(from, to int64) {
	for from < to && p.err == nil {
		end := min(from-from%groupSize+groupSize, to)
		before := p.out.copied
		p.out.copy(p.out.earlier, from, end)
		p.err = p.room(p.out.copied - before + (end-from)/BlockSize*pointerSize)
		from = end
	}
}

// beginFile applies opDelete, opCreate or opResume.
func (p *patcher) beginFile(op byte) {
	p.endFile()
	p.err = cmp.Or(p.err, p.room(fileSize))
	path := string(p.bytes())
	p.out = builder{earlier: p.base.Contents(path)}
	switch begun := p.partial.Get(path); {
	case CheckPath(path) != nil:
		p.err = CheckPath(path)
	case op == opDelete:
		p.changes[path] = nil
	case op == opCreate:
		p.file = &File{Path: path, Kind: Kind(p.number(int64(Link)))}
	case begun == nil:
		p.err = errPatch
	default:
		p.file = &File{Path: path, Kind: begun.Kind}
		p.out.copy(begun.Contents, 0, begun.size)
		p.err = cmp.Or(p.err, p.room(p.out.copied))
	}
}

func (p *patcher) endFile() {
	if f := p.file; f != nil {
		f.Contents = p.out.contents()
		p.changes[f.Path] = f
		p.file = nil
		p.made += f.size
	}
}

// number reads a varint, which may be at most most.
func (p *patcher) number(most int64) int64 {
	v, n := binary.Uvarint(p.rest)
	if n <= 0 || v > uint64(most) {
		p.err = errPatch
		return 0
	}
	p.rest = p.rest[n:]
	return int64(v)
}

// bytes reads a length, and so many bytes.
func (p *patcher) bytes() (b []byte) {
	n := int(p.number(MaxBytes))
	if n > len(p.rest) {
		p.err = errPatch
		return nil
	}
	b = p.rest[:n]
	p.rest = p.rest[n:]
	return b
}
