package layout

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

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

const (
	manualIndex = "docs/README.md"
	designIndex = "docs/design/README.md"
)

// linkedPages returns the files that a text in dir links to, by path in the repository.
func linkedPages(dir, text string) (names []string) {
	for _, m := range link.FindAllStringSubmatch(text, -1) {
		file, _, _ := strings.Cut(m[1], "#")
		names = append(names, path.Join(dir, file))
	}
	return names
}

// pathStep matches the first link of a numbered item.
var pathStep = regexp.MustCompile(`(?m)^\d+\. \[.*?\]\(.*?\)`)

// readingPaths returns the pages of each numbered list of the index.
func readingPaths(t *testing.T, index string) (paths [][]string) {
	t.Helper()
	for section := range strings.SplitSeq(index, "\n## ") {
		if steps := pathStep.FindAllString(section, -1); steps != nil {
			paths = append(paths, linkedPages("docs", strings.Join(steps, "\n")))
		}
	}
	if len(paths) != 3 {
		t.Fatalf("%s has %d paths, want 3", manualIndex, len(paths))
	}
	return paths
}

// TestIndexLinksEveryPage requires a direct link. The design notes have an index of their own.
func TestIndexLinksEveryPage(t *testing.T) {
	pages := manualPages(t)
	linked := append(linkedPages("docs", pages[manualIndex]), "README.md", manualIndex)
	linked = append(linked, linkedPages("docs/design", pages[designIndex])...)
	for name := range pages {
		if !slices.Contains(linked, name) {
			t.Errorf("neither %s nor %s has a link to %s", manualIndex, designIndex, name)
		}
	}
}

// TestPathsCanBeFollowed: README leads to the index and to each path, and each page to the next.
func TestPathsCanBeFollowed(t *testing.T) {
	pages := manualPages(t)
	entries := []string{manualIndex}
	for _, steps := range readingPaths(t, pages[manualIndex]) {
		entries = append(entries, steps[0])
		for i, next := range steps[1:] {
			_, end, _ := strings.Cut(pages[steps[i]], "\nNext: ")
			if !slices.Equal(linkedPages("docs", end), []string{next}) {
				t.Errorf("%s doesn't end with a link to %s, which follows it in docs/README.md", steps[i], next)
			}
		}
	}
	for _, name := range entries {
		if !slices.Contains(linkedPages(".", pages["README.md"]), name) {
			t.Errorf("README.md has no link to %s", name)
		}
	}
}

// TestVersionsHaveNames: a release's commit stands only in its row of upgrade.md.
func TestVersionsHaveNames(t *testing.T) {
	pages := manualPages(t)
	row := regexp.MustCompile(`(?m)^\| (\d\S*) \| ([0-9a-f]{7})[0-9a-f]* \|`)
	releases := row.FindAllStringSubmatch(pages["docs/upgrade.md"], -1)
	if len(releases) < 3 {
		t.Fatalf("docs/upgrade.md lists only %d releases", len(releases))
	}
	pages["docs/upgrade.md"] = row.ReplaceAllString(pages["docs/upgrade.md"], "")
	for name, text := range pages {
		for _, release := range releases {
			if strings.Contains(text, release[2]) {
				t.Errorf("%s names the commit %s: write %s", name, release[2], release[1])
			}
		}
	}
}

// TestNoPageOffersWhatIsNotPublished: until a maintainer owns the name, a package that has it may be anybody's.
func TestNoPageOffersWhatIsNotPublished(t *testing.T) {
	offer := regexp.MustCompile(`botnode\S*@latest|/releases/(download|latest)|` +
		`(go get|go install|git clone) \S*github\.com/botnode|` +
		`(npm (install|i)|npx|pipx? install|uvx|docker pull)( -g| --global| -U)? botnode\b`)
	for name, text := range manualPages(t) {
		if found := offer.FindString(text); found != "" {
			t.Errorf("%s offers %q, which isn't published", name, found)
		}
	}
}
