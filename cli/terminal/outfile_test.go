package terminal

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFileThatAppearsMeanwhileStays(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	err := WriteFile(path, false, func(*os.File) error { return os.WriteFile(path, []byte("other"), 0o600) })
	if b, _ := os.ReadFile(path); err == nil || string(b) != "other" {
		t.Errorf("%v, %q", err, b)
	}
}
