package files

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"
)

// LockHome keeps other nodes with --files out of a home. One would write the cluster's files out under the other's
// worker, which may still run after a take-over, and replace its marker.
func LockHome(home string) (unlock func() error, err error) {
	if home, err = filepath.Abs(home); err != nil {
		return nil, err
	}
	lock := flock.New(home, flock.SetFlag(os.O_RDONLY)) // the folder itself, since `git clean` would delete a file
	switch ok, err := lock.TryLock(); {
	case err != nil:
		return nil, fmt.Errorf("--files needs a local working directory, and can't lock %s: %w", home, err)
	case !ok:
		return nil, fmt.Errorf("another node with --files runs in %s: give each node its own working directory", home)
	}
	return lock.Close, nil
}
