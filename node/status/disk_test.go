package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/storage/disk"
)

// TestDiskIsLow long before it is full, and not all the time on a small one.
func TestDiskIsLow(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for s, want := range map[disk.Space]bool{
		{Free: 2 * gib, Total: 100 * gib}: false, {Free: gib - 1, Total: 100 * gib}: true, {Free: 0, Total: 100 * gib}: true,
		{Free: 600 * mib, Total: 5 * gib}: false, {Free: 500 * mib, Total: 5 * gib}: true,
		{Free: 180 * mib, Total: 256 * mib}: false, {Free: 120 * mib, Total: 256 * mib}: true,
	} {
		p := diskProblems(map[string]Report{"mike": {Disk: &s}})
		if (len(p) == 1) != want {
			t.Errorf("%+v: %+v", s, p)
		}
		if want && (p[0].Code != "disk_low" || p[0].Hint == "" || !strings.Contains(p[0].Message, "mike")) {
			t.Errorf("%+v", p[0])
		}
	}
}

func TestDiskIsLowOnInodes(t *testing.T) {
	for inodes, want := range map[[2]uint64]bool{
		{0, 0}: false, {0, 5}: true, {99, 1000}: true, {100, 1000}: false, {9999, 1 << 20}: true, {10_000, 1 << 20}: false,
	} {
		s := disk.Space{Free: 1 << 40, Total: 1 << 40, FreeInodes: inodes[0], Inodes: inodes[1]}
		p := diskProblems(map[string]Report{"mike": {Disk: &s}})
		if isLow := len(p) == 1 && strings.Contains(p[0].Message, "inodes"); isLow != want {
			t.Errorf("%+v: %+v", s, p)
		}
	}
}
