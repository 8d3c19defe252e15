// Package configfile reads the files in which a bot keeps its settings, such as config.json, and finds Discord tokens
// in them. It only reads text: a config.js or a config.py is never run.
package configfile

import (
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/input/textfile"
)

// maxBytes bounds what is read of a file.
const maxBytes = 1 << 20

var (
	// tokenForm matches Discord's tokens. The first part is a decimal id in base64, which no JWT begins with.
	tokenForm = regexp.MustCompile(`^[MNO][\w-]{22,27}\.[\w-]{6,7}\.[\w-]{27,}$`)

	// piece matches a comment, a quoted text or a word in any of the formats. Its group is empty for a comment. A # or
	// a // between quotes belongs to the quoted text, and so begins no comment.
	piece = regexp.MustCompile(`(?s:/\*.*?\*/|""".*?"""|'''.*?''')|(?m:(?:#|//|^[ \t]*;).*)|` +
		`("(?:\\.|[^"\\\n])*"|'[^'\n]*'|[\w.-]+)`)
)

// IsToken reports whether a text has the form of a Discord token.
func IsToken(text string) bool { return tokenForm.MatchString(text) }

// Tokens returns the different Discord tokens that a file has outside of its comments. A file that can't be read has
// none.
func Tokens(file string) (tokens []string) {
	for _, m := range piece.FindAllStringSubmatch(Text(file), -1) {
		value := strings.TrimPrefix(strings.Trim(m[1], `"' `), "Bot ")
		if IsToken(value) && !slices.Contains(tokens, value) {
			tokens = append(tokens, value)
		}
	}
	return tokens
}

// Text returns the beginning of a regular file, as Decode does. It returns "" if the file can't be read.
func Text(file string) string {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }() // it was only read
	return Decode(f)
}

// Decode returns the beginning of a text, however an editor has saved it. textfile.Decode would refuse a comment in
// Latin-1, which doesn't trouble the bot.
func Decode(r io.Reader) string {
	// What was read before an error still counts.
	raw, _ := io.ReadAll(textfile.LenientReader(io.LimitReader(r, maxBytes)))
	return strings.ReplaceAll(string(raw), "\r", "\n")
}
