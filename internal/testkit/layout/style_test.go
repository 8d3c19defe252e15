package layout

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// wideLine has over 120 columns, once tabs are four spaces.
var wideLine = regexp.MustCompile(`(?m)^.{121}`)

// mayInit lists the files that may have an init function. There are none.
var mayInit = []string{}

// rule is a text that no source may have.
type rule struct {
	name string
	re   *regexp.Regexp
	ok   []string // files that may, with the reason at the call
}

var rules = []rule{
	{"an init function", regexp.MustCompile(`(?m)^func init\(`), mayInit},
	{"zap's global logger", regexp.MustCompile(`\bzap\.(L|S|ReplaceGlobals)\(`), nil},
	{"log.Fatal", regexp.MustCompile(`\blog\.(Fatal|Panic)(f|ln)?\(`), nil},
	{"slog", regexp.MustCompile(`(?m)^\s*(\w+ )?"log/slog"$`), []string{"context.go", "task.go"}}, // which authors use
}

// broken returns the rules that a text breaks.
func broken(path, text string) []string {
	var names []string
	for _, r := range rules {
		if !slices.Contains(r.ok, path) && r.re.MatchString(text) {
			names = append(names, r.name)
		}
	}
	if line := wideLine.FindString(strings.ReplaceAll(text, "\t", "    ")); line != "" {
		names = append(names, "a line over 120 columns: "+line)
	}
	return names
}

// TestRulesCanBreak shows that each rule can say no.
func TestRulesCanBreak(t *testing.T) {
	for _, text := range []string{
		"package x\n\nfunc init() {}\n", "zap.L().Info()", "\tlog.Fatalf(\"x\")", "import (\n\t\"log/slog\"\n)",
		"\t" + strings.Repeat("x", 117),
	} {
		if len(broken("x.go", text)) != 1 {
			t.Errorf("%.40q breaks %v, want one rule", text, broken("x.go", text))
		}
	}
	if got := broken("x.go", "package x\n\nfunc initialize() {}\n// zap.Logger\n"); got != nil {
		t.Errorf("good text breaks %v", got)
	}
}

// TestStyle checks every source but those of tests.
func TestStyle(t *testing.T) {
	for _, f := range sources(t) {
		for _, name := range broken(f.path, f.text) {
			t.Errorf("%s: %s", f.path, name)
		}
	}
}
