package crash

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// RecentFileName is the file in a node's data directory that has the times of its recent crashes.
const RecentFileName = "crash-times.json"

// RecentFor is how long a crash counts as recent.
const RecentFor = 5 * time.Minute

// recentCrashes is the content of RecentFileName.
type recentCrashes struct {
	Version string      `json:"version"` // of the program
	Times   []time.Time `json:"times"`
}

// NoteRecent records a crash, and returns the times of the crashes of the RecentFor up to it, the oldest first. Those
// from before a change of the program's version are left out, since that change may have cured them.
func NoteRecent(dir, version string, at time.Time) ([]time.Time, error) {
	path := filepath.Join(dir, RecentFileName)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var recent recentCrashes
	if json.Unmarshal(text, &recent) != nil || recent.Version != version { // a crash may have cut the file short
		recent = recentCrashes{Version: version}
	}
	// A crash that couldn't be reported is read again at the next start, and must count once.
	recent.Times = slices.DeleteFunc(recent.Times, func(earlier time.Time) bool {
		return !earlier.Before(at) || at.Sub(earlier) >= RecentFor
	})
	recent.Times = append(recent.Times, at)
	if text, err = json.Marshal(recent); err != nil {
		return nil, err
	}
	return recent.Times, os.WriteFile(path, text, 0o600)
}
