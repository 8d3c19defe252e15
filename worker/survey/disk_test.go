package survey

import (
	"testing"

	"github.com/botnode/botnode/internal/storage/disk"
)

func TestWhenADiskCountsAsFull(t *testing.T) {
	const mib, large = 1 << 20, 100 << 30
	for name, tc := range map[string]struct {
		space            disk.Space
		becomes, remains bool
	}{
		"no room":        {disk.Space{Total: large}, true, true},
		"a little room":  {disk.Space{Free: 31 * mib, Total: large}, true, true},
		"a little more":  {disk.Space{Free: 63 * mib, Total: large}, false, true},
		"enough room":    {disk.Space{Free: 64 * mib, Total: large}, false, false},
		"a small disk":   {disk.Space{Free: 10 * mib, Total: 20 * mib}, false, false},
		"no inodes":      {disk.Space{Free: large, Total: large, Inodes: large}, true, true},
		"read-only":      {disk.Space{Total: large, IsReadOnly: true}, false, false},
		"size not known": {disk.Space{}, false, false},
	} {
		if becomes, remains := isFull(tc.space, false), isFull(tc.space, true); becomes != tc.becomes ||
			remains != tc.remains {
			t.Errorf("%s: it becomes full: %t, and remains full: %t", name, becomes, remains)
		}
	}
}
