package botfiles

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file finds the bot's files where nothing has recorded them: in the home, when the bot leaves it for a release,
// and in releases that an earlier version of botnode has installed.

// uploadTime is how long it may take to copy a project to a machine. A file that is that much newer than all code was
// changed afterwards.
const uploadTime = 2 * time.Second

// findLocalChanges adds to w the files that both the home and the release have, and that were changed on this machine,
// such as a giveaways.json that git tracks, or a file that the owner has replaced with a link. `git pull` would keep
// them. It looks only once after each time that the bot has run in the home, since later changes there are the owner's
// work on the next release.
func (m *Mover) findLocalChanges(v *visit, w written, seenWriting []string) error {
	if exists(filepath.Join(m.store, comparedFile)) {
		return nil
	}
	var differing []string
	for name, file := range v.contents {
		home := filepath.Join(m.home, name)
		if file.Sum == "" || filekind.Is(name, filekind.Code) || fileset.Covers(v.Replicated, name) || !exists(home) {
			continue
		}
		if !isReal(home) && !isReal(filepath.Join(v.dir, name)) { // the link is part of the project
			continue
		}
		if sumOf(home) != file.Sum || hasFilledJournal(home) {
			differing = append(differing, name)
		}
	}
	if len(differing) == 0 {
		return nil
	}
	isLocalChange := m.localChanges(v)
	kept := slices.DeleteFunc(differing, func(name string) bool {
		home := filepath.Join(m.home, name)
		return isReal(home) && !slices.Contains(seenWriting, name) && !hasFilledJournal(home) && !isLocalChange(name)
	})
	for _, name := range kept {
		w[name] = v.contents[name].Sum
	}
	if len(kept) > 0 {
		slices.Sort(kept)
		m.o.Logger.Info("the bot keeps this machine's version of files that the release has too",
			zap.String("code", "bot_files_kept"), zap.Strings("files", firstFew(kept)))
	}
	return nil
}

// localChanges returns a test for whether a file in the home was changed after it came to this machine. git knows that
// exactly. Without git, it holds for a file that is newer than all code.
func (m *Mover) localChanges(v *visit) func(name string) bool {
	if changed, err := m.changesByGit(); err == nil {
		return changed.covers
	}
	var newestCode time.Time
	for name := range v.contents {
		info, err := os.Lstat(filepath.Join(m.home, name))
		isCode := filekind.Is(name, filekind.Code) && !filekind.Is(name, filekind.BuildOutput)
		if err == nil && isCode && info.ModTime().After(newestCode) {
			newestCode = info.ModTime()
		}
	}
	return func(name string) bool {
		info, err := os.Lstat(filepath.Join(m.home, name))
		return err == nil && info.ModTime().After(newestCode.Add(uploadTime))
	}
}

// changesByGit returns the files and folders in the home that git doesn't track, or that differ from its version.
func (m *Mover) changesByGit() (written, error) {
	out, err := m.listWithGit("--modified", "--others", "--directory")
	changed := written{}
	for name := range strings.SplitSeq(out, "\x00") {
		changed[strings.TrimSuffix(name, "/")] = ""
	}
	return changed, err
}

// findEarlierFiles adds to w what the home has and the release lacks, such as config.json, or the data that the bot has
// written before its first deploy. Only this machine has those files, so the status has to name them even if the bot
// never writes them again. It looks as rarely as findLocalChanges.
func (m *Mover) findEarlierFiles(v *visit, w written) {
	if exists(filepath.Join(m.store, comparedFile)) {
		return
	}
	changed, noGit := m.changesByGit()
	for _, name := range (&chooser{m, v, w}).choose() {
		// What git tracks unchanged is something that the project has dropped since.
		isOfThisMachine := noGit != nil || changed.covers(name)
		if isOfThisMachine && m.mayMove(name, w) && !filekind.IsFolder(name, filekind.BuildFolder) && !w.covers(name) {
			w[name] = ""
		}
	}
}

// markCompared notes that findLocalChanges has looked, and that its result is saved.
func (m *Mover) markCompared() error {
	if exists(filepath.Join(m.store, comparedFile)) {
		return nil
	}
	return durable.WriteFile(m.store, comparedFile, nil)
}

// Adopt makes the records for the releases in dirs that version 0.2b has installed, which kept none. All that is newer
// than such a release's install was written by the bot, and leave then brings it home. Until then, no other method
// knows of those files.
func (m *Mover) Adopt(dirs []string) error {
	for _, dir := range dirs {
		var install struct {
			At time.Time `json:"at"`
		}
		folder := filepath.Dir(dir)
		isOld := !exists(filepath.Join(folder, contentsFile))
		if !isOld || load(folder, "installed.json", &install) != nil {
			continue
		}
		if err := m.markCompared(); err != nil {
			return err
		}
		// The visit is saved first: after a crash, the missing contents make the next start come here again.
		v := &visit{dir: dir, Began: install.At, Replicated: m.replicated()}
		m.o.Cluster.View(func(state *fsm.State) {
			b := state.Bot(m.o.Settings.Bot)
			v.KeepsLinks = state.Rules < fsm.RulesMovedFiles
			v.RanAtHomeSince = b == nil || b.Releases.Current == 0
		})
		if err := v.save(); err != nil {
			return err
		}
		isInstalled := func(info fs.FileInfo) bool { return !info.ModTime().After(install.At) }
		if err := recordContents(dir, fileset.Set{}, isInstalled); err != nil {
			return err
		}
	}
	return nil
}
