package fileset

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
)

// A patch is a list of operations. Each is one of these bytes, followed by its arguments: numbers as varints, and
// bytes after their length. Patches are part of the formats of the log and of snapshots.
const (
	opDelete  byte = 1 // path
	opCreate  byte = 2 // path, kind: the operations that follow append to an empty file
	opResume  byte = 3 // path: they append to the file with which the patch before has ended
	opLiteral byte = 4 // bytes
	opCopy    byte = 5 // offset and length in the base's file of the same path
)

// What is told to the room of ApplyWithin.
const (
	pointerSize = 8
	fileSize    = 384
)

var errPatch = errors.New("invalid patch of files")

// Apply applies one result of Diff(base, ...). partial is base for the first, and else the result of the one before.
// It keeps none of the patch's memory.
func Apply(base, partial Set, patch []byte) (Set, error) {
	return ApplyWithin(base, partial, patch, func(int64) error { return nil })
}

// ApplyWithin is Apply for an untrusted patch, of which a few bytes may make a large file. It tells room of the memory
// that it takes beyond the patch's size, a little at a time, and stops at an error.
func ApplyWithin(base, partial Set, patch []byte, room func(bytes int64) error) (Set, error) {
	p := patcher{base: base, partial: partial, rest: patch, changes: Changes{}, room: room}
	if partial.sum == base.sum { // later patches only replace this list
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
	if next.size > 2*MaxBytes || next.Len() > 2*MaxFiles { // a later patch may delete as much as this one has added
		return Set{}, ErrTooLarge
	}
	return next, nil
}

type patcher struct {
	base, partial Set
	room          func(int64) error
	rest          []byte
	err           error
	changes       Changes
	file          *File // the one that is being appended to
	out           builder
	made          int64 // the bytes of the files before it
}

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
		p.made = p.made + f.size
	}
}

func (p *patcher) number(most int64) int64 {
	v, n := binary.Uvarint(p.rest)
	if n <= 0 || v > uint64(most) {
		p.err = errPatch
		return 0
	}
	p.rest = p.rest[n:]
	return int64(v)
}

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
