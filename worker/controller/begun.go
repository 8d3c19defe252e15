package controller

import "github.com/botnode/botnode/worker/link"

// sharedMemory is Linux's folder for files in memory.
const sharedMemory = "/dev/shm"

// askForNotes has the add-on of a new link note the events that begin, if that is of use. It returns the file for
// those notes, or nil.
func (c *Copy) askForNotes(p *peer, hello link.Message) *link.BegunFile {
	var wantsNotes, needsFile bool
	c.host.locked(func() { wantsNotes, needsFile = c.worker.WantsNotes() })
	if !hello.Notes || !wantsNotes {
		return nil
	}
	if !needsFile {
		p.send(link.Message{Op: link.OpNote})
		return nil
	}
	file, err := link.NewBegunFile(sharedMemory)
	if err != nil { // the add-on is then asked for a message for each event
		return nil
	}
	p.send(link.Message{Op: link.OpNote, Path: file.Path()})
	return file
}

// takeLastNotes tells the protocol what the file of an ended link has, and closes that file, which may be nil. It
// reports false if notes may be missing.
func (c *Copy) takeLastNotes(file *link.BegunFile) (isComplete bool) {
	if file == nil {
		return true
	}
	positions, err := file.Positions()
	_ = file.Close()
	c.host.locked(func() { c.worker.NoteBegun(positions) })
	return err == nil
}
