package fsm

import (
	"fmt"

	"github.com/botnode/botnode/internal/base/bigbuf"
)

// Command is one change of the state. Each command's encoding, guard and effect are in one file, and it has a row in
// commandTable.
type Command interface {
	// wire lists the command's fields, for writing and for reading.
	wire(x codec)
	// apply checks the guard and, if it holds, changes the state. It may keep slices of the
	// command's bytes only if retainsBytes says so.
	apply(s *State) Result
}

// UnknownKindError reports a command of a kind that this version doesn't know. The node that meets it has to stop,
// unless the command is marked as skippable.
type UnknownKindError struct {
	Kind        Kind
	isSkippable bool
}

// Error implements error.
func (e *UnknownKindError) Error() string {
	return fmt.Sprintf("fsm: Raft command of unknown kind %d: "+
		"this node runs an older version than the cluster; upgrade it",
		e.Kind)
}

// NewerRulesError reports rules that this version doesn't implement. The node that meets them has
// to stop.
type NewerRulesError struct{ Rules uint64 }

// Error implements error.
func (e *NewerRulesError) Error() string {
	return fmt.Sprintf(
		"fsm: unsupported rules version %d: this node runs an older version than the cluster; upgrade it", e.Rules)
}

// Encode returns the bytes of cmd, made under the given generation.
func Encode(generation uint64, cmd Command) []byte {
	w := writer{b: bigbuf.Grow(nil, sizeHint(cmd))}
	w.kind(KindOf(cmd))
	w.uint(generation)
	cmd.wire(writing(&w))
	return w.b
}

// sizeHint estimates the length of a command's encoding. Batches of events are large, and growing
// the buffer would copy each twice.
func sizeHint(cmd Command) int {
	size := 128
	switch c := cmd.(type) {
	case *Events:
		for i := range c.Evs {
			size += len(c.Evs[i].Raw) + len(c.Evs[i].Slices) + 32
		}
	case *Fragment:
		size += len(c.Data)
	case *WriteFiles:
		size += len(c.Patch)
	case *Ready:
		size += len(c.Raw)
	case *Import:
		for _, e := range c.Evs {
			size += len(e.Raw) + 32
		}
	}
	return size
}

// Decode is the inverse of Encode. Slices of the command refer to b.
func Decode(b []byte) (generation uint64, cmd Command, err error) {
	r := reader{b: b}
	kind, isSkippable := r.kind()
	generation = r.uint()
	if r.err != nil {
		return 0, nil, r.err
	}
	if isSkippable {
		return generation, nil, &UnknownKindError{Kind: kind, isSkippable: true}
	}
	row, ok := rowsByKind[kind]
	if !ok {
		return generation, nil, &UnknownKindError{Kind: kind}
	}
	cmd = row.blank()
	cmd.wire(reading(&r))
	return generation, cmd, r.end()
}
