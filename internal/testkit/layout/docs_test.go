package layout

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxPageWords is the length at which a page should be split by task.
const maxPageWords = 2500

// lookupPages are searched rather than read, so they may be longer.
var lookupPages = []string{"docs/reference.md", "docs/errors.md"}

// manualPages returns the text of the top-level pages and of those under docs, by path in the repository.
func manualPages(t *testing.T) map[string]string {
	t.Helper()
	const root = "../../../"
	pages := map[string]string{}
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		files, err := filepath.Glob(root + pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			pages[strings.TrimPrefix(filepath.ToSlash(file), root)] = string(text)
		}
	}
	return pages
}

// TestPagesAreShort counts words as `wc -w` does.
func TestPagesAreShort(t *testing.T) {
	for name, text := range manualPages(t) {
		if n := len(strings.Fields(text)); n > maxPageWords && !slices.Contains(lookupPages, name) {
			t.Errorf("%s has %d words, want at most %d: split it by task", name, n, maxPageWords)
		}
	}
}

// codeRow matches a table row of errors.md, with or without a leading HTTP status.
var codeRow = regexp.MustCompile("(?m)^\\| (?:\\d+ \\| )?`([^`]+)` \\|")

// TestErrorCodesAreSorted checks each section of errors.md, in byte order.
func TestErrorCodesAreSorted(t *testing.T) {
	codes := 0
	for section := range strings.SplitSeq(manualPages(t)["docs/errors.md"], "\n## ") {
		previous := ""
		for _, row := range codeRow.FindAllStringSubmatch(section, -1) {
			if row[1] < previous {
				t.Errorf("docs/errors.md: %s must come before %s", row[1], previous)
			}
			previous = row[1]
			codes++
		}
	}
	if codes < 100 {
		t.Errorf("found only %d codes", codes)
	}
}

// TestREADMELinksEveryPage requires a direct link. For the design notes, a link to their directory is enough.
func TestREADMELinksEveryPage(t *testing.T) {
	pages, linked := manualPages(t), map[string]bool{"README.md": true}
	for _, m := range link.FindAllStringSubmatch(pages["README.md"], -1) {
		file, _, _ := strings.Cut(m[1], "#")
		linked[file] = true
	}
	for name := range pages {
		if strings.HasPrefix(name, "docs/design/") {
			name = "docs/design"
		}
		if !linked[name] {
			t.Errorf("README.md has no link to %s", name)
		}
	}
}
