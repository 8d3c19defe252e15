package fsm

import (
	"encoding/json"
	"unicode/utf8"
)

// quoteJSON returns a text as a JSON string, for use in the replicated state. All nodes must write the same bytes,
// whichever Go has built them: for a byte that isn't UTF-8, encoding/json wrote the escape \ufffd up to Go 1.26, and
// writes U+FFFD unescaped since. The escape is what released versions have stored.
func quoteJSON(text string) []byte {
	quoted := []byte{'"'}
	appendValid := func(valid string) {
		part, _ := json.Marshal(valid) // a string always marshals
		quoted = append(quoted, part[1:len(part)-1]...)
	}
	start := 0
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		if r == utf8.RuneError && size == 1 {
			appendValid(text[start:i])
			quoted = append(quoted, `\ufffd`...)
			start = i + 1
		}
		i += size
	}
	appendValid(text[start:])
	return append(quoted, '"')
}
