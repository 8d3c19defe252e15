package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// printer is where a run of the command line writes, and how.
type printer struct {
	name   string         // the program's name
	named  *regexp.Regexp // matches the stock program's name before a command
	out    io.Writer
	errOut io.Writer
	file   string // path of --out, which replaces standard output
	style  style  // style for out
	// appends says that the command has copied the old content of the file of --out into the new file.
	appends bool
	// backupTaken says that the author has a command called backup. The built-in command then has only its alias,
	// snapshot.
	backupTaken bool
}

func (p *printer) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, p.withProgramName(format), args...)
}

func (p *printer) warnf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.errOut, p.withProgramName("note: "+format), args...)
}

// screen escapes a multiline text if the output is a terminal, and otherwise returns it unchanged.
func (p *printer) screen(text string) string {
	if !isTerminal(p.out) {
		return text
	}
	return visibleLines(text)
}

// visibleLines escapes a text as visible does, but keeps its line breaks.
func visibleLines(text string) string {
	lines := strings.Split(strings.ReplaceAll(text, "\t", "    "), "\n")
	for i, line := range lines {
		lines[i] = string(visible(line))
	}
	return strings.Join(lines, "\n")
}

// jsonEncoder returns an encoder that writes to w, which leads to the output.
func (p *printer) jsonEncoder(w io.Writer) *json.Encoder {
	if isTerminal(p.out) {
		w = visibleJSON{w}
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc
}

// visibleJSON escapes the characters that JSON allows in a string and a terminal would interpret or hide. The JSON
// means the same. Each Write has to pass whole characters.
type visibleJSON struct{ w io.Writer }

func (v visibleJSON) Write(text []byte) (int, error) {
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
	_, err := v.w.Write(out)
	return len(text), err
}

// printFields prints names and values in two columns.
func (p *printer) printFields(rows [][2]any) {
	t := &table{widths: make([]int, 2)}
	for _, r := range rows {
		t.add(p.style.dim(fmt.Sprint(r[0])), r[1])
	}
	p.printf("%s", t)
}

// printJSON prints v for programs.
func (p *printer) printJSON(v any) error {
	enc := p.jsonEncoder(p.out)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

func (p *printer) jsonLine(v any) error { return p.jsonEncoder(p.out).Encode(v) }
