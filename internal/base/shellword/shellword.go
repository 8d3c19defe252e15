// Package shellword writes texts so that a POSIX shell reads each of them as one word.
package shellword

import (
	"regexp"
	"strings"
)

// plain matches an argument that a shell leaves as it is. A comma is missing, since users paste these words into
// PowerShell too, where it makes a list. zsh takes a leading "=" for the path of a program.
var plain = regexp.MustCompile(`^[\w@:+./-][\w@:+=./-]*$`)

// Quote returns a text as one argument of a command, with quotes only if it needs them.
func Quote(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Join returns a command's words as the line that one would type.
func Join(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Quote(word)
	}
	return strings.Join(quoted, " ")
}
