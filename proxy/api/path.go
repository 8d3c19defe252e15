package api

import (
	"net/url"
	"strings"

	"github.com/botnode/botnode/discord/rest"
)

// apiPath is a request's parsed path.
type apiPath struct {
	version string // "v9" or "v10"; "" if the path has none
	rest    string // the escaped path after the version, with its leading slash
}

// parsePath parses the escaped path of an API request. The forwarded path is rebuilt from the segments, so
// it rejects any segment that a server could read as ".." or as containing a slash.
func parsePath(escaped string) (p apiPath, problem *apiError) {
	tail, ok := strings.CutPrefix(escaped, "/api")
	atSegmentEnd := tail == "" || tail[0] == '/'
	if !ok || !atSegmentEnd {
		return p, errNotFound
	}
	segs := strings.Split(strings.TrimPrefix(tail, "/"), "/")
	if v := segs[0]; isVersion(v) {
		if v != "v9" && v != "v10" {
			return p, errVersion
		}
		p.version = v
		segs = segs[1:]
	}
	if len(segs) == 3 && segs[0] == "" && segs[1] == "voice" {
		segs = segs[1:] // discordgo asks for "//voice/regions"
	}
	if len(segs) > 1 && segs[len(segs)-1] == "" {
		segs = segs[:len(segs)-1] // a slash at the end
	}
	for _, seg := range segs {
		if !rest.PlainSegment(seg) {
			return p, errNotFound
		}
	}
	if len(segs) == 0 {
		return p, errNotFound
	}
	p.rest = "/" + strings.Join(segs, "/")
	return p, nil
}

// isVersion reports whether a segment is an API version, such as "v10".
func isVersion(v string) bool {
	return len(v) > 1 && v[0] == 'v' && strings.Trim(v[1:], "0123456789") == ""
}

// target returns the URL to forward to: below the API's address, in the version that the client asked for.
// It returns nil if the URL would point elsewhere.
func (p apiPath) target(base string, rawQuery string) *url.URL {
	prefix := strings.TrimSuffix(base, "/")
	if i := strings.LastIndexByte(prefix, '/'); p.version != "" && i >= 0 && isVersion(prefix[i+1:]) {
		prefix = prefix[:i+1] + p.version
	}
	b, err := url.Parse(prefix)
	if err != nil || strings.ContainsFunc(rawQuery, func(r rune) bool { return r <= ' ' || r == 0x7f || r == '#' }) {
		return nil
	}
	u, err := url.Parse(prefix + p.rest)
	if err != nil {
		return nil
	}
	sameServer := u.Host == b.Host && u.Scheme == b.Scheme && u.User == nil
	belowBase := strings.HasPrefix(u.EscapedPath(), b.EscapedPath()+"/")
	if !sameServer || !belowBase || u.Fragment != "" {
		return nil
	}
	u.RawQuery = rawQuery
	return u
}
