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

	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// An event may run again after a crash, and a client may repeat a request. This file keeps such a repeat from creating
// something twice. A request that creates something gets a name that its repeats have too, and Discord's answer is
// remembered under that name. docs/design/answers.md explains the scheme.
//
// A call is one request. Its attempt is the run of a handler that makes it; a client's call has no attempt, and brings
// a name of its own. An attempt numbers its calls within each series, such as the posts to one channel. So the second
// post has the same name in every run of the event. Memory is the cluster's store of the answers. A call is safe if
// sending it twice does no harm.

// HeaderReplayed is set in an answer that comes from Options.Memory.
const HeaderReplayed = "Botnode-Replayed"

// ErrMemory is returned, without anything being sent, if it can't be found out whether a request is a repeat.
var ErrMemory = errors.New("rest: can't check with the cluster whether this request was already sent")

const (
	// finishWithin is how long a request that has been sent may still wait for its answer after its caller has given
	// up.
	finishWithin = 30 * time.Second
	// maxRemembered bounds the body of a remembered answer. Of a longer body only the id is remembered.
	maxRemembered = 256 << 10
)

// once is the part of a call that keeps it from taking effect twice.
type once struct {
	// name is what the call's answer is remembered under. It is "" if the call is sent each time.
	name string
	// firstName is the name that the call had at first. name differs if the created object was deleted: see recall.
	firstName string
	// sum is a hash of the body: see bodyHash and content.hash.
	sum uint64
	// discordDedupes means that Discord itself recognizes a repeat for a while.
	discordDedupes bool
	// series is the series of calls in which the attempt has numbered this one; "" if it hasn't.
	series string
	// sent means that the call has been sent at least once.
	sent bool
	// onWire is nil unless the call may outlast its caller. It holds a value while the call waits for Discord.
	onWire chan struct{}
}

// identify gives a message its nonce, and a request that creates something its name.
func (c *call) identify() (err error) {
	given, _ := c.original.Context().Value(nameKey).(string)
	canBeNamed := c.attempt != nil || given != ""
	if !c.route.creates() || !canBeNamed {
		return nil
	}
	if c.attempt != nil && c.attempt.byContent {
		return c.identifyByContent()
	}
	attemptLacksEvent := c.attempt != nil && c.attempt.event == 0
	remembers := c.t.opts.Memory != nil && !attemptLacksEvent
	if remembers {
		c.sum = bodyHash(c.out)
	}
	switch {
	case c.attempt == nil:
		c.name = given
		c.discordDedupes = c.route.CreateMessage() && c.safe
	case c.route.CreateMessage():
		next := func() string { return c.nameInSeries(c.path) }
		c.discordDedupes, err = addNonce(c.out, nonceSource{next: next, replace: c.attempt.replaceNonces})
		c.safe = c.safe || c.discordDedupes
	default:
		c.discordDedupes = c.route.Callback()
	}
	if !remembers {
		c.name = ""
		return err
	}
	if c.name == "" {
		// The "?" keeps this series apart from the series of the messages that got a nonce. If this call were counted
		// there, the later messages would get other numbers, and so other nonces.
		c.nameInSeries(c.path + "?" + c.out.URL.Query().Encode())
	}
	return err
}

// nameInSeries names the call as the attempt's next one in a series of calls, and returns the name. A key from
// WithNonceKey takes the place of the call's ordinal.
func (c *call) nameInSeries(series string) string {
	a := c.attempt
	p := NonceParts{Bot: a.bot, SID: a.sid, Seq: a.seq, Handler: a.handler, Method: c.route.Method, Route: series}
	if p.Key, _ = c.original.Context().Value(nonceKey).(string); p.Key != "" {
		c.firstName = Nonce(p)
	} else {
		c.series = series
		c.firstName = c.sequence().next(p, c.sum)
	}
	c.name = c.firstName
	if c.t.opts.Memory != nil && c.attempt.event != 0 {
		c.recall()
	}
	return c.name
}

// recall returns the answer that is remembered under the call's name. If the object of that answer was deleted, the
// call gets a new name, because a message's name is its nonce, and Discord refuses the nonce of a deleted message. The
// new name is derived from the old one, so every repeat of the call arrives at the same new name.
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

// runOnce sends a call, unless an earlier run has sent it and its answer is remembered.
func (c *call) runOnce() (res *http.Response, err error) {
	switch {
	case c.route.Method == http.MethodDelete && c.t.opts.Memory != nil:
		return c.runDelete()
	case c.name == "":
		return c.run()
	case c.discordDedupes:
		res, err = c.runDeduped()
	default:
		res, err = c.runDetached()
	}
	if c.series != "" && !succeeded(res, err) {
		c.sequence().failed(c.route.Method, c.series, c.sum, c.firstName)
	}
	return res, err
}

func succeeded(res *http.Response, err error) bool { return err == nil && res.StatusCode/100 == 2 }

// runDelete sends a DELETE. If a remembered answer says that the object was created, it is then marked as deleted.
func (c *call) runDelete() (*http.Response, error) {
	res, err := c.run()
	object := deleted(c.route, c.path)
	if !succeeded(res, err) {
		return res, err
	}
	if c.attempt.holds(object) || c.t.opts.Memory.Has(object) {
		_, answers := c.attempt.take()
		awaitStored(c.t.remember(c.event(), answers, object))
	}
	return res, err
}

