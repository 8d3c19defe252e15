package released

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	release  = flag.String("release", "", "write the lists of this `commit`, which is checked out and is being released")
	checkout = flag.String("checkout", "../..", "the `folder` whose Go API is read")
)

// releases are the commits that are released, and the folders of testdata.
var releases = []string{"30611ae", "9f61f41f"}

// eachRelease runs a test with the folder of each release.
func eachRelease(t *testing.T, test func(t *testing.T, folder string)) {
	t.Helper()
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) { test(t, filepath.Join("testdata", commit)) })
	}
}

// record writes a file of the commit that is being released.
func record(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join("testdata", *release, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// check compares what there is with a list of each release.
func check(t *testing.T, name string, have []string) {
	t.Helper()
	if *release != "" {
		record(t, name, strings.Join(have, "\n")+"\n")
	}
	eachRelease(t, func(t *testing.T, folder string) { hasAll(t, filepath.Join(folder, name), have) })
}

// hasAll asserts that each line of a list is still there.
func hasAll(t *testing.T, path string, have []string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(b)), "\n")
	if len(released) < 50 {
		t.Errorf("%s has %d lines", path, len(released))
	}
	for _, line := range released {
		if !slices.Contains(have, line) {
			t.Errorf("released, and gone or changed: %s", line)
		}
	}
}

// row is a line of a table of docs/reference.md; code is what its cells name.
var (
	row  = regexp.MustCompile(`^\| (.+) \|`)
	code = regexp.MustCompile("`[^`]+`")
)

// nameOf leaves out the values of flags and the arguments of commands.
func nameOf(text string) string {
	words := strings.Fields(text)
	if !strings.HasPrefix(text, "botnode ") && !strings.HasPrefix(text, "-") {
		return text
	}
	end := slices.IndexFunc(words, func(w string) bool { return strings.ToLower(w) != w || strings.ContainsAny(w, "[|") })
	if strings.HasPrefix(text, "-") {
		end = 1
	}
	if end < 0 {
		end = len(words)
	}
	return strings.Join(words[:end], " ")
}

// TestWhatOperatorsUseStays: commands, flags, variables, keys, routes and metrics, as
// docs/reference.md lists them, which is made from what the program has.
func TestWhatOperatorsUseStays(t *testing.T) {
	b, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference.md"))
	if err != nil {
		t.Fatal(err)
	}
	var have []string
	section := ""
	for line := range strings.Lines(string(b)) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			section = strings.TrimSpace(title)
		}
		cells := strings.Split(strings.ReplaceAll(line, `\|`, "/"), " | ")
		if !row.MatchString(line) || section == "Limits" {
			continue
		}
		if section != "Metrics" { // whose last column has released names, too
			cells = cells[:min(3, len(cells))]
		}
		for _, cell := range cells {
			for _, name := range code.FindAllString(cell, -1) {
				have = append(have, section+": "+nameOf(strings.Trim(name, "`")))
			}
		}
	}
	slices.Sort(have)
	check(t, "operators.txt", slices.Compact(have))
}
