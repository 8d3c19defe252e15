package cli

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

// style colours texts, or leaves them plain.
type style struct{ on bool }

// newStyle colours only what a person looks at: a terminal, without NO_COLOR.
func newStyle(w io.Writer, lookup func(string) (string, bool)) style {
	if v, ok := lookup("NO_COLOR"); ok && v != "" {
		return style{}
	}
	if v, _ := lookup("TERM"); v == "dumb" {
		return style{}
	}
	return style{on: isTerminal(w)}
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// painted is text that is safe for a terminal: all its characters are visible, and its only control
// sequences are this program's own.
type painted string

// visible escapes what a terminal would interpret or hide: control characters, newlines,
// bidirectional marks, zero-width spaces and invalid UTF-8.
func visible(text string) painted {
	if !strings.ContainsFunc(text, needsEscape) {
		return painted(text)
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
	return painted(b.String())
}

// needsEscape reports whether a character needs escaping.
func needsEscape(r rune) bool {
	return r == utf8.RuneError || !unicode.IsPrint(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
}

func (s style) paint(code, text string) painted {
	if !s.on || text == "" {
		return visible(text)
	}
	return "\x1b[" + painted(code) + "m" + visible(text) + "\x1b[0m"
}

func (s style) bold(t string) painted   { return s.paint("1", t) }
func (s style) dim(t string) painted    { return s.paint("2", t) }
func (s style) green(t string) painted  { return s.paint("32", t) }
func (s style) yellow(t string) painted { return s.paint("33", t) }
func (s style) red(t string) painted    { return s.paint("31", t) }

// grade colours a word by how good it is.
func (s style) grade(word string) painted {
	switch word {
	case "ok", "ready", "alive", "leader", "active":
		return s.green(word)
	case "degraded", "suspect", "moving", "resuming", "connecting", "joining", "idle", "nonvoter", "candidate",
		"starting", "replacing", "waiting", "stopped":
		return s.yellow(word)
	case "down", "dead", "left", "unassigned", "refused", "stalled", "unknown":
		return s.red(word)
	}
	return visible(word)
}

// table is rows of aligned columns.
type table struct {
	right  map[int]bool // columns of numbers
	rows   [][]painted
	widths []int
}

// newTable begins a table; a heading that starts with ">" is aligned right.
func newTable(s style, headings ...string) *table {
	t := &table{right: make(map[int]bool), widths: make([]int, len(headings))}
	row := make([]painted, len(headings))
	for i, h := range headings {
		name, right := strings.CutPrefix(h, ">")
		t.right[i] = right
		row[i] = s.dim(name)
	}
	t.rows = append(t.rows, row)
	return t
}

// add adds a row. Cells that aren't painted are escaped with visible.
func (t *table) add(cells ...any) {
	row := make([]painted, len(cells))
	for i, c := range cells {
		if p, ok := c.(painted); ok {
			row[i] = p
		} else {
			row[i] = visible(fmt.Sprint(c))
		}
	}
	t.rows = append(t.rows, row)
}

// String lays the table out, two blanks between columns.
func (t *table) String() string { return t.indent("") }

// page lays out the rows added since the last page, and discards them. Columns never shrink between pages.
func (t *table) page() string {
	text := t.String()
	t.rows = nil
	return text
}

func (t *table) indent(prefix string) string {
	for _, row := range t.rows {
		for i, c := range row {
			t.widths[i] = max(t.widths[i], width(c))
		}
	}
	var b strings.Builder
	for _, row := range t.rows {
		var line strings.Builder
		for i, c := range row {
			if i > 0 {
				line.WriteString("  ")
			}
			pad := strings.Repeat(" ", t.widths[i]-width(c))
			if t.right[i] {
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
func width(cell painted) int {
	return displaywidth.Options{ControlSequences: true}.String(string(cell))
}

// shorten cuts a text that is too long for its column.
func shorten(s string, most int) string { return displaywidth.TruncateString(s, most, "...") }
