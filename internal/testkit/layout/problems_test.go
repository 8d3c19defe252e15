package layout

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/problem"
)

const problemTable = "internal/operator/problem/problem.go"

var (
	problemRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| ([^|]*) \\|")
	// These match where the source gives a problem its code. Their last group is a string, or the name of a constant.
	codeInCall       = regexp.MustCompile(`\bf\.(add|note)\(\s*("\w+"|\w+),`)
	codeInLiteral    = regexp.MustCompile(`(?s)\bapi\.Problem\{[^}]*?\bCode:\s+("\w+"|\w+)`)
	codeInAssignment = regexp.MustCompile(`\b(?:p|problem)\.Code = ("\w+"|\w+)`)
)

func TestProblemsAreDocumentedWithTheirKinds(t *testing.T) {
	_, section, _ := strings.Cut(manualPages(t)["docs/errors.md"], "\n## Status problems\n")
	section, _, _ = strings.Cut(section, "\n## ")
	documented := make(map[string]problem.Kind)
	for _, row := range problemRow.FindAllStringSubmatch(section, -1) {
		documented[row[1]] = problem.Kind(row[2])
	}
	all := maps.Clone(problem.Kinds)
	maps.Copy(all, documented)
	for _, code := range slices.Sorted(maps.Keys(all)) {
		if documented[code] != problem.Kinds[code] {
			t.Errorf("the kind of %s is %q under \"Status problems\" in docs/errors.md, but %q in %s",
				code, documented[code], problem.Kinds[code], problemTable)
		}
	}
}

func TestEveryProblemHasARow(t *testing.T) {
	isUsed := make(map[string]bool)
	for _, f := range sources(t) {
		if inAny(f.pkg, unranked) || under(f.pkg, testkit) {
			continue
		}
		for _, use := range problemsIn(f) {
			isUsed[use.code] = true
			switch kind := problem.Kinds[use.code]; {
			case kind == "":
				t.Errorf("%s has the problem %s: give it a row in %s", f.path, use.code, problemTable)
			case kind == problem.Fault && use.isNote, kind == problem.Note && !use.isNote:
				t.Errorf("%s: %s is a %s in %s, but isn't reported as one", f.path, use.code, kind, problemTable)
			}
		}
	}
	for _, code := range slices.Sorted(maps.Keys(problem.Kinds)) {
		if !isUsed[code] {
			t.Errorf("%s has a row for %s, which nothing reports", problemTable, code)
		}
	}
}

// problemUse is a place in the source that reports a problem or a note.
type problemUse struct {
	code   string
	isNote bool
}

func problemsIn(f source) (uses []problemUse) {
	patterns := []*regexp.Regexp{codeInLiteral}
	if strings.Contains(f.text, "api.Problem") {
		patterns = append(patterns, codeInAssignment)
	}
	if f.pkg == "node/status" {
		patterns = append(patterns, codeInCall)
	}
	for _, pattern := range patterns {
		for _, match := range pattern.FindAllStringSubmatch(f.text, -1) {
			code := match[len(match)-1]
			if code == "code" && f.path == "node/status/problems.go" {
				continue // the parameter of add and note
			}
			if constant := regexp.MustCompile(`\b` + code + ` += ("\w+")`).FindStringSubmatch(f.text); constant != nil {
				code = constant[1]
			}
			uses = append(uses, problemUse{code: strings.Trim(code, `"`), isNote: match[1] == "note"})
		}
	}
	return uses
}
