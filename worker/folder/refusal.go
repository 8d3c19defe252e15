package folder

import (
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
	"github.com/botnode/botnode/worker/releases"
)

// refusal says why the release next must not follow the release current, which is installed in dir, and how to go on.
// It returns "" if the bot would miss nothing that it has written on this node.
func (f *Folder) refusal(dir string, current, next *fsm.Release) string {
	replaced, removed := f.conflicts(dir, current.Set, next.Set)
	var moves []pack.Move
	var moved, missed []string // the removed files whose new paths are known, and the others
	var overwrites bool
	for _, name := range removed {
		to, isUntracked := fateOf(name, current.Set, next.Set)
		// The new path is the bot's already if the move was deployed before, and then rolled back.
		if i := slices.Index(replaced, to); i >= 0 {
			replaced = slices.Delete(replaced, i, i+1)
			overwrites = true
		}
		// A release whose migration is done can be next only through `botnode rollback`.
		isMigrated := pack.Mentions(next.Migration.Command, name) || next.Migration.IsDone()
		switch {
		case isUntracked, isMigrated:
		case to != "":
			moves = append(moves, pack.Move{From: name, To: to})
			moved = append(moved, name)
		default:
			missed = append(missed, name)
		}
	}
	removed = slices.Concat(moved, missed)

	if len(replaced) > 0 {
		return whyReplaced(replaced, removed)
	}
	if pack.CopyCommand(moves) != "" {
		why := "the bot has changed " + releases.SomeOf(moved) + ", which this release moves: " +
			pack.MoveCure(moves, nil, overwrites)
		if len(why) <= fsm.MaxKey {
			return why
		}
	}
	if len(removed) > 0 {
		return "the bot has changed " + releases.SomeOf(removed) + ", which this release removes. " +
			"If the bot still uses it there, name it in .gitignore. " +
			"If it has a new path, deploy with --migrate 'cp OLD NEW', which names each such file. " +
			"--leave-files leaves the data where it is, whether the bot uses it or not"
	}
	return ""
}

func (f *Folder) conflicts(dir string, current, next fileset.Set) (replaced, removed []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.mover.Adopt(f.installer.Served()) // the bot's next start meets the error too, and reports it
	return f.mover.Conflicts(dir, current, next)
}

// fateOf says what has become of a file of the release current that next lacks. to is the one new file with the same
// name, or else with the same contents, or "". isUntracked says that the file was only taken out of git, so that the
// bot goes on using its own.
func fateOf(name string, current, next fileset.Set) (to string, isUntracked bool) {
	var added, equal []string
	for file := range next.All() {
		if file.Kind > fileset.Executable || current.Get(file.Path) != nil {
			continue
		}
		added = append(added, file.Path)
		if file.Sum() == current.Get(name).Sum() {
			equal = append(equal, file.Path)
		}
	}
	if to = pack.Namesake(name, added); to != "" {
		return to, false
	}
	if pack.Ignores(next, name) { // a new file with the same contents is then a template
		return "", true
	}
	if len(equal) == 1 {
		return equal[0], false
	}
	return "", false
}

func whyReplaced(replaced, removed []string) string {
	why := "the bot has changed " + releases.SomeOf(replaced) + ", which this release would replace. "
	if slices.ContainsFunc(replaced, func(name string) bool { return filekind.Is(name, filekind.Database) }) {
		why += "To give the bot your database, run `botnode files put PATH`, and deploy without it. "
	}
	why += "To keep the bot's version, run `botnode files add PATH`, and deploy again. " +
		"To take the release's version, deploy with --leave-files: the bot's is then moved to botnode-aside"
	if len(removed) > 0 {
		why += ". The release also removes the changed " + releases.SomeOf(removed)
	}
	return why
}
