package rest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/tidwall/gjson"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/logthrottle"
)

// HeaderReplayed is set in an answer that comes from Options.Memory.
const HeaderReplayed = "Botnode-Replayed"

// ErrMemory is returned, without anything being sent, if it can't be found out whether a request is a repeat.
var ErrMemory = errors.New("rest: can't check with the cluster whether this request was already sent")

const (
	// finishWithin is how long a request stays on the wire after its caller has given up.
	finishWithin = 30 * time.Second
	// maxRemembered bounds an answer's body. Of a longer one only the id is remembered.
	maxRemembered = 256 << 10
)

// once is what a call needs to be sent only once.
type once struct {
	name  string // "" if the call is sent each time
	first string // the name before any deletion
	sum   uint64 // see bodyHash and content.hash
	// covered means that Discord itself recognizes a repeat for a while.
	covered bool
	// series is what the attempt has counted the call in; "" if it hasn't.
	series string
	sent   bool // it has been on the wire
	// onWire holds a value while a call that outlasts its caller waits for Discord. It is nil for others.
	onWire chan struct{}
}

// identify gives a message its nonce, and a request that creates something its name.
func (c *call) identify() (err error) {
	given, _ := c.original.Context().Value(nameKey).(string)
	if !c.route.creates() || c.attempt == nil && given == "" {
		return nil
	}
	if c.attempt != nil && c.attempt.byContent {
		return c.identifyByContent()
	}
	remembers := c.t.opts.Memory != nil && (c.attempt == nil || c.attempt.event != 0)
	if remembers {
		c.sum = bodyHash(c.out)
	}
	switch {
	case c.attempt == nil:
		c.name, c.covered = given, c.route.CreateMessage() && c.safe
	case c.route.CreateMessage():
		next := func() string { return c.count(c.path) }
		c.covered, err = addNonce(c.out, nonces{next: next, replace: c.attempt.replaceNonces})
		c.safe = c.safe || c.covered
	default:
		c.covered = c.route.Callback()
	}
	if !remembers {
		c.name = ""
		return err
	}
	if c.name == "" { // in another series than botnode's nonces, whose ordinals must not shift
		c.count(c.path + "?" + c.out.URL.Query().Encode())
	}
	return err
}

// count names the call as the attempt's next one in a series.
func (c *call) count(series string) string {
	a := c.attempt
	p := NonceParts{Bot: a.bot, SID: a.sid, Seq: a.seq, Handler: a.handler, Method: c.route.Method, Route: series}
	if p.Key, _ = c.original.Context().Value(nonceKey).(string); p.Key != "" {
		c.first = Nonce(p)
	} else {
		c.series = series
		c.first = c.sequence().next(p, c.sum)
	}
	c.name = c.first
	if c.t.opts.Memory != nil && c.attempt.event != 0 {
		c.recall()
	}
	return c.name
}

// recall returns the answer that the call has had before. If its object is deleted, the call gets a new name, which
// every repeat derives too: Discord refuses the nonce of a deleted message.
func (c *call) recall() (Remembered, bool) {
	for {
		answer, _ := c.t.opts.Memory.Recall(c.name)
		if !answer.Deleted {
			return answer, answer.Status != 0
		}
		c.name = Nonce(NonceParts{Key: c.name})
	}
}

// event returns the position of the event that the call belongs to, 0 for none.
func (c *call) event() uint64 {
	if c.attempt == nil {
		return 0
	}
	return c.attempt.event
}

// runOnce is run for a call that may have been answered before.
func (c *call) runOnce() (res *http.Response, err error) {
	switch {
	case c.route.Method == http.MethodDelete && c.t.opts.Memory != nil:
		return c.runDelete()
	case c.name == "":
		return c.run()
	case c.covered:
		res, err = c.runCovered()
	default:
		res, err = c.runDetached()
	}
	if c.series != "" && !succeeded(res, err) {
		c.sequence().failed(c.route.Method, c.series, c.sum, c.first)
	}
	return res, err
}

func succeeded(res *http.Response, err error) bool { return err == nil && res.StatusCode/100 == 2 }

// runDelete marks the answers that tell of the deleted object.
func (c *call) runDelete() (*http.Response, error) {
	res, err := c.run()
	object := deleted(c.route, c.path)
	if succeeded(res, err) && (c.attempt.holds(object) || c.t.opts.Memory.Has(object)) {
		_, answers := c.attempt.take()
		awaitStored(c.t.remember(c.event(), answers, object))
	}
	return res, err
}

// runCovered sends a request whose repeat Discord recognizes, and holds the answer back.
func (c *call) runCovered() (*http.Response, error) {
	if answer, ok := c.recall(); ok {
		closeBody(c.out)
		return c.replay(answer)
	}
	res, err := c.run()
	switch {
	case c.attempt == nil, err == nil && res.Header.Get(HeaderReplayed) != "":
	case succeeded(res, err):
		c.attempt.hold(c.t, c.read(res))
	case c.sent && c.route.CreateMessage() && (err != nil || res.StatusCode >= 500):
		// The outcome is unknown. This keeps the message for the event, if the gateway tells of one.
		c.attempt.hold(c.t, Remembered{Name: c.name, Request: c.sum})
	}
	return res, err
}

