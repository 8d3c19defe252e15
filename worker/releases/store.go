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
	"sync"
	"time"

	"github.com/gofrs/flock"
	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/botfiles"
)

// The names in a store.
const (
	depsPrefix  = "deps-"  // begins the name of a folder with dependencies, as their install has left them
	trashPrefix = "trash-" // begins the name of a folder that waits to be deleted

	// Each folder of the store has the following three entries.
	filesDir   = "app"            // the files of the release, or the dependencies
	recordFile = "installed.json" // a record, which is written when those files are complete
	syncedFile = "synced"         // an empty file, which is written when they are safely on the disk

)

// liveFolder matches the folders of releases and of dependencies.
var liveFolder = regexp.MustCompile(`^(\d+|deps)-[0-9a-f]{16,}$`)

// store is the directory in which one node keeps what it has installed. It has a folder for each release (a deployed
// version of the bot's code), and a folder for each set of dependencies that later releases may reuse.
type store struct {
	home    string // the node's working directory
	dir     string // the store's own directory
	boot    string // see worker.BootID
	lock    *flock.Flock
	log     *zap.Logger
	changed chan struct{} // capacity 1; wakes maintain

	spaceOf  func(dir string) (disk.Space, bool)
	deleting sync.Mutex // lets only one goroutine at a time delete the discarded folders
}

// record describes a complete folder of the store. It is the content of recordFile.
type record struct {
	Dir  string    `json:"dir"`            // where the files were installed; some of them contain that path
	At   time.Time `json:"at"`             // when the folder became complete
	Boot string    `json:"boot"`           // the machine's boot id at that time
	Deps string    `json:"deps,omitempty"` // for a release: the store's folder with its dependencies
	// Reused is, for a release that has reused its dependencies, when those were installed.
	Reused time.Time `json:"reused,omitzero"`
	// For a folder with dependencies, Paths says where they belong in a release, and Wrote lists the other files that
	// their install has written.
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
		changed: make(chan struct{}, 1), spaceOf: disk.SpaceOf,
	}
}

func resolved(path string) string {
	target, _ := filepath.EvalSymlinks(path) // the path may not exist yet
	return cmp.Or(target, path)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// folderOf returns the name of a release's folder. The name has the release's number for people to read, and its random
// ID because numbers repeat after a restore.
func folderOf(r *fsm.Release) string { return fmt.Sprintf("%d-%016x", r.Number, r.ID) }

func (s *store) path(folder string) string  { return filepath.Join(s.dir, folder) }
func (s *store) files(folder string) string { return filepath.Join(s.dir, folder, filesDir) }

// open creates the store's directory, and locks it. Without the lock, a node with the same id in another cluster could
// share the directory, and would delete this node's releases.
func (s *store) open() error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return fmt.Errorf("%w; --accept-deploys needs a working directory that the node may write to", err)
	}
	if ok, err := s.lock.TryLock(); !ok {
		return cmp.Or(err, fmt.Errorf("another node with this id uses %s: give each a working directory", s.dir))
	}
	// The empty package.json ends the upward search of Node.js. It would otherwise apply the "type" of the package.json
	// in the node's working directory to a release that has none.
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

// complete returns a folder's record, and whether its files can be trusted. They can't if the machine has rebooted
// before they were synced, since the reboot may have damaged them.
func (s *store) complete(folder string) (record, bool) {
	rec, err := readRecord(s.path(folder))
	safe := rec.Boot == s.boot || exists(filepath.Join(s.path(folder), syncedFile))
	return rec, err == nil && safe && exists(s.files(folder))
}

// installed is like complete, for a release's folder. That folder also has to be where it was installed, since its
// files contain the path.
func (s *store) installed(folder string) (record, bool) {
	rec, ok := s.complete(folder)
	return rec, ok && rec.Dir == s.files(folder)
}

// finish marks a folder as complete.
func (s *store) finish(folder string, rec record) error {
	if s.boot == "" { // without a boot id a reboot wouldn't be noticed, so the folder is synced at once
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

// holdsBotFiles reports whether the bot's own files have been moved into a folder, which then must not be deleted.
func (s *store) holdsBotFiles(folder string) bool { return botfiles.HoldsFiles(s.files(folder)) }

// discard takes a folder out of use in one step, by renaming it. A missing folder is no error. maintain deletes the
// renamed folder later.
func (s *store) discard(folder string) error {
	if s.holdsBotFiles(folder) {
		return fmt.Errorf("%s can't be replaced while it holds the bot's own files", s.path(folder))
	}
	err := os.Rename(s.path(folder), s.path(trashPrefix+folder+"-"+rand.Text()[:6]))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	wake(s.changed)
	return err
}

// keepOnly discards all folders except those of the given releases and of their dependencies, and those that hold
// the bot's files.
func (s *store) keepOnly(releases []string) {
	if !exists(s.dir) || s.open() != nil {
		return
	}
	keep := slices.Clone(releases)
	for _, folder := range releases {
		rec, _ := readRecord(s.path(folder)) // the release may not be installed
		keep = append(keep, rec.Deps)
	}
	for _, folder := range s.list() {
		if liveFolder.MatchString(folder) && !slices.Contains(keep, folder) && !s.holdsBotFiles(folder) {
			s.warnIfKept(s.discard(folder))
		}
	}
	wake(s.changed)
}

func (s *store) list() (names []string) {
	entries, _ := os.ReadDir(s.dir) // if the store is unusable, the next install reports that
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
