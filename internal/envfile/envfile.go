// Package envfile reads a bot's .env file. It doesn't expand variables in values.
package envfile

import (
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/botnode/botnode/internal/textfile"
)

// maxBytes bounds what is read of a file.
const maxBytes = 1 << 20

// line matches a name and its value, which may span lines if it is quoted. Lines that don't match are skipped, as the
// dotenv libraries of bots do. Go's dotenv packages aren't used, because one bad line makes them refuse the whole file,
// with an error that quotes the file's secrets.
var line = regexp.MustCompile(`(?m)^[\t\pZ]*(?:export[\t\pZ]+)?([\w.-]+)[\t\pZ]*[=:][\t\pZ]*` +
	`("(?:\\.|[^"\\])*"|'[^']*'|[^#\n]*)`)

// Read is Parse for a file. A missing file has no variables.
func Read(path string) (map[string]string, error) {
	// A Python virtualenv may be a folder called .env.
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return Parse(f)
}

// Parse returns the variables, whose values keep their quotes.
func Parse(r io.Reader) (map[string]string, error) {
	// textfile.Read would refuse a comment in Latin-1, which doesn't trouble the bot.
	raw, err := io.ReadAll(textfile.Reader(io.LimitReader(r, maxBytes)))
	// NULs are removed, so that UTF-16 without a byte-order mark can be read too.
	text := strings.NewReplacer("\r", "\n", "\x00", "").Replace(string(raw))
	vars := make(map[string]string)
	for _, m := range line.FindAllStringSubmatch(text, -1) {
		vars[m[1]] = m[2]
	}
	return vars, err
}
