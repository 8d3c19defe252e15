package rest

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidwall/gjson"
)

// A route is paused once Discord has refused it PauseAfter times in a row. After each pause one request is sent, to
// find out whether Discord still refuses. The pauses double, from FirstPause up to LongestPause. During a pause,
// requests get Discord's last answer without being sent.
const (
	PauseAfter   = 5
	FirstPause   = time.Second
	LongestPause = 5 * time.Minute
)

const (
	// forgetAfter is how long a refusal is remembered.
	forgetAfter = 2 * LongestPause
	// maxDenials bounds the routes that are remembered, and maxDenial the bytes of each one's answer.
	maxDenials = 16_384
	maxDenial  = 512
)

// lastingRefusals lists Discord's codes for refusals that the next request on the route would get, too: unknown
// channel, missing access, closed DMs, missing permissions, archived thread, no mutual guild, locked thread, long slow
// mode.
var lastingRefusals = []int{10003, 50001, 50007, 50013, 50083, 50278, 160005, CodeSlowMode}

// denial describes a route that Discord has refused since its last success.
type denial struct {
	permissions uint64        // the result of Options.Permissions at the first refusal
	times       int           // refusals in a row
	last        time.Time     // of the latest refusal
	pause       time.Duration // the length of the current pause
	next        time.Time     // the end of that pause
	status      int           // of Discord's last answer
	body        []byte        // of that answer
}

// denials pauses the routes that Discord keeps refusing. Discord bans an address for too many invalid requests, so one
// misconfigured guild could otherwise stop the bot in all guilds.
type denials struct {
	permissions func(path string) uint64

	mu    sync.Mutex        // guards byKey
	byKey map[string]denial // by denialKey
}

// denialKey returns the key under which a refusal of the call is remembered, or "" if none is. In a channel the
// permissions are the same for each message, so the key has only the route. In a guild they depend on the member and
// the role that the path names, so the key has the whole path.
func (c *call) denialKey() string {
	switch {
	case c.token == "", c.t.opts.NoPauses:
		return ""
	case c.route.CreateMessage():
		return c.route.Major + " " + c.route.Key + extras(c.out)
	case strings.HasPrefix(c.route.Major, "channels/"):
		return c.route.Major + " " + c.route.Key
	case strings.HasPrefix(c.route.Major, "guilds/"):
		return c.route.Method + " " + c.path
	}
	return ""
}

// extras names the parts of a message that need a permission of their own. The refusal of a message with such parts
// says nothing about a plain message.
func extras(req *http.Request) (parts string) {
	if strings.HasPrefix(req.Header.Get("Content-Type"), "multipart/") {
		return " files"
	}
	if req.GetBody == nil {
		return ""
	}
	body, err := req.GetBody()
	if err != nil {
		return ""
	}
	defer func() { _ = body.Close() }()
	raw, _ := io.ReadAll(io.LimitReader(body, maxBody)) // if only a part is read, the key is just less specific
	for _, field := range []string{"embeds.0", "poll", "message_reference", "sticker_ids.0", "tts"} {
		if kind := gjson.GetBytes(raw, field).Type; kind != gjson.Null && kind != gjson.False {
			parts += " " + field
		}
	}
	return parts
}

// get returns what is known of a route's refusals.
func (ds *denials) get(key string, now time.Time) (denial, bool) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d, ok := ds.byKey[key]
	return d, ok && now.Sub(d.last) < forgetAfter
}

func (ds *denials) forget(key string) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	delete(ds.byKey, key)
}

// answer returns Discord's last answer if the call's route is paused, and nil if the call may be sent. It is called
// twice: with sending false before the call waits for the limits, and with sending true right before the call is sent.
// If a pause is over, the second of these lets the call through and begins the next pause. So only one of the requests
// that have waited gets through.
func (ds *denials) answer(c *call, sending bool) *http.Response {
	now := time.Now()
	d, ok := ds.get(c.denial, now)
	if !ok || d.times < PauseAfter {
		return nil
	}
	if d.status == http.StatusTooManyRequests && !c.ofHandler() { // only handlers are refused for a slow mode
		return nil
	}
	// A pause may refuse what Discord would accept. A worker alone has no pauses, so it gets them only near a ban.
	if c.callerRetries && !c.t.halfOfInvalidUsed(now) {
		return nil
	}
	if ds.permissions(c.path) != d.permissions {
		ds.forget(c.denial)
		return nil
	}
	if pauseIsOver := !now.Before(d.next); pauseIsOver {
		if !sending || ds.beginProbe(c.denial, now) {
			return nil
		}
	}
	return &http.Response{
		StatusCode: d.status, Status: strconv.Itoa(d.status) + " " + http.StatusText(d.status),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(bytes.NewReader(d.body)), ContentLength: int64(len(d.body)), Request: c.original,
	}
}

// beginProbe lets one request through after a pause, and begins the next pause. It reports false if another request has
// just done so.
func (ds *denials) beginProbe(key string, now time.Time) bool {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d, ok := ds.byKey[key]
	if !ok {
		return true
	}
	if now.Before(d.next) {
		return false
	}
	d.pause = min(2*d.pause, LongestPause)
	d.next = now.Add(d.pause)
	ds.byKey[key] = d
	return true
}

// note records Discord's answer to a call.
func (ds *denials) note(c *call, a Answer, res *http.Response, now time.Time) {
	if c.denial == "" || a.Status >= 500 {
		return
	}
	if a.Status == http.StatusTooManyRequests {
		if code, _ := errorCode(res); code == CodeSlowMode && a.RetryAfter <= LongestSlowMode {
			ds.forget(c.denial) // the slow mode is nearly over, and the request waits for its end
		}
		return
	}
	if res.StatusCode >= 400 {
		if code, body := errorCode(res); slices.Contains(lastingRefusals, code) && len(body) <= maxDenial {
			ds.refused(c.denial, denial{permissions: ds.permissions(c.path), status: res.StatusCode, body: body}, now)
			return
		}
	}
	ds.forget(c.denial)
}

// refused counts a refusal. latest has Discord's answer and the present permissions.
func (ds *denials) refused(key string, latest denial, now time.Time) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d, ok := ds.byKey[key]
	if !ok || now.Sub(d.last) >= forgetAfter || d.permissions != latest.permissions {
		d = latest
		ds.makeRoom(now)
	}
	d.status = latest.status
	d.body = latest.body
	d.last = now
	d.times++
	if d.times == PauseAfter {
		d.pause = FirstPause
		d.next = now.Add(FirstPause)
	}
	ds.byKey[key] = d
}

// makeRoom drops routes if the table is full. It keeps the paused routes, unless they fill more than half of it. The
// caller holds the lock.
func (ds *denials) makeRoom(now time.Time) {
	if len(ds.byKey) < maxDenials {
		return
	}
	maps.DeleteFunc(ds.byKey, func(_ string, d denial) bool {
		return d.times < PauseAfter || now.Sub(d.last) >= forgetAfter
	})
	if len(ds.byKey) > maxDenials/2 {
		clear(ds.byKey)
	}
}
