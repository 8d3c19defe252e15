package files

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"
)

// LockHome makes sure that only one node replicates files in a working directory. A second node there would write the
// cluster's files out under the first node's worker, which may still be running after a take-over. It would also
// replace the first node's marker file.
func LockHome(home string) (unlock func() error, err error) {
	if home, err = filepath.Abs(home); err != nil {
		return nil, err
	}
	// The lock is on the folder itself, since `git clean` would delete a lock file.
	lock := flock.New(home, flock.SetFlag(os.O_RDONLY))
	switch ok, err := lock.TryLock(); {
	case err != nil:
		return nil, fmt.Errorf("replicated files need a local working directory: can't lock %s: %w", home, err)
	case !ok:
		return nil, fmt.Errorf("another node replicates files in %s: give each node its own working directory", home)
	}
	return lock.Close, nil
}
