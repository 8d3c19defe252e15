package rest

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
)

// notForTransport are those headers of a caller that are removed, because they would change what net/http does.
var notForTransport = []string{
	// This package and its callers read the answers. net/http decompresses an answer only if it has itself asked for
	// the compression.
	"Accept-Encoding",
	// With these, net/http would repeat a POST whose connection broke. Discord doesn't know them, and would act twice.
	"Idempotency-Key", "X-Idempotency-Key",
}

// prepare turns a caller's request into the call that is sent. It leaves the caller's request unchanged, as a
// RoundTripper must.
func (t *RoundTripper) prepare(req *http.Request, attempt *Attempt) (*call, error) {
	c := &call{t: t, original: req, out: req.Clone(req.Context()), attempt: attempt}
	if c.out.Method == "" {
		c.out.Method = http.MethodGet
	}
	if c.out.URL.Host == "" {
		c.out.URL = resolve(t.base, c.out.URL)
		c.out.Host = ""
	}
	path := t.apiPath(c.out.URL)
	c.route = ParseRoute(c.out.Method, path)
	if slices.ContainsFunc(segments(path), func(seg string) bool { return !PlainSegment(seg) }) {
		return nil, fmt.Errorf("%w: %s", ErrPath, c.route.Key)
	}
	if !strings.HasPrefix(c.out.Header.Get("User-Agent"), "DiscordBot") {
		c.out.Header.Set("User-Agent", t.opts.UserAgent)
	}
	for _, name := range notForTransport {
		c.out.Header.Del(name)
	}
	who, err := c.authorize()
	if err != nil {
		return nil, err
	}
	c.path = "/" + strings.Join(segments(path), "/")
	c.callerRetries = req.Context().Value(callerRetriesKey) != nil
	c.limit = Request{
		Route: c.route.Key + ageClass(c.route, path, time.Now()), Major: c.route.Major,
		Identity: who, Exempt: c.route.Interaction, Since: t.uniqueNow(), Template: c.route.Template,
		Fields: editedFields(c.out), IgnoresSublimits: c.callerRetries,
	}
	c.safe = idempotent(c.route.Method) || isSafe(req.Context())
	if err := c.identify(); err != nil {
		return nil, fmt.Errorf("rest: %s: body: %w", c.route.Key, err)
	}
	c.denial = c.denialKey()
	return c, nil
}

// apiPath returns a URL's escaped path without that of the API's address.
func (t *RoundTripper) apiPath(u *url.URL) string {
	return strings.TrimPrefix(u.EscapedPath(), strings.TrimSuffix(t.base.EscapedPath(), "/"))
}

// resolve makes a URL absolute, and prefixes its path with the base's unless it has that prefix already.
func resolve(base, u *url.URL) *url.URL {
	out := *u
	out.Scheme = base.Scheme
	out.Host = base.Host
	prefix := strings.TrimSuffix(base.EscapedPath(), "/")
	if !strings.HasPrefix(u.EscapedPath(), prefix+"/") {
		out.Path = strings.TrimSuffix(base.Path, "/") + u.Path
		out.RawPath = prefix + u.EscapedPath()
	}
	return &out
}

// authorize sets the Authorization header and says whose limits count: the path's
// own token, a caller's OAuth2 token, or the bot's.
func (c *call) authorize() (Identity, error) {
	h := c.out.Header
	switch auth := h.Get("Authorization"); {
	case c.route.OwnToken():
		if isBotAuth(h) {
			h.Del("Authorization")
		}
		return IdentityNone, nil
	case auth != "" && !isBotAuth(h):
		return IdentityBearer, nil
	case c.out.Context().Value(withoutBotTokenKey) != nil:
		h.Del("Authorization")
		return IdentityNone, nil
	case c.t.opts.Token == nil:
		if auth == "" {
			return IdentityNone, nil
		}
		return IdentityBot, nil
	}
	c.token = plainToken(c.t.opts.Token())
	if c.token == "" {
		return IdentityBot, ErrNoToken
	}
	h.Set("Authorization", "Bot "+c.token)
	return IdentityBot, nil
}

// plainToken is a token without the scheme that some put before it.
func plainToken(token string) string { return strings.TrimPrefix(token, "Bot ") }

// isBotAuth is true if the header holds a bot's token.
func isBotAuth(h http.Header) bool {
	scheme, _, _ := strings.Cut(h.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Bot")
}

// ageClass returns a suffix for the route that deletes a message. Discord has three buckets for that one route, by the
// message's age (api-docs#1295). The ages needn't match Discord's exactly, since its answer corrects a wrong guess.
func ageClass(r Route, path string, now time.Time) string {
	if r.Method != http.MethodDelete || r.Template != "/channels/{id}/messages/{id}" {
		return ""
	}
	segs := segments(path)
	id, err := discord.ParseSnowflake(segs[len(segs)-1])
	if err != nil {
		return ""
	}
	switch age := now.Sub(id.Time()); {
	case age < 10*time.Second:
		return " (new)"
	case age > 14*24*time.Hour:
		return " (old)"
	}
	return ""
}

// closeBody closes a request's body, as a RoundTripper must even on errors.
func closeBody(req *http.Request) {
	if req.Body != nil {
		_ = req.Body.Close() // nothing was sent, so nothing depends on it
	}
}
