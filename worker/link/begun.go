package link

import (
	"encoding/binary"
	"errors"
	"os"
	"slices"
)

// The values of Message.Op by which an add-on comes to note the events that begin, so that it needn't wake the node
// with an OpBegan for each.
const (
	// OpNote, from the node, follows the welcome of an add-on that has set Notes in its hello. It asks for Began in
	// each OpDone, and for an OpDone soon after an event has begun. If Path is set, it names a BegunFile.
	OpNote = "note"
	// OpNoting is the add-on's answer. An add-on that can't open the file gives none.
	OpNoting = "noting"
)

// BegunSlots is how many positions a BegunFile holds. That is more than a copy can have open events. So before a slot
// is used again, the node has had an OpDone for a later event, and with it the slot's position.
const BegunSlots = 4096

const slotSize = 8

// BegunFile has the last events that a process has begun, and outlives that process. Before the add-on calls an event's
// listeners, it writes the event's position to the next slot of a ring, as 8 bytes in little-endian order.
type BegunFile struct{ file *os.File }

// NewBegunFile creates a file in dir, which should be in memory: a write to a slow disk would block the program.
func NewBegunFile(dir string) (*BegunFile, error) {
	file, err := os.CreateTemp(dir, "botnode-begun-")
	if err != nil {
		return nil, err
	}
	f := &BegunFile{file}
	// The file gets all its space now, so that no later write can lack any.
	if _, err := file.Write(make([]byte, BegunSlots*slotSize)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Path returns the name by which the add-on opens the file.
func (f *BegunFile) Path() string { return f.file.Name() }

// Unlink removes the file's name, so that a node that is killed leaves nothing behind.
func (f *BegunFile) Unlink() {
	_ = os.Remove(f.Path()) // it may be gone already
}

// Positions returns the positions in the file, in no order.
func (f *BegunFile) Positions() (positions []uint64, err error) {
	slots := make([]byte, BegunSlots*slotSize)
	if _, err := f.file.ReadAt(slots, 0); err != nil {
		return nil, err
	}
	for slot := range slices.Chunk(slots, slotSize) {
		if pos := binary.LittleEndian.Uint64(slot); pos != 0 {
			positions = append(positions, pos)
		}
	}
	return positions, nil
}

// Close removes the file.
func (f *BegunFile) Close() error {
	f.Unlink()
	return f.file.Close()
}
