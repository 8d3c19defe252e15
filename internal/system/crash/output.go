package crash

import (
	"errors"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"
)

// The files in a node's data directory.
const (
	// FileName gets what the runtime prints at a crash. While no node runs there, a deploy may write the last output of
	// a process into it.
	FileName = "crash.txt"
	// UnreportedFileName has that text from the next start until it is reported, which needs a quorum.
	UnreportedFileName = "crash-unreported.txt"
)

// maxOutput is how much of a file is read. The runtime prints the goroutine that has crashed before all others.
const maxOutput = 1 << 20

// Capture sends a copy of this process's crash output to FileName in dir, until Release. A call of log.Fatal counts as
// a crash. The text that the file had is kept for Unreported, in place of any older one. The caller must hold the
// directory's lock.
func Capture(dir string) error {
	path := filepath.Join(dir, FileName)
	if info, err := os.Stat(path); err == nil && info.Size() > 0 {
		if err := os.Rename(path, filepath.Join(dir, UnreportedFileName)); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	log.SetOutput(&fatalRecorder{next: log.Writer(), path: path})
	return errors.Join(debug.SetCrashOutput(f, debug.CrashOptions{}), f.Close())
}

// Release ends Capture.
func Release() error {
	if recorder, isInUse := log.Writer().(*fatalRecorder); isInUse {
		log.SetOutput(recorder.next)
	}
	return debug.SetCrashOutput(nil, debug.CrashOptions{})
}

// Unreported returns the output that Capture has kept, and when it was written. The text is "" if there is none.
func Unreported(dir string) (text string, at time.Time, err error) {
	f, err := os.Open(filepath.Join(dir, UnreportedFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", at, nil
	}
	if err != nil {
		return "", at, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", at, err
	}
	b, err := io.ReadAll(io.LimitReader(f, maxOutput))
	return string(b), info.ModTime(), err
}

// MarkReported removes the output that Unreported returns.
func MarkReported(dir string) error { return os.Remove(filepath.Join(dir, UnreportedFileName)) }
