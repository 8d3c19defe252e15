// Package errpattern reduces an error's text to what its repeats have in common, so that errors can be grouped.
package errpattern

import (
	"strings"
	"unicode/utf8"
)

// maxBytes is how much of an error is read.
const maxBytes = 300

// Of returns the pattern of an error: its first line, with N for each word that has a digit, and "..." for each quoted
// value. Such words and values differ between repeats of an error, because they are ids, counts, times, addresses and
// users' input.
func Of(text string) string {
	text, _, _ = strings.Cut(text, "\n")
	var out strings.Builder
	out.Grow(min(len(text), maxBytes))
	for at := 0; at < len(text) && out.Len() < maxBytes; {
		n, with := part(text, at)
		out.WriteString(with[:min(len(with), maxBytes)])
		at += n
	}
	return out.String()
}

// part reads the word, quoted value or character at an offset of text. It returns that part's length, and the text that
// replaces the part in the pattern.
func part(text string, at int) (n int, with string) {
	rest := text[at:]
	n = word(rest)
	if n > 0 {
		if strings.ContainsAny(rest[:n], "0123456789") {
			return n, "N"
		}
		return n, rest[:n]
	}
	// Quoted strings inside a JSON body aren't replaced, because they are the error's message.
	if before := text[:at]; strings.HasSuffix(before, " ") && !strings.ContainsRune(before, '{') {
		n = quoted(rest)
		if n > 0 {
			return n, `"..."`
		}
	}
	_, n = utf8.DecodeRuneInString(rest)
	return n, rest[:n]
}

// word returns the length of the word that text begins with. A single dot or dash inside a word is part of the word, as
// in a UUID.
func word(text string) (n int) {
	for i := range len(text) {
		switch c := text[i]; {
		case c >= '0' && c <= '9', c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c == '_':
			n = i + 1
		case i == 0, i > n, c != '.' && c != '-':
			return n
		}
	}
	return n
}

// quoted returns the length of the quoted value that text begins with, or 0.
func quoted(text string) int {
	if text[0] != '"' {
		return 0
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return 0
}
