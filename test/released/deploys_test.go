package released

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// holdsFiles compares the replicated files with those that the released program's worker had on its disk.
func holdsFiles(t *testing.T, n joe, folder string, all bool) {
	t.Helper()
	sums := "before.sha256"
	if all {
		sums = "after.sha256"
	}
	var files fsm.Files
	n.View(func(s *fsm.State) { files = s.Bot("default").Files })
	if got, want := sumsOf(files.Set), readText(t, folder, sums); got != want {
		t.Errorf("the files are\n%swant\n%s", got, want)
	}
	if want := []string{"data", "notes.json"}; !slices.Equal(files.Paths, want) {
		t.Errorf("the replicated paths are %q, want %q", files.Paths, want)
	}
}

// sumsOf returns what sha256sum prints for the files of a set.
func sumsOf(set fileset.Set) string {
	var sums []byte
	for file := range set.All() {
		if file.Kind != fileset.Folder {
			sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(set.Contents(file.Path).Bytes()), file.Path)
		}
	}
	return string(sums)
}

func readText(t *testing.T, folder, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder, name))
	must(t, err)
	return string(text)
}

// holdsReleases checks the releases that write-data has deployed. The third came after the backup.
func holdsReleases(t *testing.T, n joe, all bool) {
	t.Helper()
	want := []string{
		`1 replaced, by deployer, build "", 2 files: NAME = "one"` + "\n",
		`2 trial, by deployer, build "test -f bot.py", 2 files: NAME = "two"` + "\n",
	}
	if all {
		want = append(want, `3 install_failed, by deployer, build "exit 1", 2 files: NAME = "three"`+"\n")
	}
	n.View(func(s *fsm.State) {
		releases := &s.Bot("default").Releases
		var got []string
		for _, r := range releases.List() {
			got = append(got, fmt.Sprintf("%d %s, by %s, build %q, %d files: %s",
				r.Number, r.State, r.By, r.Build, r.Set.Files(), r.Set.Contents("release.py").Bytes()))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the releases are\n%q, want\n%q", got, want)
		}
		if releases.Current != 2 || releases.Previous != 1 || releases.Next != 0 {
			t.Errorf("the current, previous and next releases are %d, %d and %d, want 2, 1 and 0",
				releases.Current, releases.Previous, releases.Next)
		}
	})
}
