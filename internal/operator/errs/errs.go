// Package errs has the errors that reach an operator, and the one table that gives each its code, HTTP status, exit
// code and default hint. Package admin/api exports them to the users of the client.
package errs

import "errors"

// The errors of the API. The table in this package maps each to an HTTP status, a stable code and an exit code.
var (
	ErrUnknownBot     = errors.New("no such bot")
	ErrUnknownNode    = errors.New("no such node")
	ErrUnknownShard   = errors.New("no such shard")
	ErrNotFound       = errors.New("not found")
	ErrBadRequest     = errors.New("bad request")
	ErrRefused        = errors.New("refused")
	ErrConflict       = errors.New("conflict")                         // a version or revision has changed
	ErrNoQuorum       = errors.New("no quorum")                        // no leader, or no majority answers
	ErrUnknownOutcome = errors.New("outcome unknown")                  // may or may not have happened
	ErrNotInCluster   = errors.New("the node is not in a cluster yet") // idle or joining
	ErrNotReady       = errors.New("not ready")
)

// Errors of the admin API's client and server.
var (
	// ErrUnreachable means that nothing was done: the node can't be reached.
	ErrUnreachable = errors.New("the node can't be reached")
	// ErrUnauthorized means that the token is missing or wrong.
	ErrUnauthorized = errors.New("the admin token is missing or invalid")
	// ErrForbidden means that the token may not do this.
	ErrForbidden = errors.New("permission denied")
	// ErrTooManyTries means that an address has shown too many wrong tokens.
	ErrTooManyTries = errors.New("too many wrong tokens from this address")
	// ErrBotRequired means that there are several bots and none was named.
	ErrBotRequired = errors.New("the cluster has several bots: specify one")
	// ErrNotHealthy is returned by a check that found problems.
	ErrNotHealthy = errors.New("not healthy")
	// ErrInsecureBind rejects serving the API beyond loopback without a token.
	ErrInsecureBind = errors.New("refusing to serve the admin API on a non-loopback address without a token")
	// ErrPlainBind rejects serving the API beyond loopback without TLS, which would expose tokens.
	ErrPlainBind = errors.New("refusing to serve the admin API on a non-loopback address without TLS")
)

// HintError is an error with a hint what to do about it.
type HintError struct {
	Err  error
	Hint string
}

// Error implements error.
func (e *HintError) Error() string { return e.Err.Error() }

// Unwrap returns the error that the hint is for.
func (e *HintError) Unwrap() error { return e.Err }

// WithHint adds a hint to an error.
func WithHint(err error, hint string) error { return &HintError{Err: err, Hint: hint} }

// Hint returns what to do about an error, or "".
func Hint(err error) string {
	if h, ok := errors.AsType[*HintError](err); ok {
		return h.Hint
	}
	if e, ok := errors.AsType[*APIError](err); ok {
		return e.Hint
	}
	return ""
}
