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
	release  = flag.Bool("release", false, "replace the lists by those of the checkout, unless these lack something")
	checkout = flag.String("checkout", "../..", "the `folder` whose Go API and reference are read")
)

// list returns a list of the newest release, which contains those of all earlier ones.
func list(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	must(t, err)
	if lines := strings.Count(string(b), "\n"); lines < 50 {
		t.Errorf("%s has %d lines", name, lines)
	}
	return string(b)
}

// record replaces a list at a release, if the test has found the old list within the new one.
func record(t *testing.T, name, text string) {
	t.Helper()
	if *release && !t.Failed() {
		must(t, os.WriteFile(filepath.Join("testdata", name), []byte(text), 0o600))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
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
	b, err := os.ReadFile(filepath.Join(*checkout, "docs", "reference.md"))
	must(t, err)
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
		for _, cell := range cells[:min(3, len(cells))] {
			for _, name := range code.FindAllString(cell, -1) {
				have = append(have, section+": "+nameOf(strings.Trim(name, "`")))
			}
		}
	}
	slices.Sort(have)
	for line := range strings.SplitSeq(strings.TrimSpace(list(t, "operators.txt")), "\n") {
		if !slices.Contains(have, line) {
			t.Errorf("released, and gone or changed: %s", line)
		}
	}
	record(t, "operators.txt", strings.Join(slices.Compact(have), "\n")+"\n")
}
