package fileset

import (
	"encoding/binary"
	"unique"
)

// builder makes Contents by appending bytes. Contents consist of groups, and groups of blocks, so the builder has
// finished groups, the blocks of an unfinished group, and the bytes of an unfinished block.
type builder struct {
	earlier Contents // an earlier version of the file, whose blocks are reused where they are equal
	groups  []*group
	blocks  []*block // fewer than a group has
	tail    []byte   // fewer bytes than a block has
	size    int64
	copied  int64 // how many bytes the method copy had to copy, because it couldn't share their blocks
}

// write appends bytes.
func (b *builder) write(p []byte) {
	b.size += int64(len(p))
	for len(b.tail)+len(p) >= BlockSize {
		n := BlockSize - len(b.tail)
		whole := p[:n]
		if n < BlockSize {
			b.tail = append(b.tail, whole...)
			whole = b.tail
		}
		b.addBlock(b.blockOf(whole))
		b.tail = b.tail[:0]
		p = p[n:]
	}
	b.tail = append(b.tail, p...)
}

// blockOf returns a block with the given bytes. It first compares them with the earlier version's block at the same
// position, since comparing is faster than hashing.
func (b *builder) blockOf(data []byte) *block {
	old := b.earlier.block(len(b.groups)*groupBlocks + len(b.blocks))
	if old != nil && old.data.Value() == string(data) {
		return old
	}
	return &block{unique.Make(string(data)), sumOf(data)}
}

func (b *builder) addBlock(next *block) {
	b.blocks = append(b.blocks, next)
	if len(b.blocks) == groupBlocks {
		b.endGroup()
	}
}

func (b *builder) endGroup() {
	last := len(b.blocks) - 1
	size := last*BlockSize + len(b.blocks[last].data.Value())
	sum := sumOfParts(int64(size), b.blocks, func(each *block) Sum { return each.sum })
	b.groups = append(b.groups, &group{b.blocks, sum})
	b.blocks = nil
}

// copy appends a range of the bytes of c. Where a whole group or block keeps its alignment, it is shared with c.
func (b *builder) copy(c Contents, from, to int64) {
	// fits reports whether the source and the destination are both at the beginning of a unit that is copied whole.
	fits := func(unit int64) bool { return from%unit == 0 && b.size%unit == 0 && to-from >= unit }
	for from < to {
		source := c.block(int(from / BlockSize))
		before := b.size
		switch {
		case fits(groupSize):
			b.groups = append(b.groups, c.groups[from/groupSize])
			b.size += groupSize
		case fits(BlockSize):
			b.addBlock(source)
			b.size += BlockSize
		default:
			data := source.data.Value()[from%BlockSize:]
			b.fillTail(data[:min(int64(len(data)), to-from)])
			b.copied += b.size - before
		}
		from += b.size - before
	}
}

// fillTail appends as many bytes as the unfinished block has room for. It needs no buffer, which a VACUUM would
// allocate for each page that it has moved.
func (b *builder) fillTail(data string) {
	size := min(len(data), BlockSize-len(b.tail))
	b.tail = append(b.tail, data[:size]...)
	b.size += int64(size)
	if len(b.tail) == BlockSize {
		b.addBlock(b.blockOf(b.tail))
		b.tail = b.tail[:0]
	}
}

// contents finishes the last block and the last group, and returns the result.
func (b *builder) contents() Contents {
	if len(b.tail) > 0 {
		b.addBlock(b.blockOf(b.tail))
	}
	if len(b.blocks) > 0 {
		b.endGroup()
	}
	switch len(b.groups) {
	case 0:
		return Contents{}
	case 1:
		return Contents{b.groups, b.size, b.groups[0].sum}
	}
	return Contents{b.groups, b.size, sumOfParts(b.size, b.groups, func(each *group) Sum { return each.sum })}
}

// sumOfParts returns the sum of a group from those of its blocks, or the sum of a file from those of its groups.
func sumOfParts[T any](size int64, parts []T, sumOfPart func(T) Sum) Sum {
	sums := binary.AppendVarint(make([]byte, 0, len(Sum{})*(len(parts)+1)), size)
	for _, part := range parts {
		sum := sumOfPart(part)
		sums = append(sums, sum[:]...)
	}
	return sumOf(sums)
}
