package fsm

import (
	"cmp"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A deploy may name a migration: a command that runs once, after the old release's last copy and before the new
// release's first. Its steps are assignMigration, BeginMigration and EndExec. The node starts the command only after
// BeginMigration, and from then on every way in which the exec leaves the state either completes the migration or fails
// its release. So no migration runs twice.

// Migration is the migration of a release. The zero value means that the release has none.
type Migration struct {
	// Command is the shell command. It is "" once the migration has succeeded.
	Command string
	// Node is the id of the node that was given the migration, or "".
	Node string
}

// IsDue reports whether the migration has yet to succeed. Until then no copy of its release may start.
func (m Migration) IsDue() bool { return m.Command != "" }

// IsDone reports whether the release has a migration, and that has succeeded.
func (m Migration) IsDone() bool { return m.Command == "" && m.Node != "" }

// awaitsMigration reports whether the current release can't start before its migration has run.
func (rs *Releases) awaitsMigration() bool {
	r := rs.find(rs.Current)
	return r != nil && r.Migration.IsDue()
}

func (w *Worker) isMigrating() bool {
	e, _ := w.LoneExec()
	return e.Mode == ExecMigration
}

// assignMigration has a node run the migration of the current release.
func (w *Worker) assignMigration(node NodeRef) {
	r := w.Releases.find(w.Releases.Current)
	r.Migration.Node = node.ID
	w.execs = append(w.execs, Exec{ID: r.ID, Node: node, Release: r.Number, Mode: ExecMigration})
}

// endMigration lets the deploy go on after a success, and undoes it otherwise. The exec has been removed.
func (w *Worker) endMigration(s *State, e Exec, failure string) {
	wasCancelled := e.Release != w.Releases.Current
	if failure != "" || wasCancelled || !w.migrationHasBegun {
		w.failMigration(e, cmp.Or(failure, "it didn't run"))
		return
	}
	w.saveFiles(s, SavedFiles{
		Cause: SavedForMigration, CauseNumber: e.Release, Set: w.filesBeforeMigration, Paths: w.Files.InForce,
	})
	w.Releases.find(e.Release).Migration.Command = ""
	// If the previous release comes back and crashes, the migrated data is the likelier cause. So its trial is over.
	if previous := w.Releases.find(w.Releases.Previous); previous != nil && s.hasRules(RulesSavedFiles) {
		previous.unproven = false
	}
	w.forgetFilesBeforeMigration()
}

// failMigration brings back the files as they were before a migration, and the release before it.
func (w *Worker) failMigration(e Exec, why string) {
	if f := &w.Files; w.migrationHasBegun && len(f.InForce) > 0 {
		f.Set = w.filesBeforeMigration
		f.Unreplicated = ""
		f.Claim = 0 // so the state refuses a late cut, and each node replaces the files on its disk
		f.Rev++
		w.uploads[ToFiles] = upload{}
	}
	w.forgetFilesBeforeMigration()
	if e.Release == w.Releases.Current {
		w.rollBack(ReleaseMigrationFailed, e.Node.ID+": "+why)
	}
}

func (w *Worker) forgetFilesBeforeMigration() {
	w.migrationHasBegun = false
	w.filesBeforeMigration = fileset.Set{}
}

// abandonExecs ends all execs, and cancels each deploy whose migration is due. It is for a state that was saved, and
// that can't know what has happened since: such a migration may have run.
func (w *Worker) abandonExecs() {
	const why = "the cluster was restored or recovered"
	w.dropExecs(func(NodeRef) bool { return true }, why)
	rs := &w.Releases
	if next := rs.find(rs.Next); next != nil && next.Migration.IsDue() {
		rs.setState(rs.Next, ReleaseCancelled, why)
		rs.Next = 0
	}
	if rs.awaitsMigration() {
		w.rollBack(ReleaseCancelled, why)
	}
}

// BeginMigration records that a migration's command is about to start, and keeps the files as they are now. The node
// proposes it when the files on its disk are committed. A repeat has no effect, and nor has one for another exec.
//
// Guard: the state has the migration at that node, and its release is still the current one.
type BeginMigration struct{ ExecRef }

func (c *BeginMigration) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		e, _ := b.Exec(c.ID, c.Node)
		switch {
		case e.Mode != ExecMigration || e.Release != b.Releases.Current:
			return noExec
		case b.migrationHasBegun: // a repeat
			return Result{}
		case b.Files.Unreplicated != "":
			return refused("the files aren't replicated now, so a failure couldn't be undone; " +
				"`botnode status` says why")
		}
		b.migrationHasBegun = true
		b.filesBeforeMigration = b.Files.Set
		return Result{}
	})
}
