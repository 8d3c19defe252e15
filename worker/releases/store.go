package releases

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/gofrs/flock"
	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/worker"
)

// The names on a node's disk.
const (
	depsPrefix  = "deps-"  // of a store's folder with dependencies as their install has left them
	trashPrefix = "trash-" // of one that waits to be deleted

	filesDir   = "app"            // in a store's folder: its files
	recordFile = "installed.json" // beside them once they are complete
	syncedFile = "synced"         // and once they are on the disk
)

// liveFolder matches the folders of releases and of dependencies.
var liveFolder = regexp.MustCompile(`^(\d+|deps)-[0-9a-f]{16,}$`)

// store has the folders of one node.
type store struct {
	home, dir string
	boot      string // see worker.BootID
	lock      *flock.Flock
	log       *zap.Logger
	changed   chan struct{} // capacity 1; wakes maintain
}

// record describes a complete folder.
type record struct {
	Dir  string    `json:"dir"` // where the files were installed, which some of them say
	At   time.Time `json:"at"`
	Boot string    `json:"boot"`
	Deps string    `json:"deps,omitempty"` // the folder with a release's dependencies
	// Of dependencies: their paths in a release, and the other files that their install has written.
	Paths []string `json:"paths,omitempty"`
	Wrote []string `json:"wrote,omitempty"`
}

func newStore(home, node string, log *zap.Logger) *store {
	if abs, err := filepath.Abs(home); err == nil {
		home = abs
	}
	dir := filepath.Join(resolved(filepath.Join(resolved(home), worker.ReleasesDir)), "node-"+node)
	return &store{
		home: home, dir: dir, boot: worker.BootID(), lock: flock.New(filepath.Join(dir, "lock")), log: log,
		changed: make(chan struct{}, 1),
	}
}

func resolved(path string) string {
	target, _ := filepath.EvalSymlinks(path) // it may not exist yet
	return cmp.Or(target, path)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// folderOf has the number for people, and the ID because numbers repeat after a restore.
func folderOf(r *fsm.Release) string { return fmt.Sprintf("%d-%016x", r.Number, r.ID) }

func (s *store) path(folder string) string  { return filepath.Join(s.dir, folder) }
func (s *store) files(folder string) string { return filepath.Join(s.dir, folder, filesDir) }

// open makes the store, and locks it: a namesake in another cluster would delete this node's releases.
func (s *store) open() error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("%w; --accept-deploys needs a working directory that the node may write to", err)
	}
	if ok, err := s.lock.TryLock(); !ok {
		return cmp.Or(err, fmt.Errorf("another node with this id uses %s: give each a working directory", s.dir))
	}
	// Node.js would apply the "type" of the home's package.json to a release that has none.
	for name, text := range map[string]string{".gitignore": "*\n", "package.json": "{}\n"} {
		if exists(s.path(name)) {
			continue
		}
		if err := durable.WriteFile(s.dir, name, []byte(text)); err != nil {
			return err
		}
	}
	return nil
}

func (s *store) close() { _ = s.lock.Close() } // the process's end unlocks it too

func readRecord(dir string) (rec record, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, recordFile))
	if err == nil {
		err = json.Unmarshal(raw, &rec)
	}
	return rec, err
}

// InstalledAt returns when the release was complete that has dir as its working directory.
func InstalledAt(dir string) (time.Time, error) {
	rec, err := readRecord(filepath.Dir(dir))
	return rec.At, err
}

// complete returns a folder's record if its files can be trusted. Until they are synced, a reboot may damage them.
func (s *store) complete(folder string) (record, bool) {
	rec, err := readRecord(s.path(folder))
	safe := rec.Boot == s.boot || exists(filepath.Join(s.path(folder), syncedFile))
	return rec, err == nil && safe && exists(s.files(folder))
}

// installed is complete for a release, which also has to be where it was installed.
func (s *store) installed(folder string) (record, bool) {
	rec, ok := s.complete(folder)
	return rec, ok && rec.Dir == s.files(folder)
}

// finish marks a folder as complete.
func (s *store) finish(folder string, rec record) error {
	if s.boot == "" { // a reboot wouldn't be noticed
		if err := syncDisk(s.dir); err != nil {
			return err
		}
	}
	rec.At = time.Now()
	rec.Boot = s.boot
	raw, err := json.Marshal(rec)
	if err != nil {
		return err
	}
	return durable.WriteFile(s.path(folder), recordFile, raw)
}

// discard takes a folder out of use in one step, if it exists. maintain deletes it.
func (s *store) discard(folder string) error {
	err := os.Rename(s.path(folder), s.path(trashPrefix+folder+"-"+rand.Text()[:6]))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	wake(s.changed)
	return err
}

// keepOnly discards all but some releases and their dependencies.
func (s *store) keepOnly(releases []string) {
	if !exists(s.dir) || s.open() != nil {
		return
	}
	keep := slices.Clone(releases)
	for _, folder := range releases {
		rec, _ := readRecord(s.path(folder)) // it may not be installed
		keep = append(keep, rec.Deps)
	}
	for _, folder := range s.list() {
		if liveFolder.MatchString(folder) && !slices.Contains(keep, folder) {
			s.warnIfKept(s.discard(folder))
		}
	}
	wake(s.changed)
}

func (s *store) list() (names []string) {
	entries, _ := os.ReadDir(s.dir) // an install reports a store that is unusable
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
