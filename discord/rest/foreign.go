package rest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// This file has what only the proxy needs, which forwards requests that its clients have made.

// WithWaitUntil returns a context whose requests wait for limits no later than until; the answer may take
// longer. A request that would have to wait longer fails at once with a [RateLimitError].
func WithWaitUntil(ctx context.Context, until time.Time) context.Context {
	return context.WithValue(ctx, waitKey, until)
}

// waitUntil returns the moment of WithWaitUntil, or zero.
func waitUntil(ctx context.Context) time.Time {
	until, _ := ctx.Value(waitKey).(time.Time)
	return until
}

// WithTryTimeout returns a context whose requests fail if Discord takes longer than d for one try. The time in which a
// request waits to be sent doesn't count.
func WithTryTimeout(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, tryTimeoutKey, d)
}

// transmitInTime is transmit within the time of WithTryTimeout. That time applies to the response's header, and anew
// to each read of the body, since a caller may be slow to read.
func (t *RoundTripper) transmitInTime(req *http.Request) (*http.Response, error) {
	timeout, ok := req.Context().Value(tryTimeoutKey).(time.Duration)
	if !ok {
		return t.transmit(req)
	}
	ctx, cancel := context.WithCancel(req.Context())
	timer := time.AfterFunc(timeout, cancel)
	res, err := t.transmit(req.WithContext(ctx))
	if hasTimedOut := !timer.Stop(); hasTimedOut && err != nil {
		err = context.DeadlineExceeded
	}
	if err != nil {
		cancel()
		return nil, err
	}
	res.Body = &timedBody{ReadCloser: res.Body, timeout: timeout, timer: timer, cancel: cancel}
	return res, nil
}

// timedBody is a response's body whose request is canceled when a read takes too long, or when the body is closed.
type timedBody struct {
	io.ReadCloser
	timeout time.Duration
	timer   *time.Timer // calls cancel; it runs only during a read
	cancel  context.CancelFunc
}

// Read implements io.Reader.
func (b *timedBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	n, err := b.ReadCloser.Read(p)
	if hasTimedOut := !b.timer.Stop(); hasTimedOut && errors.Is(err, context.Canceled) {
		err = context.DeadlineExceeded
	}
	return n, err
}

// Close implements io.Closer.
func (b *timedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// CallerRetries returns a context for the requests of a library that has its own rules for failures, and so gets
// Discord's answers as they are, also a 429. Such a request doesn't wait for the end of a ban or sublimit, and is sent
// to a webhook that is gone. Its route is paused only while invalid requests are running out. It is repeated only after
// the one failure that the libraries don't repeat: see HungUp.
func CallerRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, callerRetriesKey, true)
}

// WithoutBotToken returns a context whose requests don't get the bot's token, even if they have no Authorization.
func WithoutBotToken(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutBotTokenKey, true)
}

// HungUp reports whether an error says that Discord has closed the connection in place of an answer.
func HungUp(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// IsLost reports whether an error says that a request was sent, and that no answer has come.
func IsLost(err error) bool {
	_, isLost := errors.AsType[lostError](err)
	return isLost
}

// lostError marks an error for IsLost.
type lostError struct{ error }

func (e lostError) Unwrap() error { return e.error }

// AddNonce puts a nonce and enforce_nonce into the body of a Create Message request, JSON or a form, and
// makes the body repeatable. It reads the body into memory. The body stays unchanged if it has its own
// nonce, has enforce_nonce: false, or can't be parsed. safe reports whether the message appears once even
// if it is sent twice.
func AddNonce(req *http.Request, nonce string) (safe bool, err error) {
	return addNonce(req, fixed(nonce, false))
}

// AddNonceForm is AddNonce for a streamed form, which it copies to dst with the same boundary. Files are
// not held in memory.
func AddNonceForm(dst io.Writer, src io.Reader, boundary, nonce string) (safe bool, err error) {
	return copyForm(dst, src, boundary, fixed(nonce, false))
}

// SetNonce is like AddNonce, but replaces the body's own nonce and enforce_nonce.
func SetNonce(req *http.Request, nonce string) (safe bool, err error) {
	return addNonce(req, fixed(nonce, true))
}

// SetNonceForm is like AddNonceForm, but replaces the form's own nonce and enforce_nonce.
func SetNonceForm(dst io.Writer, src io.Reader, boundary, nonce string) (safe bool, err error) {
	return copyForm(dst, src, boundary, fixed(nonce, true))
}

func fixed(nonce string, replace bool) nonceSource {
	return nonceSource{next: func() string { return nonce }, replace: replace}
}
