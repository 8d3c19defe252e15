package fsm

import "math"

// Kind is the number of a type of command. A command's bytes begin with it.
type Kind uint16

const (
	// kindPrefix is the first byte of the kinds from 127 on. What the kind has above 127 follows as a varint. To a
	// version without such kinds the prefix is an unknown kind, at which it stops.
	kindPrefix = 127
	// skippableBit in a command's first byte lets a node skip the command. Any other unknown kind stops the node rather
	// than let it diverge. This version has no such command.
	skippableBit = 0x80
)

func (w *writer) kind(k Kind) {
	if k < kindPrefix {
		w.byte(byte(k))
		return
	}
	w.byte(kindPrefix)
	w.uint(uint64(k - kindPrefix))
}

// kind reads a command's kind. The numbers of skippable commands are apart from all others: k is then the first byte.
func (r *reader) kind() (k Kind, isSkippable bool) {
	first := r.byte()
	if first != kindPrefix {
		return Kind(first), first&skippableBit != 0
	}
	above := r.uint()
	if above > math.MaxUint16-kindPrefix {
		r.fail("command kind out of range")
		return 0, false
	}
	return Kind(kindPrefix + above), false
}
