package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A restore needs only the right admin, and a forged backup may have any file, also the bot's code. So a node that
// accepts no deploys writes the files of a backup only if they are the cluster's own: the bot has had exactly those
// files. The cluster knows that by their fingerprints, which no restore takes from a backup.

// MaxBackedUp bounds Files.BackedUp. It lasts for six weeks of hourly backups.
const MaxBackedUp = 1024

// filesFingerprint identifies what a restore would write to a disk. Unlike a fileset.Sum it cannot be forged. It reads
// all files, so it mustn't be called while the state is locked.
func filesFingerprint(files, put fileset.Set) string {
	hash := sha256.New()
	for i, set := range []fileset.Set{files, put} {
		for file := range set.All() {
			_, _ = fmt.Fprintf(hash, "%d %q %d %d\n", i, file.Path, file.Kind, file.Size()) // a hash never fails
			_, _ = file.WriteTo(hash)
		}
	}
	return string(hash.Sum(nil))
}

// OwnFiles are a worker's files, as a restore of the state would leave them.
type OwnFiles struct {
	Bot      string
	set, put fileset.Set
}

// OwnFiles returns the files of each worker that has some, unless they are from a backup that no node has agreed to.
func (s *State) OwnFiles() (all []OwnFiles) {
	for _, b := range sortedValues(s.bots) {
		own := OwnFiles{Bot: b.Name, set: b.FilesOutsideMigration(), put: b.Files.Put}
		if !b.Files.Restored && own.set.Len()+own.put.Len() > 0 {
			all = append(all, own)
		}
	}
	return all
}

// OwnFiles returns State.OwnFiles of the captured state.
func (c *Capture) OwnFiles() []OwnFiles { return c.ownFiles }

// Note returns the command that records the files. It reads them all.
func (o OwnFiles) Note() *NoteFiles {
	return &NoteFiles{Bot: o.Bot, Fingerprint: filesFingerprint(o.set, o.put)}
}

// NoteFiles records that a backup has been made of a worker's files.
//
// Guard: none. A repeat changes nothing.
type NoteFiles struct{ Bot, Fingerprint string }

func (c *NoteFiles) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Fingerprint)
}

func (c *NoteFiles) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	isRepeat := func(known string) bool { return known == c.Fingerprint }
	all := append(slices.DeleteFunc(slices.Clone(b.Files.BackedUp), isRepeat), c.Fingerprint)
	b.Files.BackedUp = all[max(len(all)-MaxBackedUp, 0):]
	return Result{}
}

// Vouch is for the state of a backup, between Transplant and Renew. It lets the files count as the cluster's own that
// are equal to the present ones, even if no backup of them has been noted.
func (s *State) Vouch(present []OwnFiles) {
	for _, own := range present {
		own.Note().apply(s)
	}
}

// areFromOutside reports whether a state that is being restored has files, and the cluster has never had those.
func (f *Files) areFromOutside() bool {
	if f.Set.Len()+f.Put.Len() == 0 {
		return false
	}
	return len(f.BackedUp) == 0 || !slices.Contains(f.BackedUp, filesFingerprint(f.Set, f.Put))
}

// RefusedPath returns a path of a backup that a node has no flag to write, or "".
func (f *Files) RefusedPath(n *WorkerNode) string {
	if unnamed := fileset.Uncovered(n.Paths, f.Wanted); f.Restored && !n.AcceptsDeploys && len(unnamed) > 0 {
		return unnamed[0]
	}
	return ""
}
