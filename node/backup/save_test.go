package backup

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// TestBackupOfAClockThatWasAhead is never taken for the newest: others are made
// beside it, and it isn't what is kept.
func TestBackupOfAClockThatWasAhead(t *testing.T) {
	dir := t.TempDir()
	a := &saver{manager: &Keeper{o: Options{ID: "joe", ClusterID: func() string { return "c" }}}, o: Schedule{Dir: dir, Every: time.Hour, Keep: 2}}
	name := func(index string, at time.Time) string {
		return "botnode-c-" + index + "-" + at.UTC().Format("20060102T150405Z") + ".backup"
	}
	ahead := time.Now().AddDate(4, 0, 0)
	for _, f := range []string{
		name("90", ahead), name("100", ahead), name("100", time.Now().Add(-time.Hour)), name("101", time.Now().Add(-30*time.Minute)),
	} {
		if err := os.WriteFile(filepath.Join(dir, f), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	left := func() (indexes []uint64) {
		files, err := a.files()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			indexes = append(indexes, f.Index)
		}
		if age := time.Since(files[0].At); age < 29*time.Minute || age > time.Hour {
			t.Errorf("the newest is of %v", files[0].At)
		}
		return indexes
	}
	if got := left(); !slices.Equal(got, []uint64{101, 100, 100, 90}) {
		t.Errorf("newest first: %v", got)
	}
	if err := a.prune(t.Context()); err != nil {
		t.Fatal(err)
	}
	files, err := a.files()
	if err != nil || len(files) != 2 || files[0].Index != 101 || files[1].TrustedTime().IsZero() {
		t.Errorf("kept: %+v, %v", files, err)
	}
}

// TestBackupsLeaveNothingHalf: what an earlier process of this node was writing goes,
// and nothing of others.
func TestBackupsLeaveNothingHalf(t *testing.T) {
	dir := t.TempDir()
	a := &saver{manager: &Keeper{o: Options{ID: "joe", ClusterID: func() string { return "c" }}}, o: Schedule{Dir: dir}}
	others := []string{".botnode-c-joe-2-77.tmp", ".botnode-d-joe-77.tmp", ".botnode-c-mike-77.tmp", ".botnode-c-joe-x.tmp", "x"}
	for _, name := range append(others, ".botnode-c-joe-77.tmp") {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.removePartial(); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != len(others) {
		t.Errorf("left: %v, %v", left, err)
	}
}
