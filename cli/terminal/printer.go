package terminal

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Printer is where a run of the command line writes, and how.
type Printer struct {
	Name   string         // the program's name
	Named  *regexp.Regexp // matches the stock program's name before a command
	Out    io.Writer
	ErrOut io.Writer
	file   string // path of --out, which replaces standard output
	Style  Style  // style for out
	// Appends says that the command has copied the old content of the file of --out into the new file.
	Appends bool
	// BackupTaken says that the author has a command called backup. The built-in command then has only its alias,
	// snapshot.
	BackupTaken bool
}

// Printf writes to the output, with this program's name in the commands that format names.
func (p *Printer) Printf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.Out, p.WithProgramName(format), args...)
}

// Warnf writes a note to standard error.
func (p *Printer) Warnf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.ErrOut, p.WithProgramName("note: "+format), args...)
}

// Screen escapes a multiline text if the output is a terminal, and otherwise returns it unchanged.
func (p *Printer) Screen(text string) string {
	if !IsTerminal(p.Out) {
		return text
	}
	return VisibleLines(text)
}

// VisibleLines escapes a text as visible does, but keeps its line breaks.
func VisibleLines(text string) string {
	lines := strings.Split(strings.ReplaceAll(text, "\t", "    "), "\n")
	for i, line := range lines {
		lines[i] = string(Visible(line))
	}
	return strings.Join(lines, "\n")
}

// JSONEncoder returns an encoder that writes to w, which leads to the output.
func (p *Printer) JSONEncoder(w io.Writer) *json.Encoder {
	if IsTerminal(p.Out) {
		w = VisibleJSON{w}
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc
}

// VisibleJSON escapes the characters that JSON allows in a string and a terminal would interpret or hide. The JSON
// means the same. Each Write has to pass whole characters.
type VisibleJSON struct{ To io.Writer }

func (v VisibleJSON) Write(text []byte) (int, error) {
	out := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if r <= '~' || !needsEscape(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	_, err := v.To.Write(out)
	return len(text), err
}

// PrintFields prints names and values in two columns.
func (p *Printer) PrintFields(rows [][2]any) {
	t := &Table{Widths: make([]int, 2)}
	for _, r := range rows {
		t.Add(p.Style.Dim(fmt.Sprint(r[0])), r[1])
	}
	p.Printf("%s", t)
}

// PrintJSON prints v for programs.
func (p *Printer) PrintJSON(v any) error {
	enc := p.JSONEncoder(p.Out)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// JSONLine prints v as one line of JSON.
func (p *Printer) JSONLine(v any) error { return p.JSONEncoder(p.Out).Encode(v) }
