package sim

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// rest is the REST API: a table of routes behind authentication, the faults,
// the global limit, the limit of the route's bucket, and the ban of addresses
// that make too many invalid requests.
type rest struct {
	srv    *Server
	routes map[string][]*route // by method and number of segments
	limits *limits
}

// route is one line of the table.
type route struct {
	method string
	path   []string // a segment "{x}" matches anything
	bucket string
	open   bool // needs no Authorization
	exempt bool // not under the global limit: interaction endpoints
	handle func(*call) reply

	permissions Permissions // see needs
	check       func(*call, *guild) *reply
}

// call is one request on its way through a handler.
type call struct {
	srv  *Server
	r    *http.Request
	p    []string // what the "{x}" matched
	sent []byte   // the body as it came
	body []byte   // the JSON body, or payload_json of a form
	// files are the names of the attached files.
	files []attached
}

// attached is one uploaded file.
type attached struct {
	name string
	data []byte
	kind string
}

// token returns the request's bot token. HTTP trims a trailing space, so an empty token arrives as "Bot".
func (c *call) token() string {
	return strings.TrimSpace(strings.TrimPrefix(c.r.Header.Get("Authorization")+" ", "Bot "))
}

// id is parameter i as a snowflake.
func (c *call) id(i int) ID { return ParseID(c.p[i]) }

// flag reads a boolean of the query (reference.mdx, "Boolean Query Strings").
func (c *call) flag(name string) bool {
	v := c.r.URL.Query().Get(name)
	return v == "true" || v == "True" || v == "1"
}

// json reads the body into v; an empty body is an empty object.
func (c *call) json(v any) bool { return len(c.body) == 0 || json.Unmarshal(c.body, v) == nil }

// fields is the body as an object.
func (c *call) fields() obj {
	if len(c.body) == 0 {
		return obj{}
	}
	return decode(c.body)
}

// reply is the answer of a handler.
type reply struct {
	status int
	body   any // nil is no body, a string is sent as text, the rest as JSON
	scope  string
	header map[string]string
}

func ok(body any) reply      { return reply{status: http.StatusOK, body: body} }
func created(body any) reply { return reply{status: http.StatusCreated, body: body} }
func noContent() reply       { return reply{status: http.StatusNoContent} }

// plainText is a response from the proxy in front of the API.
func plainText(status int, text string) reply { return reply{status: status, body: text} }

// ban is the 429 of the proxy in front of the API. It names a time only if wait isn't 0.
func ban(wait time.Duration) reply {
	rep := plainText(http.StatusTooManyRequests, "error code: 1015")
	rep.scope = "ban"
	if wait > 0 {
		rep.header = map[string]string{"Retry-After": strconv.Itoa(int(math.Ceil(wait.Seconds())))}
	}
	return rep
}

// apiError is an error as Discord writes it (topics/opcodes-and-status-codes.mdx, "JSON").
func apiError(status, code int, message string) reply {
	return reply{status: status, body: obj{"code": code, "message": message}}
}

func unknown(code int, what string) reply {
	return apiError(http.StatusNotFound, code, "Unknown "+what)
}

func newREST(s *Server) *rest {
	x := &rest{srv: s, routes: map[string][]*route{}, limits: newLimits(&s.opts)}
	for _, table := range [][]route{
		gatewayRoutes(), userRoutes(), messageRoutes(), channelRoutes(), threadRoutes(), guildRoutes(), memberRoutes(),
		featureRoutes(), commandRoutes(), interactionRoutes(), miscRoutes(),
	} {
		for i := range table {
			r := &table[i]
			k := routeKey(r.method, len(r.path))
			x.routes[k] = append(x.routes[k], r)
		}
	}
	return x
}

func routeKey(method string, n int) string { return method + string(rune('0'+n)) }

// on makes a route; the path is written as in Discord's documents.
func on(method, path, bucket string, h func(*call) reply) route {
	return route{method: method, path: strings.Split(strings.Trim(path, "/"), "/"), bucket: bucket, handle: h}
}

// find matches a path. The first match wins, so literal routes must be listed before those with parameters.
func (x *rest) find(method string, segs []string) (*route, []string) {
	for _, r := range x.routes[routeKey(method, len(segs))] {
		if p, ok := r.match(segs); ok {
			return r, p
		}
	}
	return &route{method: method, path: segs, bucket: "other", handle: plausible}, segs
}

func (r *route) match(segs []string) ([]string, bool) {
	var p []string
	for i, s := range r.path {
		switch {
		case s[0] == '{':
			p = append(p, segs[i])
		case s != segs[i]:
			return nil, false
		}
	}
	return p, true
}

// segments is the path below /api/vN, unescaped, or nil for another version.
func segments(u *url.URL) []string {
	parts := strings.Split(strings.Trim(u.EscapedPath(), "/"), "/")
	if len(parts) < 3 {
		return nil
	}
	if version := parts[1]; version != "v10" && version != "v9" {
		return nil
	}
	parts = parts[2:]
	for i, p := range parts {
		if q, err := url.PathUnescape(p); err == nil {
			parts[i] = q
		}
	}
	return parts
}

// ServeHTTP answers one request. Half of the latency passes before the request takes effect, and
// half after. The body is read first and the request's context is ignored: a client that gives up
// doesn't undo what it has sent.
func (x *rest) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := x.srv
	s.wg.Add(1)
	defer s.wg.Done()
	sent, err := io.ReadAll(io.LimitReader(r.Body, maxBody))
	if err != nil {
		panic(http.ErrAbortHandler) // an incomplete request has no effect
	}
	way := s.latency.next()
	s.sleep(way / 2)
	rep, alive := x.arrived(&call{srv: s, r: r, sent: sent})
	s.sleep(way - way/2)
	if !alive {
		panic(http.ErrAbortHandler)
	}
	rep.write(w, s.opts.Compress && acceptsGzip(r))
}

