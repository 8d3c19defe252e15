package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// TestOutput: a file of --out is for its owner alone, also where one that others may read
// was there, and a command that fails leaves it as it was.
func TestOutput(t *testing.T) {
	a, path := newApp(Options{}), filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(path, []byte("old"), 0o644))
	want := errors.New("the node is gone")
	err := a.Output(path, func(w io.Writer) error {
		_, _ = fmt.Fprint(w, "half")
		return want
	})
	if b, _ := os.ReadFile(path); !errors.Is(err, want) || string(b) != "old" {
		t.Errorf("after a failure: %v, %q", err, b)
	}
	err = a.Output(path, func(w io.Writer) error { _, err := fmt.Fprint(w, "new"); return err })
	b, _ := os.ReadFile(path)
	info, statErr := os.Stat(path)
	if err != nil || statErr != nil || string(b) != "new" || info.Mode() != 0o600 {
		t.Errorf("%v, %v, %q, %v", err, statErr, b, info.Mode())
	}
	if entries, _ := os.ReadDir(filepath.Dir(path)); len(entries) != 1 {
		t.Errorf("%d files are left", len(entries))
	}
}
