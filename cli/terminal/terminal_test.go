package terminal

import (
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
		for _, s := range []Style{{}, {On: true}} {
			table := NewTable(s, "what", ">n")
			table.Add(text, 1)
			table.Add(s.Red(text), 1)
			lines := strings.Split(table.String(), "\n")
			if len(lines) != 4 || lines[1] != want+"  1" {
				t.Errorf("%q is shown as %q", text, lines[1:])
			}
			if painted := string(s.Red("x")); lines[2] != strings.Replace(painted, "x", want, 1)+"  1" {
				t.Errorf("%q in colour is shown as %q", text, lines[2])
			}
		}
	}
}

// TestPagesAreOneTable: the heading comes once, and columns don't become narrower.
func TestPagesAreOneTable(t *testing.T) {
	table := NewTable(Style{}, "key", "value")
	table.Add("longer", "x")
	text := table.Page()
	table.Add("k", "y")
	if text += table.Page(); text != "key     value\nlonger  x\nk       y\n" {
		t.Errorf("%q", text)
	}
}

func TestWideCharactersTakeTwoColumns(t *testing.T) {
	if got := width("\x1b[1m東京\x1b[0m e\u0301"); got != 6 {
		t.Errorf("the width is %d, want 6", got)
	}
	if got := Shorten("東京東京", 7); got != "東京..." {
		t.Errorf("shortened to %q", got)
	}
}

func TestShorten(t *testing.T) {
	for text, want := range map[string]string{"": "", "éééééé": "éééééé", "ééééééé": "ééé...", "abcdef": "abcdef", "abcdefg": "abc..."} {
		if got := Shorten(text, 6); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