// arrived handles outages and banned addresses, and routes other requests. It returns false to drop
// the connection instead of answering.
func (x *rest) arrived(c *call) (reply, bool) {
	s := x.srv
	if s.faults.inOutage() {
		return plainText(http.StatusServiceUnavailable, "upstream connect error"), true
	}
	ip := ipOf(c.r.RemoteAddr)
	segs := segments(c.r.URL)
	if segs == nil {
		return c.logged("other", apiError(http.StatusBadRequest, 50041, "Invalid API version")), true
	}
	if x.limits.banned(ip) {
		return c.logged("", ban(0)), true
	}
	rt, p := x.find(c.r.Method, segs)
	c.p = p
	rep, alive := x.answer(c, rt, segs, ip)
	if alive {
		c.logged(rt.bucket, rep)
	}
	return rep, alive
}

// logged records the request and its response in the ledger.
func (c *call) logged(bucket string, rep reply) reply {
	body, _ := rep.body.(obj)
	code, _ := body["code"].(int)
	message := ""
	if rep.status >= http.StatusBadRequest {
		message, _ = body["message"].(string)
		if details := body["errors"]; details != nil {
			message += " " + string(encode(details))
		}
	}
	c.srv.ledger.request(Request{
		Remote: c.r.RemoteAddr, Method: c.r.Method, Path: c.r.URL.Path, Bucket: bucket,
		Status: rep.status, Scope: rep.scope,
		Code: code, Message: message,
	})
	return rep
}

// answer applies authentication, faults and limits, and runs the route's handler. It returns false
// to drop the connection instead of answering.
func (x *rest) answer(c *call, rt *route, segs []string, ip string) (reply, bool) {
	s := x.srv
	if d := s.faults.answerDelay(); d > 0 {
		s.sleep(d)
	}
	if !rt.open && !s.hub.authentic(c.token()) {
		x.limits.countInvalid(ip)
		return apiError(http.StatusUnauthorized, 0, "401: Unauthorized"), true
	}
	fault, hit := s.faults.forRequest(rt.bucket)
	if hit && fault.Kind == "rest_429" {
		return x.faulty429(fault, rt, ip), true
	}
	if hit && fault.Kind == "rest_hang" {
		select {
		case <-c.r.Context().Done():
		case <-s.closing.Done():
		}
		return reply{}, false
	}
	if hit && !fault.After {
		return x.faulty(fault, ip)
	}
	var header map[string]string
	var refusal *reply
	// A request without a token is limited by its address, and not as the bot's (topics/rate-limits.mdx, "Global Rate
	// Limit"). The interactions' routes are the bot's all the same, since their paths have a token.
	if isAnonymous := rt.bucket == "gateway" && c.token() == ""; !isAnonymous {
		header, refusal = x.limits.take(rt, segs)
	}
	if refusal != nil {
		x.limits.countInvalid(ip)
		return *refusal, true
	}
	rep := reply{}
	if err := c.readBody(); err != nil {
		rep = apiError(http.StatusBadRequest, 50109, "The request body contains invalid JSON.")
	} else if no := c.admit(rt, segs); no != nil {
		rep = *no
	} else {
		rep = rt.handle(c)
	}
	if rep.status == http.StatusForbidden || rep.status == http.StatusUnauthorized || rep.scope != "" {
		x.limits.countInvalid(ip)
	}
	if hit {
		return x.faulty(fault, ip)
	}
	if header != nil {
		maps.Copy(header, rep.header)
		rep.header = header
	}
	return rep, true
}

func (x *rest) faulty(f Fault, ip string) (reply, bool) {
	if f.Kind == "rest_cut" {
		return reply{}, false
	}
	status := f.Status
	if status == 0 {
		status = http.StatusBadGateway
	}
	if status == http.StatusForbidden || status == http.StatusUnauthorized {
		x.limits.countInvalid(ip)
	}
	return apiError(status, 0, http.StatusText(status)), true
}

// faulty429 returns an injected 429. The scope "shared" means that other clients caused it, so the
// bot's own bucket still has slots.
func (x *rest) faulty429(f Fault, rt *route, ip string) reply {
	if f.Scope == "ban" {
		return ban(time.Duration(f.MS) * time.Millisecond)
	}
	now := time.Now()
	wait := time.Duration(max(f.MS, 50)) * time.Millisecond
	scope := cmp.Or(f.Scope, "user")
	b := bucket{Limit: Limit{Requests: 5, Window: wait, Fixed: true}, whole: now.Add(wait), used: 5}
	if scope == "shared" {
		b.used = 1
	} else {
		x.limits.countInvalid(ip)
	}
	if scope == "global" {
		return *tooMany(scope, wait, nil)
	}
	return *tooMany(scope, wait, b.header(now, rt.bucket))
}

// write sends the answer.
func (rep *reply) write(w http.ResponseWriter, compress bool) {
	for k, v := range rep.header {
		w.Header().Set(k, v)
	}
	if rep.body == nil {
		w.WriteHeader(rep.status)
		return
	}
	kind := "application/json"
	b, isRaw := rep.body.(raw)
	if text, isText := rep.body.(string); isText {
		kind = "text/plain; charset=UTF-8"
		b = raw(text)
	} else if !isRaw {
		b = encode(rep.body)
	}
	b = withUserFlags(b)
	if compress {
		w.Header().Set("Content-Encoding", "gzip")
		b = gzipped(b)
	}
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(rep.status)
	_, _ = w.Write(b)
}
