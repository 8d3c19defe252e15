package files

import (
	"strings"
	"testing"
)

func TestAHomeHasOneNode(t *testing.T) {
	home := t.TempDir()
	for range 2 {
		unlock, err := LockHome(home)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := LockHome(home); err == nil || !strings.Contains(err.Error(), "another node") {
			t.Errorf("the second node gets %v", err)
		}
		if err := unlock(); err != nil {
			t.Fatal(err)
		}
	}
}
