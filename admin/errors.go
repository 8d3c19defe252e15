package admin

import (
	"errors"

	"github.com/botnode/botnode/replica"
)

// The errors of the API. The table in this package maps each to an HTTP status, a stable code and an exit code.
var (
	ErrUnknownBot     = replica.ErrUnknownBot
	ErrUnknownNode    = errors.New("no such node")
	ErrUnknownShard   = errors.New("no such shard")
	ErrNotFound       = errors.New("not found")
	ErrBadRequest     = replica.ErrBadRequest
	ErrRefused        = replica.ErrRefused
	ErrConflict       = replica.ErrConflict       // a version or revision has changed
	ErrNoQuorum       = replica.ErrNoQuorum       // no leader, or no majority answers
	ErrUnknownOutcome = replica.ErrUnknownOutcome // may or may not have happened
	ErrNotInCluster   = replica.ErrNotInCluster   // idle or joining
	ErrNotReady       = errors.New("not ready")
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
