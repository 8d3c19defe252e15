package crash

import (
	"testing"
	"time"
)

func TestRecentCrashes(t *testing.T) {
	dir := t.TempDir()
	begin := time.Unix(1_800_000_000, 0)
	for _, step := range []struct {
		name    string
		version string
		after   time.Duration
		want    int
	}{
		{"the first", "v1", 0, 1},
		{"the second", "v1", time.Minute, 2},
		{"the second again", "v1", time.Minute, 2},
		{"the first is old", "v1", RecentFor, 2},
		{"the fourth", "v1", RecentFor + time.Second, 3},
		{"another version", "v2", RecentFor + 2*time.Second, 1},
	} {
		times, err := NoteRecent(dir, step.version, begin.Add(step.after))
		if len(times) != step.want || err != nil {
			t.Errorf("%s: %v, %v; want %d crashes", step.name, times, err, step.want)
		}
	}
}
