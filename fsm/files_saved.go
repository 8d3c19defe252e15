package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A migration, a put and a restore replace a worker's files. The entry that completes one of them also keeps what it
// replaces, so no write can come between the saving and the change.

const (
	// SavedFilesMS is how long saved files are kept.
	SavedFilesMS = 7 * 24 * 60 * 60 * 1000
	// MaxSavedFiles is how many versions of saved files are kept. Together they have at most fileset.MaxBytes.
	MaxSavedFiles = 20
)

// SaveCause says what has replaced saved files.
type SaveCause uint8

// The causes.
const (
	SavedForMigration SaveCause = iota
	SavedForPut
	SavedForRestore
	saveCauses
)

// SavedFiles are a worker's replicated files as they were just before an operator's command replaced them.
type SavedFiles struct {
	Number uint64 // counts from 1, for each bot
	Cause  SaveCause
	// CauseNumber is the number of the release whose migration it was, or the Files.PutRev of the put or the restore.
	CauseNumber uint64
	// LastMigration is what Releases.LastMigration returned for these files.
	LastMigration uint64
	// At is when the files were saved, in Unix milliseconds. It is 0 until the leader has proposed AgeSavedFiles.
	At  int64
	Set fileset.Set
	// Paths are the paths for which Set is complete. There are none for a put, which replaces only single files.
	Paths []string
	// LeftOut are the exceptions to Paths, as LeftOut.OfSet was then.
	LeftOut []string
}

// LastMigration returns the number of the newest release whose migration has succeeded, or 0.
func (rs *Releases) LastMigration() uint64 {
	for _, r := range slices.Backward(rs.all) {
		if r.Migration.IsDone() {
			return r.Number
		}
	}
	return 0
}

// FilesOutsideMigration returns the worker's files, without the writes of a migration that hasn't ended.
func (w *Worker) FilesOutsideMigration() fileset.Set {
	if w.migrationHasBegun {
		return w.filesBeforeMigration
	}
	return w.Files.Set
}

// saveFiles adds saved files, and drops the oldest that no longer fit.
func (w *Worker) saveFiles(s *State, saved SavedFiles) {
	if !s.hasRules(RulesSavedFiles) || saved.Set.Files() == 0 {
		return
	}
	f := &w.Files
	f.LastSaved++
	saved.Number = f.LastSaved
	saved.LeftOut = f.LeftOut.OfSet
	saved.LastMigration = w.Releases.LastMigration()
	f.Saved = append(slices.Clone(f.Saved), saved)
	var memory fileset.Memory
	for i, newer := range slices.Backward(f.Saved) {
		memory.Add(newer.Set)
		if memory.Bytes() > fileset.MaxBytes || len(f.Saved)-i > MaxSavedFiles {
			f.Saved = slices.Clone(f.Saved[i+1:]) // a part of the same array would keep the older files in memory
			break
		}
	}
}

// keepSavedOf gives a backup's files the saved files of the cluster that it is restored into, if that has saved any.
// So a restore destroys no copy, and no name or number of a put comes to mean something else.
func (f *Files) keepSavedOf(now *Files) {
	if now.LastSaved == 0 {
		return
	}
	f.Saved = now.Saved
	f.LastSaved = max(f.LastSaved, now.LastSaved)
	f.PutRev = max(f.PutRev, now.PutRev)
}

func (saved *SavedFiles) hasExpired(now int64) bool {
	return saved.At != 0 && saved.At < now-SavedFilesMS
}

// NeedsAging reports whether an AgeSavedFiles with these values would change something.
func (f *Files) NeedsAging(now int64, mayDrop bool) bool {
	return slices.ContainsFunc(f.Saved, func(saved SavedFiles) bool {
		return saved.At == 0 || (mayDrop && saved.hasExpired(now))
	})
}

// AgeSavedFiles gives new saved files their time, and drops those older than SavedFilesMS. The state has no clock, so
// the leader proposes it.
//
// Guard: none. LastSaved keeps a late repeat from giving its time to files that were saved since.
type AgeSavedFiles struct {
	Bot       string
	LastSaved uint64
	Now       int64 // Unix milliseconds
	// MayDrop means that the nodes' clocks have agreed for a while. Dropping can't be taken back.
	MayDrop bool
}

func (c *AgeSavedFiles) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.LastSaved)
	x.int(&c.Now)
	x.bool(&c.MayDrop)
}

func (c *AgeSavedFiles) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	var kept []SavedFiles
	for _, saved := range b.Files.Saved {
		if saved.At == 0 && saved.Number <= c.LastSaved {
			saved.At = c.Now
		}
		if !c.MayDrop || !saved.hasExpired(c.Now) {
			kept = append(kept, saved)
		}
	}
	b.Files.Saved = kept
	return Result{}
}

func (s *State) anySavedFiles() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return b.Files.LastSaved > 0 || len(b.Files.PutReplaces) > 0
	})
}

func (s *State) wireSavedFiles(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.strings(&b.Files.PutReplaces)
		x.uint(&b.Files.LastSaved)
		for saved := range x.list(&b.Files.Saved, 7) {
			x.uint(&saved.Number)
			x.byte(&saved.Cause)
			x.uint(&saved.CauseNumber)
			x.uint(&saved.LastMigration)
			x.int(&saved.At)
			x.strings(&saved.Paths)
			wireSum(x, saved.Set)
			x.require(saved.Cause < saveCauses && len(b.Files.Saved) <= MaxSavedFiles,
				"a worker's saved files have an unknown cause, or are too many")
		}
	}
}