// runDeduped sends a request whose repeat Discord itself recognizes. The attempt holds the answer, which is stored only
// if that turns out to be needed: see heldAnswers.
func (c *call) runDeduped() (*http.Response, error) {
	if answer, ok := c.recall(); ok {
		closeBody(c.out)
		return c.replay(answer)
	}
	res, err := c.run()
	wasReplayed := err == nil && res.Header.Get(HeaderReplayed) != ""
	if c.attempt == nil || wasReplayed {
		return res, err
	}
	outcomeUnknown := err != nil || res.StatusCode >= 500
	switch {
	case succeeded(res, err):
		c.attempt.hold(c.t, c.toRemembered(res))
	case c.sent && c.route.CreateMessage() && outcomeUnknown:
		// It is unknown whether the message was created, so hold an answer that has only the name. If the gateway
		// reports the message later, the message becomes that answer, and is kept for as long as the event is.
		c.attempt.hold(c.t, Remembered{Name: c.name, Request: c.sum})
	}
	return res, err
}

// runDetached sends a request whose repeat would take effect again, and stores its answer before the caller gets it.
// Once the request is sent, it goes on even if the caller gives up, so that its answer isn't lost.
func (c *call) runDetached() (*http.Response, error) {
	ctx := c.original.Context()
	endWait := c.delay.waitFor(ForEarlier)
	release, err := c.t.enter(ctx, &c.t.underway, c.name, c.route.Key, c.event())
	endWait()
	if err != nil {
		closeBody(c.out)
		return nil, err
	}
	if c.attempt == nil { // the caller may have sent the request before to another node, which is ahead of this one
		endWait = c.delay.waitFor(ForCluster)
		err := c.t.opts.Memory.Sync(ctx)
		endWait()
		if err != nil {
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
		// The replay has fetched a remembered webhook, and that is gone. No event reports such a deletion, so note it
		// now.
		drain(res)
		awaitStored(c.t.remember(c.event(), nil, answer.Object))
		c.recall()
	}
	if object, isFound := ctx.Value(foundKey).([]byte); isFound {
		defer release()
		return c.adopt(object)
	}
	done := make(chan outcome, 1)
	c.onWire = make(chan struct{}, 1)
	c.attempt.begin()
	go func() { // ends finishWithin after ctx, or else with Close
		defer release()
		c.sendAndStore(done)
	}()
	select {
	case o := <-done:
		return o.res, o.err
	case <-ctx.Done():
	}
	// The caller has given up.
	select {
	case o := <-done: // the request wasn't sent, so it has ended too, and its error says whether it waited for a limit
		return o.res, o.err
	case <-c.onWire: // the request goes on without the caller
		return nil, ctx.Err()
	}
}

// adopt remembers and returns an object as the call's answer: see WithFound.
func (c *call) adopt(object []byte) (*http.Response, error) {
	closeBody(c.out)
	answer := Remembered{Name: c.name, Status: http.StatusOK, Body: object, Object: created(c.route, c.path, object)}
	awaitStored(c.t.remember(c.event(), []Remembered{answer}, ""))
	return c.replay(answer)
}

// sending records that the call is waiting for Discord, until the returned function is called.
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

// sendAndStore sends the request, reports its outcome to done, and returns when its answer is stored.
func (c *call) sendAndStore(done chan<- outcome) {
	wire, cancel := context.WithCancel(context.WithoutCancel(c.original.Context()))
	defer cancel()
	defer context.AfterFunc(c.original.Context(), func() { time.AfterFunc(finishWithin, cancel) })()
	c.out = c.out.WithContext(wire)
	res, err := c.runProtected()
	if err == nil {
		c.sending() // the body may take any time to arrive, and the caller needn't wait for it
	}
	switch {
	case succeeded(res, err):
		stored := c.t.remember(c.event(), []Remembered{c.toRemembered(res)}, "")
		awaitStored(stored)
		defer func() { <-stored }()
	case err == nil:
		drain(res) // the body can't be read any more after cancel
	}
	c.attempt.end()
	done <- outcome{res, err}
}

// runProtected is like run, for use on another goroutine than the caller's. It turns a panic of the request's Sender
// into an error, since nothing else would recover from it there.
func (c *call) runProtected() (res *http.Response, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("rest: %s: panic: %v", c.route.Key, p)
		}
	}()
	return c.run()
}

// toRemembered returns what is remembered of a successful response. The response's body can still be read, from memory.
func (c *call) toRemembered(res *http.Response) Remembered {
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
	if c.discordDedupes && c.attempt != nil && answer.Object == "" && c.route.CreateMessage() {
		// This answer was made from the gateway's MESSAGE_CREATE, and expires unless the attempt stores it for its
		// event.
		answer.Object = created(c.route, c.path, answer.Body)
		c.attempt.hold(c.t, answer)
	}
	if c.route.createsWebhook() { // only the webhook's id is remembered, so fetch the rest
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
