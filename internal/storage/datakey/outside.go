package datakey

import (
	"fmt"
	"strings"

	"github.com/botnode/botnode/internal/input/textfile"
)

// Outside holds the keys that an operator keeps outside the data directory. The first is the current key, and the
// others are earlier keys.
type Outside []*Key

const (
	// leastLength is the minimum length of an outside key, and rules out passwords. The key isn't stretched, so it must
	// be too long to guess.
	leastLength  = 32
	maxFileBytes = 4 << 10
	makeOne      = "generate a key with `openssl rand -base64 32`"
)

// ReadOutside reads a file with one key on each line. Its errors never quote the file.
func ReadOutside(path string) (Outside, error) {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, err
	}
	var keys Outside
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if len(line) < leastLength || strings.ContainsFunc(line, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return nil, fmt.Errorf("%s, line %d: a key must be at least %d random ASCII characters without spaces: %s",
				path, i+1, leastLength, makeOne)
		}
		keys = append(keys, &Key{[]byte(line)})
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s contains no key: %s", path, makeOne)
	}
	return keys, nil
}
