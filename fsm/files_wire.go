package fsm

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file encodes a worker's files, releases and nodes for commands, snapshots and the digest. Each decode method
// reads exactly the fields that its encode method writes, in the same order: that order is the stored format.

func (n *WorkerSetup) encode(w *writer) {
	w.ref(n.Node)
	w.uint(n.Supervisor)
	w.strings(n.Paths)
	for _, flag := range []bool{n.HasFiles, n.AcceptsDeploys, n.NeedsRelease} {
		w.bool(flag)
	}
}

func (n *WorkerSetup) decode(r *reader) {
	n.Node = r.ref()
	n.Supervisor = r.uint()
	n.Paths = r.strings()
	n.HasFiles = r.bool()
	n.AcceptsDeploys = r.bool()
	n.NeedsRelease = r.bool()
}

func (f *Folder) encode(w *writer) {
	w.string(f.Code)
	w.strings(f.StateFiles)
}

func (f *Folder) decode(r *reader) {
	f.Code = r.string()
	f.StateFiles = r.strings()
}

func (in *Install) encode(w *writer) {
	w.byte(byte(in.State))
	w.string(in.Why)
	w.string(in.Output)
	w.uint(in.Printed)
	w.uint(in.Seq)
}

func (in *Install) decode(r *reader) {
	in.State = InstallState(r.byte())
	in.Why = r.string()
	in.Output = r.string()
	in.Printed = r.uint()
	in.Seq = r.uint()
}

func (n *WorkerNode) encode(w *writer) {
	n.WorkerSetup.encode(w)
	n.Folder.encode(w)
	w.uint(uint64(len(n.Installs)))
	for _, number := range sortedKeys(n.Installs, cmp.Compare) {
		w.uint(number)
		new(n.Installs[number]).encode(w)
	}
}

func (n *WorkerNode) decode(r *reader) {
	n.WorkerSetup.decode(r)
	n.Folder.decode(r)
	n.Installs = make(map[uint64]Install)
	for range r.count(6) {
		number := r.uint()
		in := Install{}
		in.decode(r)
		n.Installs[number] = in
	}
}

func (info *ReleaseInfo) encode(w *writer) {
	for _, text := range []string{info.Commit, info.By, info.Install, info.Build} {
		w.string(text)
	}
	w.int(info.At)
	w.bool(info.LeavesFiles)
}

func (info *ReleaseInfo) decode(r *reader) {
	info.Commit = r.string()
	info.By = r.string()
	info.Install = r.string()
	info.Build = r.string()
	info.At = r.int()
	info.LeavesFiles = r.bool()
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

func (s *State) encodeFiles(w *writer) {
	for _, b := range s.botsWithFiles() {
		w.string(b.Name)
		w.strings(b.Files.Paths)
		w.string(b.Files.Node)
		w.string(b.Files.Unreplicated)
		w.uint(uint64(len(b.workerNodes)))
		for _, n := range b.WorkerNodes() {
			n.encode(w)
		}
		w.uint(uint64(len(b.Releases.all)))
		for _, release := range b.Releases.all {
			release.encode(w)
			w.byte(byte(release.State))
			w.string(release.Why)
		}
		for _, u := range b.uploads {
			w.ref(u.sender)
		}
		for _, n := range b.fileNumbers() {
			w.uint(*n)
		}
		for _, set := range b.fileSets() { // this brings the contents into the digest
			w.string(set.Sum().String())
		}
	}
}

func (s *State) decodeFiles(r *reader) {
	for len(r.b) > 0 && r.err == nil {
		b := s.bots[r.string()]
		if b == nil {
			r.fail("a worker's files refer to an unknown bot")
			return
		}
		b.Files.Paths = r.strings()
		b.Files.Node = r.string()
		b.Files.Unreplicated = r.string()
		for range r.count(10) {
			var n WorkerNode
			n.decode(r)
			b.workerNodes[n.Node.ID] = n
		}
		for range r.count(40) {
			var release Release
			release.decode(r)
			release.State = ReleaseState(r.byte())
			release.Why = r.string()
			b.Releases.all = append(b.Releases.all, release)
		}
		for i := range b.uploads {
			b.uploads[i].sender = r.ref()
		}
		for _, n := range b.fileNumbers() {
			*n = r.uint()
		}
		for range b.fileSets() {
			r.bytes()
		}
	}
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
		w.item(func(e *writer) {
			e.string(b.name)
			e.uint(uint64(i))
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

func (l *FileLimits) encode(w *writer) {
	w.string(l.Unable)
	w.strings(l.Private)
}

func (l *FileLimits) decode(r *reader) {
	l.Unable = r.string()
	l.Private = r.strings()
}

func (s *State) anyClusterPaths() bool {
	hasLimits := func(n WorkerNode) bool { return !n.Limits.Equal(FileLimits{}) }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return b.Files.hasClusterPaths() || b.Files.Restored || slices.ContainsFunc(b.WorkerNodes(), hasLimits)
	})
}

func (s *State) encodeClusterPaths(w *writer) {
	for _, b := range sortedValues(s.bots) {
		w.strings(b.Files.Wanted)
		w.strings(b.Files.InForce)
		w.bool(b.Files.Restored)
		for _, n := range b.WorkerNodes() {
			n.Limits.encode(w)
		}
	}
}

func (s *State) decodeClusterPaths(r *reader) {
	for _, b := range sortedValues(s.bots) {
		b.Files.Wanted = r.strings()
		b.Files.InForce = r.strings()
		b.Files.Restored = r.bool()
		for _, n := range b.WorkerNodes() {
			n.Limits.decode(r)
			b.workerNodes[n.Node.ID] = n
		}
	}
}
