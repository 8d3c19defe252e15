package files

import (
	"cmp"
	"errors"
	"os"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A program that ends in the middle of saving a file leaves that file half written, and may then fail to start. So the
// node compares the files on the disk with their committed versions, which are whole. A file is "torn" if it is visibly
// half written: a document that has become empty, or JSON that no longer parses. It is "cut short" if the node saw it
// being rewritten slowly, and it has ended up shorter. Nothing is destroyed: what is replaced goes "aside", into the
// folder botnode-aside.

// repair runs when no process of the worker is left. It finds the files that the program has left half written, moves
// them aside, and gives them their committed versions back. killed is false if the program has exited with status 0.
//
// If a file can't be repaired, as on a full disk, repair removes the marker file. The next start then writes out all
// the cluster's files.
func (f *folder) repair(killed bool) (failure error) {
	// While the files are unreplicated, no new versions are committed. The committed ones may then be of any age.
	if f.claim.files.Unreplicated != "" {
		return nil
	}
	a := f.newAside("the worker has ended while it rewrote them, and gets their last whole versions")
	defer a.report()
	for whole := range f.own().All() { // the committed files within this node's --files
		// Only JSON, other documents, and files that were seen being rewritten can be recognised as half written.
		if !isDocument(whole.Path) && !beginsAsJSON(whole.Contents) && f.rewrites.open[whole.Path] == nil {
			continue
		}
		at := f.location(whole.Path)
		info, err := os.Lstat(at)
		// The kinds above fileset.Executable are folders and links.
		if err != nil || !info.Mode().IsRegular() || whole.Kind > fileset.Executable {
			continue
		}
		if f.o.known.isOnDisk(whole, info) {
			continue
		}
		now, err := load(at, whole.Path, info, nil, whole.Contents)
		if err != nil {
			continue // the next cut reports the error
		}
		if !f.isHalfWritten(now, whole.Contents, killed) {
			// A rewrite that began after SIGTERM is trusted to be the program's last save, and stays. But if it has
			// made the file shorter, it may have failed, so the earlier version is put aside.
			if o := f.rewrites.open[whole.Path]; killed && o != nil && o.trusted && now.Size() < whole.Size() {
				f.keepEarlier(whole)
			}
			continue
		}
		// The file is copied aside and then overwritten, so that it never goes missing. After a crash, a missing file
		// would count as one that the program has deleted.
		if err = a.put(at, whole.Path, copyAll); err == nil {
			err = f.write(whole, info)
		}
		if err != nil {
			f.unrepaired = append(f.unrepaired, whole.Path)
			failure = cmp.Or(failure, errors.Join(err, durable.Remove(f.home, markerName)))
		}
	}
	return failure
}

// keepEarlier puts a file's committed version aside, before a doubtful version is committed in its place.
func (f *folder) keepEarlier(whole *fileset.File) {
	a := f.newAside("these are the versions before a save at its stop, which was shorter and may be incomplete")
	if a.put("", whole.Path, func(_, to string) error { return os.WriteFile(to, whole.Bytes(), 0o600) }) == nil {
		a.report()
	}
}

// isHalfWritten reports whether a file looks as if the program had ended in the middle of rewriting it. whole is the
// committed version. After an exit with status 0 it needs clearer evidence, since the program may have saved on
// purpose. Such an exit is no proof, though: process.exit doesn't wait for a writeFile.
func (f *folder) isHalfWritten(now *fileset.File, whole fileset.Contents, killed bool) bool {
	if killed {
		return isTorn(now, whole) || f.rewrites.isCutShort(now, whole)
	}
	if !isTorn(now, whole) {
		return false
	}
	isEmptyDocument := now.Size() == 0 && isDocument(now.Path)
	return isEmptyDocument || isUnfinishedJSON(now)
}
