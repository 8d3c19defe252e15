package terminal

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"
)

// Style colours texts, or leaves them plain.
type Style struct{ On bool }

// NewStyle colours only what a person looks at: a terminal, without NO_COLOR.
func NewStyle(w io.Writer, lookup func(string) (string, bool)) Style {
	if v, ok := lookup("NO_COLOR"); ok && v != "" {
		return Style{}
	}
	if v, _ := lookup("TERM"); v == "dumb" {
		return Style{}
	}
	return Style{On: IsTerminal(w)}
}

// IsTerminal reports whether an input or an output is a terminal.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Painted is text that is safe for a terminal: all its characters are visible, and its only control
// sequences are this program's own.
type Painted string

// Visible escapes what a terminal would interpret or hide: control characters, newlines,
// bidirectional marks, zero-width spaces and invalid UTF-8.
func Visible(text string) Painted {
	if !strings.ContainsFunc(text, needsEscape) {
		return Painted(text)
	}
	var b strings.Builder
	for i, r := range text {
		switch _, size := utf8.DecodeRuneInString(text[i:]); {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case needsEscape(r):
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		default:
			b.WriteRune(r)
		}
	}
	return Painted(b.String())
}

// needsEscape reports whether a character needs escaping.
func needsEscape(r rune) bool {
	return r == utf8.RuneError || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
}

func (s Style) paint(code, text string) Painted {
	if !s.On || text == "" {
		return Visible(text)
	}
	return "\x1b[" + Painted(code) + "m" + Visible(text) + "\x1b[0m"
}

// Bold marks a text that matters most.
func (s Style) Bold(t string) Painted { return s.paint("1", t) }

// Dim marks a text that matters less.
func (s Style) Dim(t string) Painted { return s.paint("2", t) }

// Green marks what is in order.
func (s Style) Green(t string) Painted { return s.paint("32", t) }

// Yellow marks a warning.
func (s Style) Yellow(t string) Painted { return s.paint("33", t) }

// Red marks a failure.
func (s Style) Red(t string) Painted { return s.paint("31", t) }

// Grade colours a word by how good it is.
func (s Style) Grade(word string) Painted {
	switch word {
	case "ok", "ready", "alive", "leader", "active":
		return s.Green(word)
	case "degraded", "suspect", "moving", "resuming", "connecting", "joining", "idle", "nonvoter", "candidate",
		"starting", "replacing", "waiting", "stopped":
		return s.Yellow(word)
	case "down", "dead", "left", "unassigned", "refused", "stalled", "unknown":
		return s.Red(word)
	}
	return Visible(word)
}

// Table is rows of aligned columns.
type Table struct {
	Right  map[int]bool // columns of numbers
	rows   [][]Painted
	Widths []int
}

// NewTable begins a table; a heading that starts with ">" is aligned right.
func NewTable(s Style, headings ...string) *Table {
	t := &Table{Right: make(map[int]bool), Widths: make([]int, len(headings))}
	row := make([]Painted, len(headings))
	for i, h := range headings {
		name, right := strings.CutPrefix(h, ">")
		t.Right[i] = right
		row[i] = s.Dim(name)
	}
	t.rows = append(t.rows, row)
	return t
}

// Add adds a row. Cells that aren't painted are escaped with visible.
func (t *Table) Add(cells ...any) {
	row := make([]Painted, len(cells))
	for i, c := range cells {
		if p, ok := c.(Painted); ok {
			row[i] = p
		} else {
			row[i] = Visible(fmt.Sprint(c))
		}
	}
	t.rows = append(t.rows, row)
}

// String lays the table out, two blanks between columns.
func (t *Table) String() string { return t.Indent("") }

// Page lays out the rows added since the last page, and discards them. Columns never shrink between pages.
func (t *Table) Page() string {
	text := t.String()
	t.rows = nil
	return text
}

// Indent returns the table's text with a prefix before each row.
func (t *Table) Indent(prefix string) string {
	for _, row := range t.rows {
		for i, c := range row {
			t.Widths[i] = max(t.Widths[i], width(c))
		}
	}
	var b strings.Builder
	for _, row := range t.rows {
		var line strings.Builder
		for i, c := range row {
			if i > 0 {
				line.WriteString("  ")
			}
			pad := strings.Repeat(" ", t.Widths[i]-width(c))
			if t.Right[i] {
				line.WriteString(pad + string(c))
			} else {
				line.WriteString(string(c) + pad)
			}
		}
		b.WriteString(prefix + strings.TrimRight(line.String(), " ") + "\n")
	}
	return b.String()
}

// width counts the columns that a cell takes in a terminal.
func width(cell Painted) int {
	return displaywidth.Options{ControlSequences: true}.String(string(cell))
}

// Shorten cuts a text that is too long for its column.
func Shorten(s string, most int) string { return displaywidth.TruncateString(s, most, "...") }
