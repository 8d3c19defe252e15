package admin

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const apiPage = "../docs/http-api.md"

// readAll joins the files that match the patterns, except tests.
func readAll(t *testing.T, patterns ...string) string {
	t.Helper()
	var all strings.Builder
	for _, pattern := range patterns {
		paths, err := filepath.Glob(pattern)
		if err != nil || len(paths) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, path := range paths {
			if !strings.HasSuffix(path, "_test.go") {
				b, err := os.ReadFile(path)
				must(t, err)
				all.Write(b)
			}
		}
	}
	return all.String()
}

// captures returns the first group of every match.
func captures(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// TestPageHasEveryParameter looks for the names that the server passes to net/http's getters, or to a method of
// request that takes a parameter's name.
func TestPageHasEveryParameter(t *testing.T) {
	t.Parallel()
	page := readAll(t, apiPage)
	code := readAll(t, "*.go", "internal/wire/*.go", "../internal/diagnostics/metrics/handler.go")
	code = strings.ReplaceAll(code, ".Tag.Get(", "") // reads a struct's tag
	getters := append(captures(`func \(q \*request\) (\w+)\(names? `, code), "Get", "Has", "Values", "FormValue")
	names := captures(`"(Botnode-\w+)"`, code)
	names = append(names, captures(`(?:Query\(\)|query|Header)\["([\w-]+)"\]`, code)...)
	for _, args := range captures(`\.(?:`+strings.Join(getters, "|")+`)\(("[^)]*)\)`, code) {
		names = append(names, captures(`"([^"]+)"`, args)...)
	}
	if len(names) < 60 {
		t.Errorf("found only %v", names)
	}
	for _, name := range names {
		if !regexp.MustCompile("[`{]" + name + "[`}=:]").MatchString(page) {
			t.Errorf("%s doesn't describe %q", apiPage, name)
		}
	}
}

func TestPageHasEveryRoute(t *testing.T) {
	t.Parallel()
	page, client := readAll(t, apiPage), readAll(t, "api/*.go")
	for _, r := range Routes() {
		if !strings.Contains(page, "`"+r.Pattern+"`") {
			t.Errorf("%s doesn't describe %s", apiPage, r.Pattern)
		}
	}
	for _, name := range captures(`\bapi\.([A-Z]\w+)`, page) {
		if !regexp.MustCompile(`type ` + name + ` |\t` + name + ` += `).MatchString(client) {
			t.Errorf("%s names api.%s, which doesn't exist", apiPage, name)
		}
	}
}

// TestPageExamplesWork runs the page's curl lines in order. They are fenced, so test/manual leaves them out.
func TestPageExamplesWork(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"sh", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("the manual's examples need %s: %v", program, err)
		}
	}
	base := serve(t, ServerOptions{Backend: newFake(t).backend()})
	lines := captures(`(?m)^(curl .*"\$API/.*)$`, readAll(t, apiPage))
	if len(lines) == 0 {
		t.Fatal("found no examples")
	}
	for _, line := range lines {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", line+" --fail --silent --show-error")
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "API=" + base + "/v1", "BOTNODE_ADMIN_TOKEN=any"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", line, err, out)
		}
	}
}
