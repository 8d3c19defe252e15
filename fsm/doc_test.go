package fsm

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestThePackageCommentListsEachFileOnce(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(doc), "// # Files\n")
	listed := map[string]int{"doc.go": 1}
	for _, pattern := range regexp.MustCompile(`[\w*]+\.go`).FindAllString(list, -1) {
		files := sourceFiles(t, pattern)
		if len(files) == 0 {
			t.Errorf("doc.go lists %s, and there is no such file", pattern)
		}
		for _, file := range files {
			listed[file]++
		}
	}
	for _, file := range sourceFiles(t, "*.go") {
		if listed[file] != 1 {
			t.Errorf("doc.go lists %s %d times: list it once, under its subject", file, listed[file])
		}
	}
}

// sourceFiles returns the files that match a pattern and hold no tests.
func sourceFiles(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") })
}
