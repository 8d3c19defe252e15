package released

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// TestExamplesOfTheLastReleaseCompile compiles the release's example bots with their tests, the examples of its Go
// documentation, and the program of its README. They are laid over folders of this module that don't exist.
func TestExamplesOfTheLastReleaseCompile(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it compiles the examples of the last release")
	}
	source := testproc.OlderSource(t, "../..", testproc.LastRelease)
	readme, err := os.ReadFile(filepath.Join(source, "README.md"))
	must(t, err)
	_, program, _ := strings.Cut(string(readme), "\n```go\n")
	program, _, _ = strings.Cut(program, "\n```\n")
	must(t, os.Mkdir(filepath.Join(source, "examples", "readme"), 0o700))
	must(t, os.WriteFile(filepath.Join(source, "examples", "readme", "main.go"), []byte(program), 0o600))

	root, err := filepath.Abs("../..")
	must(t, err)
	replace := map[string]string{}
	folders := map[string]bool{}
	for _, pattern := range []string{"examples/*/*.go", "*example_test.go", "*/example_test.go"} {
		files, _ := filepath.Glob(filepath.Join(source, pattern)) // the patterns are well formed
		if len(files) == 0 {
			t.Errorf("the release has no files that match %s", pattern)
		}
		for _, file := range files {
			laidOver := filepath.Join(root, "examples", "released", strings.TrimPrefix(file, source))
			replace[laidOver] = file
			folders[filepath.Dir(laidOver)] = true
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err)
	overlayFile := filepath.Join(source, "overlay.json")
	must(t, os.WriteFile(overlayFile, overlay, 0o600))

	// With -export the packages are compiled, and nothing is linked.
	compile := exec.CommandContext(t.Context(), "go", "list", "-export", "-test", "-overlay", overlayFile)
	for folder := range folders {
		compile.Args = append(compile.Args, folder)
	}
	if out, err := compile.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
