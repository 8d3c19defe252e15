package fileset

import (
	"encoding/binary"
	"iter"
	"slices"
)

const (
	// patchSize is the size from which a patch ends. Other entries of the log pass between two.
	patchSize = 224 << 10
	// runBlocks bounds the changed blocks in which moved bytes are looked for at once.
	runBlocks = 256
)

// Diff yields the patches that turn base into next, and whether each is the last. There is at least one, and none is
// over 256 KiB. They depend only on the contents of both sets.
func Diff(base, next Set) iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		d := differ{yield: yield}
		for old, now := base.files, next.files; len(old)+len(now) > 0 && !d.stopped; {
			switch {
			case len(now) == 0, len(old) > 0 && old[0].Path < now[0].Path:
				d.beginFile(opDelete, old[0].Path)
				old = old[1:]
			case len(old) == 0, old[0].Path > now[0].Path:
				d.file(Contents{}, now[0])
				now = now[1:]
			default:
				if old[0].sum != now[0].sum || old[0].Kind != now[0].Kind {
					d.file(old[0].Contents, now[0])
				}
				old = old[1:]
				now = now[1:]
			}
		}
		if !d.stopped {
			yield(d.patch, true)
		}
	}
}

type differ struct {
	yield    func([]byte, bool) bool
	stopped  bool
	patch    []byte
	path     string
	from, to int64 // a copy that the next one may extend
	unshared int64 // the bytes that Apply has to copy for this patch
}

// split ends a patch that is full, and reports whether it has.
func (d *differ) split() bool {
	if len(d.patch) < patchSize && d.unshared <= runBlocks*BlockSize {
		return false
	}
	d.stopped = d.stopped || !d.yield(d.patch, false)
	d.patch = nil
	d.unshared = 0
	return true
}

func (d *differ) beginFile(op byte, path string) {
	d.split()
	d.path, d.patch = path, append(binary.AppendUvarint(append(d.patch, op), uint64(len(path))), path...)
}

func (d *differ) operation(op byte, numbers ...int64) {
	if d.split() {
		d.beginFile(opResume, d.path)
	}
	d.patch = append(d.patch, op)
	for _, n := range numbers {
		d.patch = binary.AppendUvarint(d.patch, uint64(n))
	}
}

func (d *differ) copy(from, to int64) {
	if from != d.to {
		d.endCopy()
		d.from = from
	}
	d.to = to
}

func (d *differ) endCopy() {
	if d.to > d.from {
		d.operation(opCopy, d.from, d.to-d.from)
	}
	d.from = d.to
}

func (d *differ) literal(b []byte) {
	for piece := range slices.Chunk(b, BlockSize) {
		d.endCopy()
		d.operation(opLiteral, int64(len(piece)))
		d.patch = append(d.patch, piece...)
	}
}

func (d *differ) file(old Contents, f *File) {
	d.beginFile(opCreate, f.Path)
	d.patch = append(d.patch, byte(f.Kind))
	same := func(i int) bool { return i < old.blocks() && old.block(i).sum == f.block(i).sum }
	for i, end := 0, 0; i < f.blocks() && !d.stopped; i = end {
		end = i + 1
		from := int64(i) * BlockSize
		switch g := i / groupBlocks; {
		case g < len(old.groups) && old.groups[g].sum == f.groups[g].sum:
			end = (g + 1) * groupBlocks
			d.copy(from, min(int64(end)*BlockSize, f.size))
		case same(i):
			d.copy(from, min(from+BlockSize, f.size))
		case i >= old.blocks():
			d.literal([]byte(f.block(i).data.Value()))
		default:
			for end < f.blocks() && end-i < runBlocks && !same(end) {
				end++
			}
			d.changed(old, f.Contents, from, int64(end)*BlockSize)
		}
	}
	d.endCopy()
}

// changed writes a range whose blocks all differ. Most of its bytes are often still there, or only moved.
func (d *differ) changed(old, now Contents, from, to int64) {
	shrunk := min(max(old.size-now.size, 0), runBlocks*BlockSize)
	begin := from - min(max(now.size-old.size, 0), runBlocks*BlockSize, from)
	rest := now.slice(from, to)
	for m := range matches(old.slice(begin, to+shrunk), rest, int(from-begin+old.size-now.size)) {
		d.literal(rest[:m.skipped])
		d.copy(begin+int64(m.from), begin+int64(m.from+m.length))
		rest = rest[m.skipped+m.length:]
	}
	d.literal(rest)
	d.unshared += to - from
}
