package link

import (
	"errors"
	"os"
	"slices"
	"testing"
)

func TestBegunFile(t *testing.T) {
	f, err := NewBegunFile(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	addon, err := os.OpenFile(f.Path(), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	f.Unlink()
	if _, err := addon.WriteAt([]byte{7, 0, 0, 0, 1, 0, 0, 0}, (BegunSlots-1)*slotSize); err != nil {
		t.Fatal(err)
	}
	if got, err := f.Positions(); err != nil || !slices.Equal(got, []uint64{1<<32 + 7}) {
		t.Errorf("positions %v, %v", got, err)
	}
	if err := errors.Join(addon.Truncate(slotSize), addon.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Positions(); err == nil {
		t.Error("a file that has lost slots is taken for whole")
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}
