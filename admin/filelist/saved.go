package filelist

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var saveCauses = [...]string{
	fsm.SavedForMigration: api.SavedForMigration,
	fsm.SavedForPut:       api.SavedForPut,
	fsm.SavedForRestore:   api.SavedForRestore,
}

func savedName(saved *fsm.SavedFiles) string { return fmt.Sprint(api.SavedPrefix, saved.Number) }

func describeSaved(f *fsm.Files) (all []api.SavedFiles) {
	for _, saved := range f.Saved {
		out := api.SavedFiles{
			Name: savedName(&saved), Cause: saveCauses[saved.Cause], CreatedMS: saved.At, Paths: saved.Paths,
			Count: saved.Set.Files(), SizeBytes: saved.Set.Size(), LastMigration: saved.LastMigration,
			FirstPath: firstPath(saved.Set), LeftOut: saved.LeftOut,
		}
		if saved.Cause == fsm.SavedForMigration {
			out.Release = saved.CauseNumber
		} else {
			out.Put = saved.CauseNumber
		}
		all = append(all, out)
	}
	return all
}

func firstPath(set fileset.Set) string {
	for f := range set.All() {
		if f.Kind != fileset.Folder {
			return f.Path
		}
	}
	return ""
}

// FindSaved returns the saved files that have a name.
func FindSaved(f *fsm.Files, name string) (fsm.SavedFiles, error) {
	for _, saved := range f.Saved {
		if savedName(&saved) == name {
			return saved, nil
		}
	}
	return fsm.SavedFiles{}, NoSavedFiles(name)
}

// NoSavedFiles is the error for a name that no saved files have.
func NoSavedFiles(name string) error {
	return errs.WithHint(fmt.Errorf("%w: saved files %q", errs.ErrNotFound, name),
		"they are kept for 7 days at most; `botnode backup list` shows what there is")
}

// SavedBeforeMigration returns the name of the files from before a release's migration, or "".
func SavedBeforeMigration(f *fsm.Files, release uint64) string {
	for _, saved := range slices.Backward(f.Saved) { // a release's number may repeat after a restore
		if saved.Cause == fsm.SavedForMigration && saved.CauseNumber == release {
			return savedName(&saved)
		}
	}
	return ""
}
