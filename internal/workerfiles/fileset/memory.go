package fileset

// Memory counts the bytes that several sets take together, in which equal blocks count once. The zero value has counted
// nothing.
type Memory struct {
	blocks map[Sum]bool
	bytes  int64
}

// Add counts the blocks of a set.
func (m *Memory) Add(s Set) {
	if m.blocks == nil {
		m.blocks = map[Sum]bool{}
	}
	for f := range s.All() {
		for i := range f.blocks() {
			if b := f.block(i); !m.blocks[b.sum] {
				m.blocks[b.sum] = true
				m.bytes += int64(len(b.data.Value()))
			}
		}
	}
}

// Bytes returns the bytes of all different blocks so far.
func (m *Memory) Bytes() int64 { return m.bytes }

// BytesNotIn returns about how much memory s needs beside an earlier version of it. It reads no contents.
func (s Set) BytesNotIn(earlier Set) (bytes int64) {
	rest := earlier.files // both lists are sorted by path
	for _, f := range s.files {
		if len(rest) > 0 && rest[0] == f {
			rest = rest[1:]
			continue
		}
		var old Contents
		i, isFound := search(rest, f.Path)
		if isFound {
			old = rest[i].Contents
			i++
		}
		rest = rest[i:]
		for n := range f.blocks() {
			if f.block(n) != old.block(n) {
				bytes += int64(len(f.block(n).data.Value()))
			}
		}
	}
	return bytes
}
