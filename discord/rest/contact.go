package rest

import (
	"net/http"
	"strings"
	"sync"
	"time"
)

// RefusedAtEdge reports whether a response is a refusal by Cloudflare, which stands in front of Discord's API. Discord
// hasn't seen such a request, and may accept it from another machine.
func RefusedAtEdge(status int, h http.Header) bool {
	switch status {
	case http.StatusForbidden: // Discord's own errors are JSON
		return strings.HasPrefix(h.Get("Content-Type"), "text/")
	case http.StatusTooManyRequests:
		return ParseAnswer(status, h).Scope == ScopeEdge
	}
	return false
}

// Contact is what the requests so far say about the way from this machine to the API. A zero time means never.
type Contact struct {
	// AnsweredAt is when a request has last got through, and FailedAt when one has last not.
	AnsweredAt, FailedAt time.Time
	// MadeInvalid means that Discord itself has counted one of the last ten minutes' requests as invalid.
	MadeInvalid bool
	// IsNearBan means that the cluster's invalid requests have reached half of their limit.
	IsNearBan bool
}

// contactLog keeps the times of a Contact.
type contactLog struct {
	mu                              sync.Mutex // guards all below
	answeredAt, failedAt, invalidAt time.Time
}

// note records the response to a try, which is nil if none came.
func (l *contactLog) note(res *http.Response) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if res == nil || RefusedAtEdge(res.StatusCode, res.Header) {
		l.failedAt = time.Now()
		return
	}
	l.answeredAt = time.Now()
	if res.StatusCode >= http.StatusBadRequest && ParseAnswer(res.StatusCode, res.Header).Invalid() {
		l.invalidAt = l.answeredAt
	}
}

// Contact returns what the requests so far say about the way to the API.
func (t *RoundTripper) Contact() Contact {
	isNearBan := t.halfOfInvalidUsed(time.Now())
	l := &t.contact
	l.mu.Lock()
	defer l.mu.Unlock()
	return Contact{
		AnsweredAt: l.answeredAt, FailedAt: l.failedAt, IsNearBan: isNearBan,
		MadeInvalid: time.Since(l.invalidAt) < invalidSlots*invalidSlot,
	}
}
