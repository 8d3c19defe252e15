package disk

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestSpace(t *testing.T) {
	if s, known := SpaceOf(t.TempDir()); !known || s.Total < 1<<20 || s.Free > s.Total {
		t.Errorf("%+v, %v", s, known)
	}
	if _, known := SpaceOf(filepath.Join(t.TempDir(), "missing")); known {
		t.Error("a folder that isn't there has room")
	}
}

// TestScratchLeavesNothing, whether the system lets go of the name of an open file or not.
func TestScratchLeavesNothing(t *testing.T) {
	for _, listed := range []bool{false, true} {
		dir := t.TempDir()
		s, err := NewScratch(dir, "x-*.tmp")
		if err != nil {
			t.Fatal(err)
		}
		if listed && !s.listed {
			if err := os.WriteFile(s.Name(), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			s.listed = true
		}
		if _, err := s.WriteString("abc"); err != nil {
			t.Error(err)
		}
		if _, err := s.Seek(1, io.SeekStart); err != nil {
			t.Error(err)
		}
		if b, err := io.ReadAll(s); err != nil || string(b) != "bc" {
			t.Errorf("%q, %v", b, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("left: %v, %v", left, err)
		}
	}
}
