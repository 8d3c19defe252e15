package layout

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	timingLine   = regexp.MustCompile(`(?m)^TIMING := (?:\$\(TIMING\)\|)?(.+)$`)
	testFunction = regexp.MustCompile(`(?ms)^func (Test\w+)\(t \*testing\.T\) \{$(.*?)^\}`)
	// notSerial matches a test that runs in parallel, or only under a make target of its own.
	notSerial = regexp.MustCompile(`\b(parallel\(t\)|t\.Parallel\(\)|t\.Skip\()`)
)

// TestSerialScenariosAreListedAsTiming checks that a scenario which needs a quiet machine gets one. Leaving out
// parallel(t) isn't enough, since `go test ./...` compiles and tests the other packages at the same time.
func TestSerialScenariosAreListedAsTiming(t *testing.T) {
	makefile, err := os.ReadFile("../../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, line := range timingLine.FindAllStringSubmatch(string(makefile), -1) {
		names = append(names, line[1])
	}
	files, err := filepath.Glob("../../../test/integration/*_test.go")
	if err != nil || len(files) == 0 || len(names) == 0 {
		t.Fatalf("found %d test files and %d TIMING lines: %v", len(files), len(names), err)
	}
	timing := regexp.MustCompile(strings.Join(names, "|"))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, test := range testFunction.FindAllSubmatch(text, -1) {
			name, body := test[1], test[2]
			if !timing.Match(name) && !notSerial.Match(body) {
				t.Errorf("%s must call parallel(t), or be listed as TIMING in the Makefile", name)
			}
		}
	}
}
