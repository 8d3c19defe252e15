package rest

import (
	"net/http"
	"time"
)

// LongestSlowMode is the longest wait for a channel's slow mode that a handler's request accepts. A guild may set six
// hours, and a handler that waited so long would hold up the guild's later events.
const LongestSlowMode = 10 * time.Second

// CodeSlowMode is Discord's code of the 429 that a slow mode causes.
const CodeSlowMode = 20016

// refusedBySlowMode reports whether an answer is a 429 for a long slow mode, which is treated as a refusal: the handler
// gets the answer, and the route is paused if such answers keep coming. Other callers, such as the proxy's clients,
// wait as for any limit.
func (c *call) refusedBySlowMode(a Answer, res *http.Response) bool {
	if !c.ofHandler() || c.t.opts.NoPauses {
		return false
	}
	if a.Status != http.StatusTooManyRequests || a.RetryAfter <= LongestSlowMode {
		return false
	}
	code, _ := errorCode(res)
	return code == CodeSlowMode
}
