package admin

import (
	"fmt"
	"net/url"
	"strings"
)

// toCursor escapes a key for use in a header. Plain text stays unchanged.
func toCursor(key string) string {
	var b strings.Builder
	for i := range len(key) {
		if c := key[i]; c <= ' ' || c >= 0x7f || c == '%' {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// fromCursor reverses toCursor. Text that isn't validly escaped is taken as the key itself.
func fromCursor(text string) string {
	if key, err := url.PathUnescape(text); err == nil {
		return key
	}
	return text
}

// limit returns the page size: ?limit=, with most as both the default and the maximum.
func (q *request) limit(most int) (int, error) {
	n, err := q.number("limit")
	if n == 0 || n > uint64(most) {
		n = uint64(most)
	}
	return int(n), err
}
