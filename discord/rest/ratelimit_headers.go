package rest

import (
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"time"
)

// Scope says which limit a 429 is about (X-RateLimit-Scope).
type Scope string

// The scopes of Discord, and one for an answer that names none.
const (
	ScopeUser   Scope = "user"   // the bot's own limit in one bucket
	ScopeGlobal Scope = "global" // the bot's limit over all buckets
	ScopeShared Scope = "shared" // the resource's limit, shared with other users; not an invalid request
	ScopeEdge   Scope = "edge"   // no scope: Cloudflare has banned the IP address, from one route or from all
)

// Fate says what became of a request.
type Fate uint8

// The fates of a request.
const (
	Answered Fate = iota // the answer's headers are known
	Lost                 // sent, perhaps counted, no answer
	Unsent               // never sent: it counts for nothing
)

// Answer is what a Limiter learns when a request ends. It is plain data, so that it can be sent to the leader.
type Answer struct {
	Fate   Fate
	Status int
	// Bucket is Discord's name of the bucket, which is the same for all channels, guilds and webhooks. It is "" if the
	// headers are missing.
	Bucket string
	// Limit and Remaining are the bucket's counts after this request.
	Limit, Remaining int
	// Reset is the window's end by Discord's clock, in Unix milliseconds, or 0. It is compared only with
	// other times from Discord, never with a local clock.
	Reset int64
	// ResetAfter is the time that was left until Reset when the answer was written.
	ResetAfter time.Duration
	// RetryAfter is set on a 429.
	RetryAfter time.Duration
	// Scope is set on a 429.
	Scope Scope
	// orphan marks a Lost request of a process that is gone; the request may still reach Discord.
	orphan bool
}

// edgePause is how long a ban is taken to last if its 429 names no time.
const edgePause = time.Minute

// ParseAnswer reads the limits out of an answer's headers (topics/rate-limits.mdx, "Header Format").
func ParseAnswer(status int, h http.Header) Answer {
	a := Answer{Status: status}
	limit, hasLimit := number(h.Get("X-RateLimit-Limit"))
	remaining, hasRemaining := number(h.Get("X-RateLimit-Remaining"))
	after, hasAfter := number(h.Get("X-RateLimit-Reset-After"))
	if bucket := h.Get("X-RateLimit-Bucket"); bucket != "" && hasLimit && hasRemaining && hasAfter {
		a.Bucket = bucket
		a.Limit = int(limit)
		a.Remaining = int(remaining)
		a.ResetAfter = seconds(after)
		if reset, ok := number(h.Get("X-RateLimit-Reset")); ok {
			a.Reset = int64(math.Round(reset * 1000))
		}
	}
	if status == http.StatusTooManyRequests {
		a.limited(h)
	}
	return a
}

// limited reads what a 429 has beyond the ordinary headers.
func (a *Answer) limited(h http.Header) {
	if after, ok := number(h.Get("Retry-After")); ok {
		a.RetryAfter = seconds(after)
	}
	switch scope := Scope(h.Get("X-RateLimit-Scope")); {
	case scope == ScopeUser || scope == ScopeGlobal || scope == ScopeShared:
		a.Scope = scope
	case h.Get("X-RateLimit-Global") == "true":
		a.Scope = ScopeGlobal
	case a.Bucket != "" || h.Get("Via") != "": // Via shows that the request has got past Cloudflare
		a.Scope = ScopeUser
	default:
		a.Scope = ScopeEdge
	}
}

// readLimit returns what a 429 says in its headers and its body. If the body names a longer wait than the header
// Retry-After, that header is corrected, since some libraries read nothing else. The response can still be read.
func readLimit(res *http.Response) Answer {
	a := ParseAnswer(res.StatusCode, res.Header)
	byHeader := a.RetryAfter
	if byBody := a.readLimitBody(drain(res)); byBody > byHeader {
		res.Header.Set("Retry-After", strconv.FormatFloat(math.Ceil(byBody.Seconds()), 'f', 0, 64))
	}
	return a
}

// readLimitBody adds what a 429's JSON body says, and returns the wait that it names. The longer wait counts.
func (a *Answer) readLimitBody(body []byte) (named time.Duration) {
	var b struct {
		RetryAfter float64 `json:"retry_after"`
		Global     bool    `json:"global"`
	}
	if json.Unmarshal(body, &b) == nil {
		named = seconds(b.RetryAfter)
		a.RetryAfter = max(a.RetryAfter, named)
		if b.Global {
			a.Scope = ScopeGlobal
		}
	}
	if a.RetryAfter == 0 {
		a.RetryAfter = max(a.ResetAfter, time.Second)
		if a.Scope == ScopeEdge {
			a.RetryAfter = edgePause
		}
	}
	return named
}

// Invalid is true if Discord counts the request as invalid. Too many of those get the IP address banned.
func (a Answer) Invalid() bool {
	switch a.Status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return true
	case http.StatusTooManyRequests:
		return a.Scope != ScopeShared
	}
	return false
}

// maxSeconds bounds what a header may ask for: a wait of a day is as good as any longer one.
const maxSeconds = 86_400

// number reads a header that must be a finite number of at least 0.
func number(s string) (float64, bool) {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) || f < 0 || f > 1e12 {
		return 0, false
	}
	return f, true
}

// seconds turns a header's seconds into a duration, rounded up to a millisecond.
func seconds(f float64) time.Duration {
	if !(f > 0) {
		return 0
	}
	return time.Duration(math.Ceil(min(f, maxSeconds)*1000)) * time.Millisecond
}
