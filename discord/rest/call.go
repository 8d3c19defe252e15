package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// call is one request on its way, over all its tries.
type call struct {
	t        *RoundTripper
	original *http.Request // the caller's
	out      *http.Request // the one that is sent: with the token, the nonce and the API's address
	route    Route
	path     string  // without the API's prefix
	denial   string  // see denialKey
	limit    Request // what the limiter is asked
	token    string  // the bot's token, if it is used
	attempt  *Attempt
	observed *observation
	delay    *delay
	safe     bool // the request may be repeated after an unknown outcome
	once

	callerRetries bool // see CallerRetries
}

// ofHandler reports whether a handler in Go has made the request. A worker's requests have an attempt too.
func (c *call) ofHandler() bool { return c.attempt != nil && !c.callerRetries }

// run sends the request, and retries where that is safe and useful.
func (c *call) run() (*http.Response, error) {
	limited := 0 // tries that got a 429
	failed := 0  // tries that got a 5xx, or no answer
	for {
		res, again, err := c.try(limited)
		leftToCaller := c.callerRetries && !HungUp(err)
		switch {
		case again == againLimited:
			limited++
		case again == againFailed && !leftToCaller && failed < c.t.opts.MaxRetries:
			wait := backoff(failed)
			if !timeFor(c.original.Context(), wait) {
				return res, err // this result is more useful than a deadline error
			}
			if res != nil {
				drain(res)
			}
			if ctx := c.original.Context(); pause.For(ctx, wait) != nil {
				return nil, ctx.Err()
			}
			failed++
		default:
			return res, err
		}
		if c.discordDedupes && c.name != "" { // the gateway may have reported meanwhile that the message was created
			if answer, ok := c.recall(); ok {
				return c.replay(answer)
			}
		}
		c.t.stats.retries.Add(1)
		if err := c.rewind(); err != nil {
			return nil, err
		}
	}
}

// again says whether and why a request should be sent once more.
type again uint8

const (
	againNo      again = iota
	againLimited       // after a 429, whose body has been read
	againFailed        // after a 5xx or a broken connection
)

// try waits for the limits, and sends the request once. limited is how many 429s the request has got before.
func (c *call) try(limited int) (*http.Response, again, error) {
	if res := c.t.denials.answer(c, false); res != nil {
		closeBody(c.out)
		return res, againNo, nil
	}
	begun := time.Now()
	permit, err := c.acquire()
	if err != nil {
		closeBody(c.out)
		return nil, againNo, err
	}
	if err := c.allowed(); err != nil {
		permit.Done(Answer{Fate: Unsent})
		closeBody(c.out)
		return nil, againNo, err
	}
	if res := c.t.denials.answer(c, true); res != nil {
		permit.Done(Answer{Fate: Unsent})
		closeBody(c.out)
		return res, againNo, nil
	}
	res, err := c.send(time.Since(begun))
	if err != nil {
		unsent := isUnsent(err)
		permit.Done(Answer{Fate: fateWithoutAnswer(unsent)})
		err = fmt.Errorf("rest: %s: %w", c.route.Key, Redact(err))
		if !unsent {
			err = lostError{err}
		}
		return nil, c.afterError(unsent), err
	}
	res.Request = c.original // c.out has the token, which the caller must not see
	a := ParseAnswer(res.StatusCode, res.Header)
	if res.StatusCode == http.StatusTooManyRequests {
		a = readLimit(res)
	}
	if c.refusedBySlowMode(a, res) {
		// Make the 429 look like a 403, so that neither the limiter nor a retry of the handler waits for the end of the
		// slow mode.
		a.Status = http.StatusForbidden
		a.RetryAfter = 0
		res.Header.Del("Retry-After")
	}
	// A ban's length is a guess if Cloudflare names none. A worker's library makes its own.
	isBanWithoutTime := a.Scope == ScopeEdge && res.Header.Get("Retry-After") == ""
	if !isBanWithoutTime || !c.callerRetries {
		c.t.bans.note(c.route, a, time.Now()) // before Done lets the next request go
	}
	permit.Done(a)
	c.note(a, res)
	return c.answered(a, res, limited)
}

// send puts the request on the wire. waited is only reported to OnAnswer.
func (c *call) send(waited time.Duration) (*http.Response, error) {
	c.t.stats.inflight.Add(1)
	defer c.t.stats.inflight.Add(-1)
	defer c.sending()()
	defer c.delay.waitFor(ForOtherSide)()
	c.observed.await(story.ForResponse)
	sent := time.Now()
	res, err := c.t.transmitInTime(c.out)
	if callerHasLeft := errors.Is(err, context.Canceled); err != nil && !callerHasLeft {
		c.t.failures.note(c.route.Key, 0, sent)
		c.t.contact.note(nil)
	}
	if err == nil {
		c.t.failures.note(c.route.Key, res.StatusCode, sent)
		c.t.contact.note(res)
		c.t.used.Store(int64(time.Since(c.t.start)))
		c.t.measure(c.out, res, time.Since(sent))
	}
	if tell := c.t.opts.OnAnswer; tell != nil {
		status := 0
		if err == nil {
			status = res.StatusCode
		}
		tell(status, time.Since(sent), waited)
	}
	return res, err
}

// acquire waits until the rate limits let the request go.
func (c *call) acquire() (Permit, error) {
	t := c.t
	ctx := c.original.Context()
	if err := t.refused(c); err != nil {
		return nil, err
	}
	until := waitUntil(ctx)
	wait := time.Duration(0)
	if !until.IsZero() {
		var cancel context.CancelFunc
		wait = max(time.Until(until), time.Millisecond)
		ctx, cancel = context.WithTimeout(ctx, wait)
		defer cancel()
	}
	t.stats.waiting.Add(1)
	defer t.stats.waiting.Add(-1)
	defer c.delay.waitFor(ForLimit)()
	c.observed.await(story.ForLimit)
	permit, err := c.requestPermit(ctx)
	waitTimedOut := ctx.Err() != nil && c.original.Context().Err() == nil // the caller's own context goes on
	if err != nil && waitTimedOut {
		return nil, &RateLimitError{RetryAfter: max(wait, time.Second), Route: c.route.Template, Scope: ScopeUser}
	}
	return permit, err
}

// allowed runs all checks that may forbid the request. It runs right before sending, since things may have
// changed during the wait.
func (c *call) allowed() error {
	if err := c.original.Context().Err(); err != nil {
		return err
	}
	if err := c.t.refused(c); err != nil {
		return err
	}
	if err := c.t.off(); err != nil {
		return err
	}
	if c.route.Method == http.MethodGet || c.route.Method == http.MethodHead {
		return nil
	}
	if c.t.opts.Gate != nil && !isUngated(c.original.Context()) {
		if err := c.t.opts.Gate(c.original.Context()); err != nil {
			return err
		}
	}
	if c.attempt != nil && c.attempt.gate != nil {
		return c.attempt.gate()
	}
	return nil
}
