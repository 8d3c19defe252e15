package rest

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// ErrPath is returned, without anything being sent, for a path whose values would turn it into another
// route: an emoji, code or token that is empty or has a slash or a question mark.
var ErrPath = errors.New("rest: invalid path parameter")

// CheckPath checks a path, which may have a query, against the route that it was built from, such as "/invites/{code}",
// and returns the path to send. If a value in the path isn't exactly one segment, the error names the value's
// placeholder. It doesn't show the value, which may be a token.
func CheckPath(route, path string) (string, error) {
	path = strings.ReplaceAll(path, "#", "%23") // some emojis begin with #
	route, _, _ = strings.Cut(route, "?")
	whole := path
	path, query, hasQuery := strings.Cut(path, "?")
	want := strings.Split(route, "/")
	have := strings.Split(path, "/")
	for i, seg := range want {
		if i >= len(have) || !fitsSegment(have[i], seg) {
			return "", fmt.Errorf("%w: %s in route %s", ErrPath, valueAt(want, i), route)
		}
	}
	badQuery := hasQuery && !isQuery(query)
	if len(have) > len(want) || badQuery {
		return "", fmt.Errorf("%w: %s in route %s", ErrPath, valueAt(want, len(want)-1), route)
	}
	return whole, nil
}

// fitsSegment reports whether a segment of a path fits that of its route, which is a placeholder or a fixed word.
func fitsSegment(ofPath, ofRoute string) bool {
	if strings.HasPrefix(ofRoute, "{") {
		return PlainSegment(ofPath)
	}
	return ofPath == ofRoute
}

// valueAt returns the placeholder at a segment, or the nearest one before it.
func valueAt(route []string, i int) string {
	for ; i > 0; i-- {
		if strings.HasPrefix(route[i], "{") {
			break
		}
	}
	return route[i]
}

// isQuery reports whether a text consists of name=value pairs, and isn't the rest of a path.
func isQuery(text string) bool {
	for pair := range strings.SplitSeq(text, "&") {
		if !strings.Contains(pair, "=") || strings.ContainsAny(pair, "/?") {
			return false
		}
	}
	return true
}

// PlainSegment reports whether a path segment is a plain name: not empty, "." or "..", and without a
// slash, backslash or control character. That must also hold after decoding it once or twice.
func PlainSegment(seg string) bool {
	for range 3 {
		forbidden := func(r rune) bool { return r < ' ' || r == 0x7f || r == '/' || r == '\\' }
		if seg == "" || seg == "." || seg == ".." || strings.ContainsFunc(seg, forbidden) {
			return false
		}
		plain, err := url.PathUnescape(seg)
		if err != nil {
			return true // it can't be decoded further
		}
		seg = plain
	}
	return true
}