// runDetached sends a request that would act twice, and stores its answer. Once on the wire it outlasts its caller.
func (c *call) runDetached() (*http.Response, error) {
	ctx := c.original.Context()
	release, err := c.t.enter(ctx, &c.t.underway, c.name, c.route.Key, c.event())
	if err != nil {
		closeBody(c.out)
		return nil, err
	}
	if c.attempt == nil { // the caller may come from another node, which is ahead of this one
		if err := c.t.opts.Memory.Sync(ctx); err != nil {
			release()
			closeBody(c.out)
			return nil, fmt.Errorf("%w: %w", ErrMemory, err)
		}
	}
	if answer, ok := c.recall(); ok {
		res, err := c.replay(answer)
		if err != nil || res.StatusCode != http.StatusNotFound {
			release()
			closeBody(c.out)
			return res, err
		}
		drain(res) // the webhook is gone, of which no event tells
		awaitStored(c.t.remember(c.event(), nil, answer.Object))
		c.recall()
	}
	done := make(chan outcome, 1)
	c.onWire = make(chan struct{}, 1)
	c.attempt.begin()
	go func() { // it ends finishWithin after ctx, or else with Close
		defer release()
		c.finish(done)
	}()
	select {
	case o := <-done:
		return o.res, o.err
	case <-ctx.Done():
	}
	select {
	case o := <-done: // it wasn't on the wire, so it has ended too. Its error tells whether it waited for a limit
		return o.res, o.err
	case <-c.onWire:
		return nil, ctx.Err()
	}
}

// sending records that the call is on the wire, until it calls the result.
func (c *call) sending() (end func()) {
	c.sent = true
	select {
	case c.onWire <- struct{}{}:
	default:
	}
	return func() {
		select {
		case <-c.onWire:
		default:
		}
	}
}

// outcome is the result of a RoundTrip.
type outcome struct {
	res *http.Response
	err error
}

// finish sends the request, reports its outcome to done, and returns when its answer is stored.
func (c *call) finish(done chan<- outcome) {
	wire, cancel := context.WithCancel(context.WithoutCancel(c.original.Context()))
	defer cancel()
	defer context.AfterFunc(c.original.Context(), func() { time.AfterFunc(finishWithin, cancel) })()
	c.out = c.out.WithContext(wire)
	res, err := c.runProtected()
	if err == nil {
		c.sending() // its body may take any time
	}
	switch {
	case succeeded(res, err):
		stored := c.t.remember(c.event(), []Remembered{c.read(res)}, "")
		awaitStored(stored)
		defer func() { <-stored }()
	case err == nil:
		drain(res) // it can't be read after cancel
	}
	c.attempt.end()
	done <- outcome{res, err}
}

// runProtected is run outside of the caller's goroutine, where nothing else would recover from a panic of its Sender.
func (c *call) runProtected() (res *http.Response, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("rest: %s: panic: %v", c.route.Key, p)
		}
	}()
	return c.run()
}

// read returns what is remembered of a successful answer. The answer can still be read, from memory.
func (c *call) read(res *http.Response) Remembered {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxBody))
	_ = res.Body.Close()
	res.Body = io.NopCloser(bytes.NewReader(body))
	if err != nil { // the caller doesn't learn what was created, as if the answer had been lost
		res.Body = prefixed{io.MultiReader(bytes.NewReader(body), failingReader{err}), res.Body}
		return Remembered{Name: c.name, Request: c.sum}
	}
	object := created(c.route, c.path, body)
	if len(body) > maxRemembered || c.route.createsWebhook() { // a webhook's token must not reach the disks
		body = fmt.Appendf(nil, `{"id":"%d"}`, gjson.GetBytes(body, "id").Uint())
	}
	return Remembered{Name: c.name, Status: res.StatusCode, Body: body, Object: object, Request: c.sum}
}

// failingReader repeats the error with which a body broke off.
type failingReader struct{ err error }

// Read implements io.Reader.
func (r failingReader) Read([]byte) (int, error) { return 0, r.err }

// replay returns a remembered answer as if Discord had just given it.
func (c *call) replay(answer Remembered) (*http.Response, error) {
	if answer.Request != 0 && c.sum != 0 && answer.Request != c.sum {
		c.warnDiffers()
	}
	if c.covered && c.attempt != nil && answer.Object == "" && c.route.CreateMessage() {
		// The gateway has told it. Such an answer expires unless the attempt stores it.
		answer.Object = created(c.route, c.path, answer.Body)
		c.attempt.hold(c.t, answer)
	}
	if c.route.createsWebhook() {
		req, err := http.NewRequestWithContext(c.original.Context(), http.MethodGet, answer.Object, nil)
		if err != nil {
			return nil, err
		}
		return c.t.RoundTrip(req)
	}
	header := http.Header{HeaderReplayed: {"true"}}
	if len(answer.Body) > 0 {
		header.Set("Content-Type", "application/json")
		header.Set("Content-Length", strconv.Itoa(len(answer.Body)))
	}
	return &http.Response{
		Status: strconv.Itoa(answer.Status) + " " + http.StatusText(answer.Status), StatusCode: answer.Status,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: header, Request: c.original,
		Body: io.NopCloser(bytes.NewReader(answer.Body)), ContentLength: int64(len(answer.Body)),
	}, nil
}

func (c *call) warnDiffers() {
	log := c.t.opts.Logger
	route := c.route.Key
	at := logthrottle.Now()
	if c.attempt != nil {
		log = log.With(zap.String("handler", c.attempt.handler), zap.Uint64("pos", c.attempt.event))
	}
	c.t.differing.Add(route, func(times int) {
		log.Warn("a repeated request has a different body than the first one; "+
			"botnode doesn't send it again, and returns the first response",
			zap.String("code", "request_differs"), zap.String("route", route), zap.Int("times", times), at,
			zap.String("hint", "if these are two separate requests, give each its own idempotency key"))
	})
}
