package layout

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	fenced   = regexp.MustCompile("(?ms)^```.*?^```$")
	inline   = regexp.MustCompile("`[^`\n]*`")
	link     = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading  = regexp.MustCompile(`(?m)^#+ +(.+?) *$`)
	noAnchor = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	pageName = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b`)
)

// anchors returns what the headings of a page can be linked by, as GitHub makes it of them.
func anchors(page string) map[string]bool {
	names := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		name := strings.ReplaceAll(noAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		for first, n := name, 1; names[name]; n++ {
			name = fmt.Sprintf("%s-%d", first, n)
		}
		names[name] = true
	}
	return names
}

// deadLinks returns the links of a page that lead nowhere in the repository.
func deadLinks(path, page string) (dead []string) {
	prose := inline.ReplaceAllString(fenced.ReplaceAllString(page, ""), "")
	for _, m := range link.FindAllStringSubmatch(prose, -1) {
		file, anchor, _ := strings.Cut(m[1], "#")
		if strings.Contains(file, ":") {
			continue // an address
		}
		target, text := filepath.Join(filepath.Dir(path), file), page
		if file != "" {
			b, err := os.ReadFile(target)
			if info, statErr := os.Stat(target); err != nil && (statErr != nil || !info.IsDir()) {
				dead = append(dead, m[1])
				continue
			}
			text = string(b)
		}
		if anchor != "" && !anchors(text)[anchor] {
			dead = append(dead, m[1])
		}
	}
	return dead
}

// TestLinks follows the links of every page, and looks for the pages that sources name.
func TestLinks(t *testing.T) {
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	pages := 0
	err = filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return skipDir(root, p, d)
		}
		if filepath.Ext(p) != ".md" {
			return nil
		}
		pages++
		b, err := os.ReadFile(p)
		for _, to := range deadLinks(p, string(b)) {
			t.Errorf("%s links to %s, which isn't there", strings.TrimPrefix(p, root+"/"), to)
		}
		return err
	})
	if err != nil || pages < 10 {
		t.Fatalf("%d pages, %v", pages, err)
	}
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range append(sources(t), source{path: "Makefile", text: string(makefile)}) {
		for _, name := range pageName.FindAllString(f.text, -1) {
			if _, err := os.Stat(filepath.Join(root, name)); err != nil {
				t.Errorf("%s names %s, which isn't there", f.path, name)
			}
		}
	}
}

// TestPagesThatReleasesNameStay: a released binary, unit, manifest or alert keeps sending its users to these places.
// A page that is merged into another has to stay, if only to point on.
func TestPagesThatReleasesNameStay(t *testing.T) {
	for _, place := range []string{
		"cluster.md", "deploy-go.md", "errors.md", "grow.md", "install.md", "large-bots.md", "recovery.md",
		"sizing.md#memory-and-disk-limits", "sql.md", "upgrade.md", "design/sim.md", "design/workers.md",
	} {
		if len(deadLinks("../../../docs/README.md", "[a]("+place+")")) > 0 {
			t.Errorf("a released version names docs/%s, which isn't there", place)
		}
	}
}

// TestLinksCanBeDead shows that each kind of dead link is found.
func TestLinksCanBeDead(t *testing.T) {
	const page = "# A page: `x`\n## Don't\n## Don't\n```\n# no heading\n```\n"
	for text, dead := range map[string]bool{
		"[a](#a-page-x) [b](#dont-1) [c](../../../README.md) [d](https://example.org/#x) [e](.)": false,
		"`[a](#none)`\n```\n[a](#none)\n```\n":                                                   false,
		"[a](#no-heading)":                                                                       true,
		"[a](none.md)":                                                                           true,
		"[a](../../../README.md#none)":                                                           true,
		"[a](../../../docs/none.md#dont)":                                                        true,
		"[two](#dont) [links](#dont-2)":                                                          true,
	} {
		if got := deadLinks("page.md", page+text); (len(got) > 0) != dead {
			t.Errorf("%s: %q", text, got)
		}
	}
}
