package dev

import (
	"io"
	"strconv"
	"strings"
	"unicode"
)

// escaping is a writer that replaces control characters by escapes, so that a terminal doesn't act on them: a bot may
// repeat whatever its users have typed. Each Write has to pass whole characters.
type escaping struct{ w io.Writer }

// Write implements io.Writer.
func (e escaping) Write(text []byte) (int, error) {
	var b strings.Builder
	for _, r := range string(text) {
		if r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	if _, err := io.WriteString(e.w, b.String()); err != nil {
		return 0, err
	}
	return len(text), nil
}
