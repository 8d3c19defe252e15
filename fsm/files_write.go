package fsm

import (
	"iter"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Target says what becomes of a set of files that is written to the state.
type Target uint8

// The targets of WriteFiles.
const (
	ToFiles   Target = iota // the set is a cut (a state of the worker's files), and replaces Files.Set
	ToPut                   // the set becomes Files.Put, and its paths are replicated from then on
	ToRelease               // the set becomes a new release, which is deployed
	targets
)

// upload is a set of files whose patches are still arriving.
type upload struct {
	id, patches uint64
	partial     fileset.Set
	sender      NodeRef
	// finished is the id of the last upload that was completed, and version is the Version of its result.
	finished, version uint64
}

// dropUploads frees the memory of the sets that a process has left unfinished.
func (w *Worker) dropUploads(sender NodeRef) {
	for to, u := range w.uploads {
		if u.sender == sender {
			w.uploads[to] = upload{finished: u.finished, version: u.version}
		}
	}
}

// Base returns the set from which the patches for a target start, and the revision that guards them.
func (w *Worker) Base(to Target) (base fileset.Set, rev uint64) {
	switch to {
	case ToFiles:
		return w.Files.Set, w.Files.Rev
	case ToPut:
		return fileset.Set{}, w.Files.PutRev
	}
	if all := w.Releases.all; len(all) > 0 {
		base = all[len(all)-1].Set
	}
	return base, w.Releases.Rev
}

// WriteFiles carries one patch of a set of files. The set takes effect as a whole, with the last patch. The result's
// Version is then the new revision, or the number of the new release.
//
// Guard: Rev is the revision that Bot.Base returns for the target, a cut carries the current claim, and the patch is
// the first or follows the stored patches. A repeat is answered with OK. After Conflict the writer begins again, with a
// new ID.
type WriteFiles struct {
	Bot string
	To  Target
	Rev uint64
	ID  uint64 // random, and the same in all commands of one change
	// Sender is the process that sends the patches. They are dropped if it ends before the last patch. A cut needs no
	// Sender, because the next claim drops its patches.
	Sender NodeRef

	Claim uint64 // only for ToFiles
	// Paths are those for which the set is complete. A put has them only if it is a restore, from RulesSavedFiles on.
	Paths   []string
	Release ReleaseInfo
	// Wait is how long the switch to a new release may wait for a quiet moment. It is NoWait under rules before
	// RulesQuietWait.
	Wait WaitLimit
	// Migrate is the command of a new release's migration, or "". It is "" under rules before rulesExecs.
	Migrate string

	// The method Commands sets the following fields.
	Seq   uint64
	Patch []byte
	Last  bool
	Sum   string // of the whole set
}

// Commands yields the commands that turn a target's base into next. The caller proposes each command when the one
// before it has succeeded.
func (c *WriteFiles) Commands(base, next fileset.Set) iter.Seq[*WriteFiles] {
	return func(yield func(*WriteFiles) bool) {
		write := *c
		write.Sum = next.Sum().String()
		for write.Patch, write.Last = range fileset.Diff(base, next) {
			if !yield(new(write)) {
				return
			}
			write.Seq++
		}
	}
}

func (c *WriteFiles) wire(x codec) {
	x.string(&c.Bot)
	x.byte(&c.To)
	x.uint(&c.Rev)
	x.uint(&c.ID)
	x.uint(&c.Claim)
	x.uint(&c.Seq)
	x.strings(&c.Paths)
	x.ref(&c.Sender)
	c.Release.wire(x)
	x.bool(&c.Last)
	x.string(&c.Sum)
	x.bytes(&c.Patch)
	c.wireMigrate(x)
	c.wireAdditions(x)
	c.Wait.wireLast(x)
	x.require(c.To < targets && c.ID != 0, "a patch of files has an unknown target, or no id")
}

func (c *WriteFiles) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		res := c.write(s, b)
		if c.To == ToPut && res.Version != 0 && s.hasRules(RulesClusterPaths) {
			b.Files.want(b.Files.Put.Paths())
			b.Files.Unnamed.name(b.Files.Put.Paths())
		}
		return res
	})
}

// write checks the command's guard, and applies its patch to the upload. The last patch completes the upload.
func (c *WriteFiles) write(s *State, b *Bot) Result {
	u := b.uploads[c.To]
	base, rev := b.Base(c.To)
	if c.ID != u.id {
		u.id = c.ID
		u.patches = 0
		u.partial = base
	}
	lacksClaim := c.Claim != b.Files.Claim || c.Claim == 0
	switch {
	case c.ID == u.finished:
		return Result{Version: u.version}
	case c.To == ToFiles && lacksClaim:
		return Result{Code: Fenced, Msg: "another node has taken over the worker's files"}
	case c.Rev != rev, c.Seq > u.patches:
		return errFilesChanged
	case c.Seq < u.patches: // a repeat, which the client may have sent through another node
		b.uploads[c.To].sender = c.Sender
		return Result{}
	}
	countCopied := func(bytes int64) error {
		s.copiedBytes += bytes
		return nil
	}
	var err error
	if u.partial, err = fileset.Apply(base, u.partial, c.Patch, countCopied); err != nil {
		return refused(err.Error())
	}
	u.patches++
	u.sender = c.Sender
	if !c.Last {
		b.uploads[c.To] = u
		return Result{}
	}
	res := c.finish(s, b, u.partial)
	if res.Code == OK {
		b.uploads[c.To] = upload{finished: c.ID, version: res.Version}
	}
	return res
}

// finish makes a complete set take effect.
func (c *WriteFiles) finish(s *State, b *Bot, set fileset.Set) Result {
	f := &b.Files
	switch {
	case set.Sum().String() != c.Sum:
		return errFilesChanged
	case c.To == ToRelease:
		release := Release{ID: c.ID, ReleaseInfo: c.Release, Set: set, Migration: Migration{Command: c.Migrate}}
		return b.addRelease(s, release, c.Wait)
	case c.To == ToPut && s.hasRules(RulesSavedFiles) && b.isMigrating(): // it would undo the migration unnoticed
		return refused("a migration is using the files; try again when it has ended, or end it with `botnode rollback`")
	case c.To == ToPut && s.hasRules(RulesSavedFiles):
		return f.addPut(set, c.Paths)
	case c.To == ToPut:
		return f.addPut(set, nil)
	case set.CheckSize() != nil:
		return refused(fileset.ErrTooLarge.Error())
	}
	f.Set = set
	f.Paths = c.Paths
	f.Unnamed.keepOn(f.Unnamed.Node, fileset.Uncovered(f.Paths, f.Unnamed.Local))
	f.LeftOut.OfSet = f.LeftOut.InForce
	f.Unreplicated = ""
	f.Rev++
	return Result{Version: f.Rev}
}
