package files

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/worker"
)

// marker is the file that says how a home's files relate to the cluster's.
type marker struct {
	Claim uint64   `json:"claim"`
	Paths []string `json:"paths"`
	// Node and Home tell a folder from its copies.
	Node    string  `json:"node"`
	Home    string  `json:"home"`
	Boot    string  `json:"boot"`
	Lineage lineage `json:"lineage"`
	// Places are the releases in which copies run.
	Places []string `json:"places,omitempty"`
	// Rev is the revision at a clean end, after which all files were on the disk; else 0.
	Rev uint64 `json:"rev,omitempty"`
	// Sum is that of the files which were committed then, or "".
	Sum string `json:"sum,omitempty"`
}

// lineage stays the same while only the worker changes the files.
type lineage struct {
	Cluster    string `json:"cluster"`
	Generation uint64 `json:"generation"`
	Puts       uint64 `json:"puts"`
}

// loadMarker returns an empty marker for one that is missing or damaged.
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

// isAhead reports whether the home's files are the cluster's, or have come from those by later writes.
func (f *folder) isAhead(m marker, files *fsm.Files) bool {
	switch {
	case m.Claim == 0 || m.Claim != files.Claim:
		return false
	case files.Unreplicated != "":
		return true
	case m.Node != f.o.Cluster.Self().ID || m.Home != f.home:
		return false
	case m.Rev != 0:
		return m.Rev >= files.Rev // a recovered state may lack the last cuts
	}
	// A power cut loses writes that cuts have read from the kernel's cache.
	return m.Boot != "" && m.Boot == worker.BootID()
}

// markClean follows the last cut.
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

// own returns the committed files that are within this node's roots.
func (f *folder) own() fileset.Set {
	others := fileset.Changes{}
	for file := range f.claim.files.Set.All() {
		if f.rootOf(file.Path) == nil {
			others[file.Path] = nil
		}
	}
	return f.claim.files.Set.With(others)
}

// sync brings the committed files to the disk.
func (f *folder) sync() (err error) {
	const many = 200 // from here on, one call for the whole file system is faster
	own := f.own()
	flush := func(at string, how func(*os.File) error) {
		file, failure := os.OpenFile(at, readFlags, 0)
		if failure == nil {
			failure = errors.Join(how(file), file.Close())
		}
		err = errors.Join(err, unlessMissing(failure))
	}
	for file := range own.All() {
		switch at := f.location(file.Path); {
		case file.Kind == fileset.Link:
		case own.Len() < many:
			flush(at, (*os.File).Sync)
		case own.Get(filepath.Dir(file.Path)) == nil:
			flush(at, syncFileSystem)
		}
	}
	for _, r := range f.roots {
		flush(filepath.Dir(r.at), (*os.File).Sync)
	}
	return err
}
