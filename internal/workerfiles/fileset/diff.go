package fileset

import (
	"encoding/binary"
	"iter"
	"slices"
)

const (
	// patchSize is the size at which a patch is ended and the next one begun. Each patch is one entry of the Raft log,
	// so other entries can pass between two patches.
	patchSize = 224 << 10
	// maxPatch is the size that no patch exceeds.
	maxPatch = 256 << 10
	// runBlocks bounds how many consecutive changed blocks are searched for moved bytes at once.
	runBlocks = 256
)

// Diff yields the patches that turn base into next, and whether each is the last. There is at least one patch, and none
// is over 256 KiB. The patches depend only on the contents of both sets. patch.go has their format.
func Diff(base, next Set) iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		d := differ{yield: yield}
		// Both lists are sorted by path, and are merged.
		old := base.files
		now := next.files
		for len(old)+len(now) > 0 && !d.stopped {
			switch {
			case len(old) > 0 && len(now) > 0 && old[0] == now[0]: // the usual case needs no comparison of paths
				old = old[1:]
				now = now[1:]
			case len(now) == 0, len(old) > 0 && old[0].Path < now[0].Path: // the file was deleted
				d.beginFile(opDelete, old[0].Path)
				old = old[1:]
			case len(old) == 0, old[0].Path > now[0].Path: // the file is new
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

// differ writes the operations of patches, and yields each patch when it is full.
type differ struct {
	matcher
	yield    func([]byte, bool) bool
	stopped  bool   // yield has returned false
	patch    []byte // the patch that is being written
	path     string // of the file that is being written
	from, to int64  // a range to copy from the old file. It isn't written yet, since the next range may extend it
	unshared int64  // how many bytes Apply has to copy for this patch, because it can't share their blocks
}

// split yields the current patch if it is full, and reports whether it has done so.
func (d *differ) split() bool {
	if len(d.patch) < patchSize && d.unshared <= runBlocks*BlockSize {
		return false
	}
	d.stopped = d.stopped || !d.yield(d.patch, false)
	d.patch = nil
	d.unshared = 0
	return true
}

// beginFile writes an operation that names a file.
func (d *differ) beginFile(op byte, path string) {
	d.split()
	d.path = path
	d.patch = append(d.patch, op)
	d.patch = binary.AppendUvarint(d.patch, uint64(len(path)))
	d.patch = append(d.patch, path...)
}

// operation writes an operation that appends to the current file. If a new patch begins here, it names the file again.
func (d *differ) operation(op byte, numbers ...int64) {
	if d.split() {
		d.beginFile(opResume, d.path)
	}
	d.patch = append(d.patch, op)
	for _, n := range numbers {
		d.patch = binary.AppendUvarint(d.patch, uint64(n))
	}
}

// copy appends a range of the old file. Adjacent ranges are merged into one operation.
func (d *differ) copy(from, to int64) {
	if from != d.to {
		d.endCopy()
		d.from = from
	}
	d.to = to
}

// endCopy writes the range that copy has collected.
func (d *differ) endCopy() {
	if d.to > d.from {
		d.operation(opCopy, d.from, d.to-d.from)
	}
	d.from = d.to
}

// literal appends bytes that the old file doesn't have.
func (d *differ) literal(b []byte) {
	for piece := range slices.Chunk(b, BlockSize) {
		d.endCopy()
		d.operation(opLiteral, int64(len(piece)))
		// Growing step by step would leave four times a full patch as garbage. Under the race detector,
		// slices.Grow would allocate the patch twice.
		if len(d.patch) >= BlockSize && cap(d.patch) < maxPatch {
			d.patch = append(make([]byte, 0, maxPatch), d.patch...)
		}
		d.patch = append(d.patch, piece...)
	}
}

// file writes the operations that make f from its old contents. Each turn of the loop handles the blocks from i to end.
func (d *differ) file(old Contents, f *File) {
	d.beginFile(opCreate, f.Path)
	d.patch = append(d.patch, byte(f.Kind))
	same := func(i int) bool { return i < old.blocks() && old.block(i).sum == f.block(i).sum }
	var end int
	for i := 0; i < f.blocks() && !d.stopped; i = end {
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

// changed writes a range of the new contents whose blocks all differ from the old ones. Most of its bytes are often
// still in the old contents, or have only moved.
func (d *differ) changed(old, now Contents, from, to int64) {
	// If the file has shrunk, the bytes were further back in the old contents, and if it has grown, further in front.
	// So the old range that is searched is widened by the change in size.
	shrunk := min(max(old.size-now.size, 0), runBlocks*BlockSize)
	begin := from - min(max(now.size-old.size, 0), runBlocks*BlockSize, from)
	d.old = old.slice(d.old, begin, to+shrunk)
	d.now = now.slice(d.now, from, to)
	rest := d.now
	for m := range d.matches(int(from - begin + old.size - now.size)) {
		d.literal(rest[:m.skipped])
		d.copy(begin+int64(m.from), begin+int64(m.from+m.length))
		rest = rest[m.skipped+m.length:]
	}
	d.literal(rest)
	d.unshared += to - from
}
