package cli

import (
	"bytes"
	"strings"
	"testing"
)

// TestNothingThatIsShownCommandsTheTerminal puts into a table what others may have
// written: each cell stays on its line, and what is in it can be seen.
func TestNothingThatIsShownCommandsTheTerminal(t *testing.T) {
	for text, want := range map[string]string{
		"plain, é 漢字 👍":              "plain, é 漢字 👍",
		"a\nforged  row":             `a\nforged  row`,
		"\x1b[31mred\x1b[0m":         `\x1b[31mred\x1b[0m`,
		"\x1b]0;title\a":             `\x1b]0;title\a`,
		"\u009b2J":                   `\u009b2J`,
		"txt.\u202egnp":              `txt.\u202egnp`,
		"a\u200bb\ufeff\u2028c":      `a\u200bb\ufeff\u2028c`,
		"filler\u3164, joiner\u034f": `filler\u3164, joiner\u034f`,
		"\xff\x80":                   `\xff\x80`,
		"tab\tdel\x7f":               `tab\tdel\x7f`,
	} {
		for _, s := range []style{{}, {on: true}} {
			table := newTable(s, "what", ">n")
			table.add(text, 1)
			table.add(s.red(text), 1)
			lines := strings.Split(table.String(), "\n")
			if len(lines) != 4 || lines[1] != want+"  1" {
				t.Errorf("%q is shown as %q", text, lines[1:])
			}
			if painted := string(s.red("x")); lines[2] != strings.Replace(painted, "x", want, 1)+"  1" {
				t.Errorf("%q in colour is shown as %q", text, lines[2])
			}
		}
	}
}

// TestPagesAreOneTable: the heading comes once, and columns don't become narrower.
func TestPagesAreOneTable(t *testing.T) {
	table := newTable(style{}, "key", "value")
	table.add("longer", "x")
	text := table.page()
	table.add("k", "y")
	if text += table.page(); text != "key     value\nlonger  x\nk       y\n" {
		t.Errorf("%q", text)
	}
}

// TestArraysInPagesAreArrays: what is printed page by page is what printJSON prints of
// the whole.
func TestArraysInPagesAreArrays(t *testing.T) {
	type object struct {
		A string         `json:"a"`
		B map[string]int `json:"b"`
	}
	one, two := object{"<&>", map[string]int{"x": 1}}, object{A: "two"}
	for _, pages := range [][][]object{{{}}, {{one}}, {{one, two}}, {{one}, {two}}, {{}, {one}, {}, {two, one}, {}}} {
		var got, want bytes.Buffer
		show := jsonArray[object](&printer{out: &got})
		all := []object{}
		for i, page := range pages {
			all = append(all, page...)
			must(t, show(page, i == len(pages)-1))
		}
		if err := (&printer{out: &want}).printJSON(all); err != nil || got.String() != want.String() {
			t.Errorf("%v: %s\nwant %s", pages, &got, &want)
		}
	}
}

func TestWideCharactersTakeTwoColumns(t *testing.T) {
	if got := width("\x1b[1m東京\x1b[0m e\u0301"); got != 6 {
		t.Errorf("the width is %d, want 6", got)
	}
	if got := shorten("東京東京", 7); got != "東京..." {
		t.Errorf("shortened to %q", got)
	}
}

func TestShorten(t *testing.T) {
	for text, want := range map[string]string{"": "", "éééééé": "éééééé", "ééééééé": "ééé...", "abcdef": "abcdef", "abcdefg": "abc..."} {
		if got := shorten(text, 6); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
