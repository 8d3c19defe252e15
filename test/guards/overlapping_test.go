package guards

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// overlappingFile lists what `make test` leaves to `make test-overlapping`.
const overlappingFile = "test/overlapping.txt"

// selection is the lines of that file for one package.
type selection struct {
	isExcept bool // the tests are those that stay in `make test`
	tests    []string
}

// leavesOut reports whether `make test` leaves out a test, or a part of it.
func (s selection) leavesOut(test string) bool {
	isAmongListed := slices.ContainsFunc(s.tests, func(listed string) bool { return isWithin(test, listed) })
	if s.isExcept {
		return !isAmongListed
	}
	hasListedPart := slices.ContainsFunc(s.tests, func(listed string) bool { return isWithin(listed, test) })
	return len(s.tests) == 0 || isAmongListed || hasListedPart
}

// isWithin reports whether a test is another one, or one of its subtests.
func isWithin(test, parent string) bool { return strings.HasPrefix(test+"/", parent+"/") }

// readOverlapping returns the selection of each listed package, by its folder.
func readOverlapping(t *testing.T) map[string]selection {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, overlappingFile))
	if err != nil {
		t.Fatal(err)
	}
	selections := map[string]selection{}
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, ".") {
			continue
		}
		pkg, words, _ := strings.Cut(strings.TrimSpace(line), " ")
		pkg = filepath.Clean(pkg)
		tests, isExcept := strings.CutPrefix(words, "except ")
		earlier, hasEarlier := selections[pkg]
		isWhole := tests == "" || len(earlier.tests) == 0
		if hasEarlier && (isWhole || earlier.isExcept != isExcept) {
			t.Fatalf("%s: the lines of %s differ in their form", overlappingFile, pkg)
		}
		selections[pkg] = selection{isExcept, append(earlier.tests, strings.Fields(tests)...)}
	}
	return selections
}

func TestOverlappingListHasNoTestOfAGuard(t *testing.T) {
	selections := readOverlapping(t)
	for _, g := range table() {
		if s, isListed := selections[g.testPkg()]; isListed && s.leavesOut(g.test) {
			t.Errorf("%s of %s notices the guard %s, and has to stay in `make test`: correct %s",
				g.test, g.testPkg(), g.name, overlappingFile)
		}
	}
}

func TestOverlappingListNamesRealTests(t *testing.T) {
	for pkg, s := range readOverlapping(t) {
		tests := testsIn(t, pkg)
		if len(tests) == 0 {
			t.Errorf("%s lists %s, which has no tests", overlappingFile, pkg)
		}
		for _, test := range s.tests {
			if top, _, _ := strings.Cut(test, "/"); !slices.Contains(tests, top) {
				t.Errorf("%s lists %s, which %s doesn't have", overlappingFile, test, pkg)
			}
		}
	}
}

var testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(`)

// testsIn returns the names of a package's tests.
func testsIn(t *testing.T, pkg string) (tests []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range testFunction.FindAllSubmatch(source, -1) {
			tests = append(tests, string(match[1]))
		}
	}
	return tests
}
