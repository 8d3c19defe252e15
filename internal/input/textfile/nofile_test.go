//go:build unix

package textfile

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestNoFile reads what is there and has no end, or is no file.
func TestNoFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/dev/zero": "the limit is 1 MiB", dir: "is a directory", pipe: "a pipe with no writer", filepath.Join(dir, "none"): "no such file",
	} {
		patience := 10 * time.Second
		if path == pipe {
			patience = 20 * time.Millisecond
		}
		if _, err := read(path, 1<<20, patience); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
}
