package files

import (
	"cmp"
	"errors"
	"os"

	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/internal/fileset"
)

// repair gives the files that were left half written their committed versions back. No process runs. If that fails, as
// on a full disk, the marker goes, so that the next start writes them out.
func (f *folder) repair(killed bool) (failure error) {
	if f.claim.files.Unreplicated != "" { // those versions may be of any age
		return nil
	}
	a := f.newAside("the worker has ended while it rewrote them, and gets their last whole versions")
	defer a.report()
	for whole := range f.own().All() {
		if !beginsAsJSON(whole.Contents) && !isDocument(whole.Path) && f.rewrites.open[whole.Path] == nil {
			continue
		}
		at := f.location(whole.Path)
		info, err := os.Lstat(at)
		if err != nil || !info.Mode().IsRegular() || whole.Kind > fileset.Executable {
			continue
		}
		now, err := load(at, whole.Path, info, whole.Contents)
		if err != nil {
			continue // the next cut reports it
		}
		if !f.isHalfWritten(now, whole.Contents, killed) {
			if o := f.rewrites.open[whole.Path]; killed && o != nil && o.trusted && now.Size() < whole.Size() {
				f.keepEarlier(whole)
			}
			continue
		}
		// The file never goes missing, which would count as the program's deletion after a crash.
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

// keepEarlier puts a committed version aside before a doubtful one replaces it.
func (f *folder) keepEarlier(whole *fileset.File) {
	a := f.newAside("these are the versions before a save at its stop, which was shorter and may be incomplete")
	if a.put("", whole.Path, func(_, to string) error { return os.WriteFile(to, whole.Bytes(), 0o600) }) == nil {
		a.report()
	}
}

// isHalfWritten doubts less after an exit with status 0, at which a program may have saved. But process.exit doesn't
// wait for a writeFile either.
func (f *folder) isHalfWritten(now *fileset.File, whole fileset.Contents, killed bool) bool {
	if killed {
		return isTorn(now, whole) || f.rewrites.isCutShort(now, whole)
	}
	return isTorn(now, whole) && (now.Size() == 0 && isDocument(now.Path) || isUnfinishedJSON(now))
}
