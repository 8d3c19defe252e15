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
