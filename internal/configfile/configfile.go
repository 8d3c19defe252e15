// Package configfile recognises the files in which a bot keeps its settings, such as config.json, and finds Discord
// tokens in them. It only reads text: a config.js or a config.py is never run.
package configfile

import (
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/textfile"
)

// maxBytes bounds what is read of a file.
const maxBytes = 1 << 20

var (
	formats = []string{
		".json", ".jsonc", ".json5", ".yml", ".yaml", ".toml", ".ini", ".txt", ".js", ".cjs", ".mjs", ".ts", ".py",
	}
	usualName = regexp.MustCompile(`(?i)^(bot[_-]?)?(config|configuration|settings|secrets?|credentials|auth|token)$`)

	// tokenForm matches Discord's tokens. The first part is a decimal id in base64, which no JWT begins with.
	tokenForm = regexp.MustCompile(`^[MNO][\w-]{22,27}\.[\w-]{6,7}\.[\w-]{27,}$`)

	// piece matches a comment, a quoted text or a word in any of the formats. Its group is empty for a comment. A # or
	// a // between quotes belongs to the quoted text, and so begins no comment.
	piece = regexp.MustCompile(`(?s:/\*.*?\*/|""".*?"""|'''.*?''')|(?m:(?:#|//|^[ \t]*;).*)|` +
		`("(?:\\.|[^"\\\n])*"|'[^'\n]*'|[\w.-]+)`)
)

// HasFormat reports whether a file's name has the extension of a format in which bots keep their settings.
func HasFormat(name string) bool { return slices.Contains(formats, path.Ext(name)) }

// HasUsualName reports whether a file has a name like config.json or secrets.py, or like config.production.yml.
func HasUsualName(name string) bool {
	stem, _, _ := strings.Cut(path.Base(name), ".")
	return HasFormat(name) && usualName.MatchString(stem) && !IsTemplate(name)
}

// IsTemplate reports whether a file has a name like config.example.json.
func IsTemplate(name string) bool {
	return slices.ContainsFunc(strings.Split(path.Base(name), "."), func(part string) bool {
		return part == "example" || part == "sample" || part == "template"
	})
}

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
	raw, _ := io.ReadAll(textfile.Reader(io.LimitReader(r, maxBytes))) // what was read before an error still counts
	// NULs are removed, so that UTF-16 without a byte-order mark can be read too.
	return strings.NewReplacer("\r", "\n", "\x00", "").Replace(string(raw))
}
