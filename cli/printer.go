package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// printer is where a run of the command line writes, and how.
type printer struct {
	name   string         // the program's name
	named  *regexp.Regexp // matches the stock program's name before a command
	out    io.Writer
	errOut io.Writer
	file   string // path of --out, which replaces standard output
	style  style  // style for out
}

func (p *printer) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, p.own(format), args...)
}

func (p *printer) warnf(format string, args ...any) {
	_, _ = fmt.Fprintf(p.errOut, p.own("note: "+format), args...)
}

// screen escapes a multiline text if the output is a terminal, and otherwise returns it unchanged.
func (p *printer) screen(text string) string {
	if !isTerminal(p.out) {
		return text
	}
	lines := strings.Split(strings.ReplaceAll(text, "\t", "    "), "\n")
	for i, line := range lines {
		lines[i] = string(visible(line))
	}
	return strings.Join(lines, "\n")
}

// facts prints names and values in two columns.
func (p *printer) facts(rows [][2]any) {
	t := &table{widths: make([]int, 2)}
	for _, r := range rows {
		t.add(p.style.dim(fmt.Sprint(r[0])), r[1])
	}
	p.printf("%s", t)
}

// printJSON prints v for programs.
func (p *printer) printJSON(v any) error {
	enc := json.NewEncoder(p.out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

func (p *printer) jsonLine(v any) error {
	enc := json.NewEncoder(p.out)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}
