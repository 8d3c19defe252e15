package messages

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestSplit(t *testing.T) {
	line := strings.Repeat("é", 28)
	for text, want := range map[string][]string{
		" \n":                            nil,
		"half of \xc3":                   {"half of"},
		strings.Repeat("x", 40):          {strings.Repeat("x", 40)},
		line + " " + line:                {line, line},
		line + "\na b " + line:           {line, "a b " + line},
		"```go\n" + line + "\n\t" + line: {"```go\n" + line + "\n```", "```go\n\t" + line},
	} {
		if got := Split(text, 40); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestSplitOfAGrowingText(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"x", "😀😀😀", " ", "\n", "```\n", "```go\n", strings.Repeat(" ", 50)})
	rapid.Check(t, func(t *rapid.T) {
		var text string
		var before []string
		for _, piece := range rapid.SliceOfN(pieces, 30, 90).Draw(t, "pieces") {
			text += piece
			parts, complete := Split(text, 40), max(0, len(before)-1)
			if len(parts) < len(before) || !slices.Equal(parts[:complete], before[:complete]) {
				t.Fatalf("%q became %q", before, parts)
			}
			refused := func(s string) bool { return strings.TrimSpace(s) == "" || utf8.RuneCountInString(s) > 40 }
			lost := strings.Count(strings.Join(parts, ""), "😀") != strings.Count(text, "😀")
			if lost || slices.ContainsFunc(parts, refused) {
				t.Fatalf("%q: %q", text, parts)
			}
			before = parts
		}
	})
}
