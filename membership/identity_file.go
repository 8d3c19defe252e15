package membership

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gofrs/flock"

	"github.com/botnode/botnode/internal/storage/durable"
)

// directory is the storage of an identity on disk, locked.
type directory struct {
	dir  string
	lock *flock.Flock
}

func (d *directory) read() ([]byte, error) { return os.ReadFile(filepath.Join(d.dir, identityFile)) }

func (d *directory) write(b []byte) error { return durable.WriteFile(d.dir, identityFile, b) }

func (d *directory) close() error { return d.lock.Close() }

// lockDir takes the lock that keeps a second process out of the directory. The kernel releases it when the process ends
// in any way. The file holds the pid only for the error message.
func lockDir(path string) (*flock.Flock, error) {
	lock := flock.New(path, flock.SetFlag(os.O_RDWR|os.O_CREATE), flock.SetPermissions(0o600))
	switch got, err := lock.TryLock(); {
	case err != nil:
		return nil, fmt.Errorf("lock %s: %w", path, errors.Join(err, lock.Close()))
	case !got:
		if b, err := os.ReadFile(path); err == nil {
			if pid := strings.TrimSpace(string(b)); pid != "" {
				return nil, fmt.Errorf("%w (process %s)", ErrDirInUse, pid)
			}
		}
		return nil, ErrDirInUse
	}
	_ = os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o600) // Windows rejects writes to a locked file
	return lock, nil
}
