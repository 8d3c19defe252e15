package fsm

import (
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file encodes a worker's files, releases and nodes for commands, snapshots and the digest.

func (n *WorkerSetup) wire(x codec) {
	x.ref(&n.Node)
	x.uint(&n.Supervisor)
	x.strings(&n.Paths)
	x.bool(&n.HasFiles)
	x.bool(&n.AcceptsDeploys)
	x.bool(&n.NeedsRelease)
}

func (f *Folder) wire(x codec) {
	x.string(&f.Code)
	x.strings(&f.StateFiles)
}

func (in *Install) wire(x codec) {
	x.byte(&in.State)
	x.string(&in.Why)
	x.string(&in.Output)
	x.uint(&in.Printed)
	x.uint(&in.Seq)
}

func (n *WorkerNode) wire(x codec) {
	n.WorkerSetup.wire(x)
	n.Folder.wire(x)
	for release, install := range x.entries(&n.Installs, 6) {
		x.uint(release)
		install.wire(x)
	}
}

func (info *ReleaseInfo) wire(x codec) {
	x.string(&info.Commit)
	x.string(&info.By)
	x.string(&info.Install)
	x.string(&info.Build)
	x.int(&info.At)
	x.bool(&info.LeavesFiles)
}

// fileNumbers lists the numeric fields of the bot's files and releases, in the order in which a snapshot stores them.
func (w *Worker) fileNumbers() []*uint64 {
	f := &w.Files
	rs := &w.Releases
	all := []*uint64{
		&f.Rev, &f.Claim, &f.PutRev, &f.PutDropped, &rs.Rev, &rs.Current, &rs.Next, &rs.Previous, &rs.RolledBack,
	}
	for i := range w.uploads {
		u := &w.uploads[i]
		all = append(all, &u.id, &u.patches, &u.finished, &u.version)
	}
	for i := range rs.all {
		all = append(all, &rs.all[i].Number, &rs.all[i].ID, &rs.all[i].Crashes)
	}
	if c := w.mainConsumer(); c != nil {
		for i := range c.Copies {
			all = append(all, &c.Copies[i].Release)
		}
	}
	return all
}

// fileSets lists the bot's sets of files. A snapshot stores each set as its difference from the set before it, so the
// list puts similar sets side by side.
func (w *Worker) fileSets() []*fileset.Set {
	all := []*fileset.Set{&w.Files.Set, &w.uploads[ToFiles].partial, &w.Files.Put, &w.uploads[ToPut].partial}
	for i := range w.Releases.all {
		all = append(all, &w.Releases.all[i].Set)
	}
	return append(all, &w.uploads[ToRelease].partial)
}

func (w *Worker) usesFiles() bool {
	return len(w.workerNodes) > 0 || w.Files.Node != "" ||
		slices.ContainsFunc(w.fileNumbers(), func(n *uint64) bool { return *n != 0 })
}

func (s *State) botsWithFiles() []*Bot {
	return slices.DeleteFunc(sortedValues(s.bots), func(b *Bot) bool { return !b.usesFiles() })
}

func (s *State) wireFiles(x codec) {
	for b := range x.bots(s, x.uncounted(s.botsWithFiles()), "a worker's files refer to an unknown bot") {
		x.strings(&b.Files.Paths)
		x.string(&b.Files.Node)
		x.string(&b.Files.Unreplicated)
		for n := range x.counted(b.WorkerNodes(), 10) {
			n.wire(x)
			x.put(b.workerNodes, n.Node.ID, n)
		}
		for release := range x.list(&b.Releases.all, 40) {
			release.wire(x)
			x.byte(&release.State)
			x.string(&release.Why)
		}
		for i := range b.uploads {
			x.ref(&b.uploads[i].sender)
		}
		for _, n := range b.fileNumbers() {
			x.uint(n)
		}
		for _, set := range b.fileSets() {
			wireSum(x, *set)
		}
	}
}

// wireSum writes the sum of a set of files, which brings the contents into the digest. Reading skips the sum, because
// the set is read from a section of its own.
func wireSum(x codec, set fileset.Set) {
	sum := set.Sum().String()
	x.string(&sum)
}

// snapshotSets lists the sets of files that a snapshot has sections for. The saved files come last, the newest first.
func (w *Worker) snapshotSets() []*fileset.Set {
	all := append(w.fileSets(), &w.filesBeforeMigration)
	for i := range slices.Backward(w.Files.Saved) {
		all = append(all, &w.Files.Saved[i].Set)
	}
	return all
}

// filesCapture is a copy of a worker's snapshotSets.
type filesCapture struct {
	sets       []fileset.Set
	firstSaved int // the index of the newest saved files
}

func (w *Worker) captureFiles() (c filesCapture) {
	for _, set := range w.snapshotSets() {
		c.sets = append(c.sets, *set)
	}
	c.firstSaved = len(c.sets) - len(w.Files.Saved)
	return c
}

// base returns the set from which a snapshot stores set i as a difference. It depends only on the sets before i. For
// saved files it has the next newer version of each file, so that what several versions share is stored once.
func (c filesCapture) base(i int) fileset.Set {
	switch {
	case i == 0:
		return fileset.Set{}
	case i < c.firstSaved:
		return c.sets[i-1]
	}
	newer := fileset.Changes{}
	for _, saved := range c.sets[c.firstSaved:i] {
		for f := range saved.All() {
			newer[f.Path] = f
		}
	}
	return c.sets[0].With(newer)
}

// writeFiles writes a snapshot section for each set that isn't empty. The section has the bot's name, the set's index
// in snapshotSets, and the set's patches.
func (b *botCapture) writeFiles(w *sectionWriter) {
	for i, set := range b.files.sets {
		if set.Len() == 0 {
			continue
		}
		w.section(sectionFiles)
		w.item(func(x codec) {
			x.string(&b.name)
			x.uint(&i)
		})
		for patch := range fileset.Diff(b.files.base(i), set) {
			w.chunk(patch)
		}
		w.end()
	}
}

// files reads one set of files from a snapshot.
func (l *loader) files() {
	head := reader{b: l.chunk()}
	b := l.s.bots[head.string()]
	i := head.uint()
	const mostSets = MaxCopies + MaxReleases + MaxSavedFiles
	if head.end() != nil || b == nil || i >= uint64(len(b.snapshotSets())) || i > mostSets {
		l.fail("a worker's files refer to an unknown bot or release")
		return
	}
	base := b.captureFiles().base(int(i))
	set := b.snapshotSets()[i]
	*set = base
	for patch := l.borrow(); patch != nil; patch = l.borrow() {
		var err error
		if *set, err = fileset.Apply(base, *set, patch, l.meter.count); err != nil {
			l.fail("files: " + err.Error())
			return
		}
	}
}

func (l *FileLimits) wire(x codec) {
	x.string(&l.Unable)
	x.strings(&l.Private)
}

func (s *State) anyClusterPaths() bool {
	hasLimits := func(n WorkerNode) bool { return !n.Limits.Equal(FileLimits{}) }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return b.Files.hasClusterPaths() || b.Files.Restored || slices.ContainsFunc(b.WorkerNodes(), hasLimits)
	})
}

func (s *State) wireClusterPaths(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.strings(&b.Files.Wanted)
		x.strings(&b.Files.InForce)
		x.bool(&b.Files.Restored)
		for _, n := range b.WorkerNodes() {
			n.Limits.wire(x)
			x.put(b.workerNodes, n.Node.ID, n)
		}
	}
}
