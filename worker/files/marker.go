package files

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// marker is the content of the file .botnode-files in the node's working directory, its home. At the worker's next
// start, the marker tells whether the files on this disk are still up to date, or have to be replaced by the cluster's.
type marker struct {
	// Claim is the random number with which this folder has committed files. While the replicated state has the same
	// number, no other node has committed any since.
	Claim uint64 `json:"claim"`
	// Paths are the paths that were replicated.
	Paths []string `json:"paths"`
	// Node and Home say where the marker was written, so that it doesn't count in a duplicate of the folder.
	Node string `json:"node"`
	Home string `json:"home"`
	// Boot is the machine's boot id when the worker started.
	Boot    string  `json:"boot"`
	Lineage lineage `json:"lineage"`
	// Places are the folders of the releases in which the program runs.
	Places []string `json:"places,omitempty"`
	// Rev is the revision of the state's files at a clean end, when all files had been synced to the disk. It is 0
	// while the worker runs, and after a crash of the node.
	Rev uint64 `json:"rev,omitempty"`
	// Sum is the hash of the files that were committed at that clean end, or "".
	Sum string `json:"sum,omitempty"`
}

// lineage identifies one history of the files. It stays the same while only the worker changes them. It differs in
// another cluster, after a restore, and after a `botnode files put`.
type lineage struct {
	Cluster    string `json:"cluster"`
	Generation uint64 `json:"generation"`
	Puts       uint64 `json:"puts"`
}

// loadMarker reads the home's marker. It returns an empty marker if the file is missing or damaged.
func (f *folder) loadMarker() (m marker, err error) {
	b, err := os.ReadFile(filepath.Join(f.home, markerName))
	if err != nil || json.Unmarshal(b, &m) != nil {
		return marker{}, unlessMissing(err)
	}
	if m.Home != f.home {
		m.Places = nil
	}
	return m, nil
}

func (f *folder) saveMarker() error {
	f.marker.Home = f.home
	b, err := json.Marshal(f.marker)
	if err != nil {
		return err
	}
	return durable.WriteFile(f.home, markerName, b)
}

// isAhead reports whether a marker shows that the files on this disk are the cluster's, or have come from those by
// later writes.
func (f *folder) isAhead(m marker, files *fsm.Files) bool {
	switch {
	case m.Claim == 0 || m.Claim != files.Claim:
		return false
	case files.Unreplicated != "": // the cluster lacks the newest files, so the claim alone decides
		return true
	case m.Node != f.o.Cluster.Self().ID || m.Home != f.home:
		return false
	case m.Rev != 0:
		// The folder may be further than the state, since a recovered state may lack the last commits.
		return m.Rev >= files.Rev
	}
	// Without a clean end, the files count only until a reboot. What was committed had been read from the kernel's
	// cache, so a power cut may have lost it from the disk.
	return m.Boot != "" && m.Boot == worker.BootID()
}

// markClean records a clean end in the marker. It is called after the last commit, when no process of the worker is
// left.
func (f *folder) markClean() error {
	if err := f.sync(); err != nil {
		return err
	}
	f.marker.Rev = f.claim.files.Rev
	if now, _ := f.claim.applied(); f.claim.files.Unreplicated == "" && now.Put.Len() == 0 {
		f.marker.Sum = f.own().Sum().String()
	}
	return f.saveMarker()
}

// own returns the committed files that are within the roots. Under older rules, other nodes may name more paths.
func (f *folder) own() fileset.Set {
	others := fileset.Changes{}
	for file := range f.claim.files.Set.All() {
		if f.rootOf(file.Path) == nil {
			others[file.Path] = nil
		}
	}
	return f.claim.files.Set.With(others)
}

// sync flushes the committed files from the kernel's cache to the disk.
func (f *folder) sync() (err error) {
	const many = 200 // from this many files on, syncing the whole file system is faster
	own := f.own()
	flush := func(at string, how func(*os.File) error) {
		file, failure := os.OpenFile(at, readFlags, 0)
		if failure == nil {
			failure = errors.Join(how(file), file.Close())
		}
		err = errors.Join(err, unlessMissing(failure))
	}
	for file := range own.All() {
		if file.Kind == fileset.Link {
			continue
		}
		switch at := f.location(file.Path); {
		case own.Len() < many:
			flush(at, (*os.File).Sync)
		case own.Get(filepath.Dir(file.Path)) == nil: // only for the topmost entries, not for each file below them
			flush(at, syncFileSystem)
		}
	}
	for database := range f.merged {
		for _, path := range withJournals(database) {
			flush(f.location(path), (*os.File).Sync)
		}
	}
	for _, r := range f.roots {
		flush(filepath.Dir(r.at), (*os.File).Sync)
	}
	return err
}
