package replica

import (
	"errors"

	"github.com/botnode/botnode/internal/operator/errs"
)

// Errors of a replica, wrapped with their cause.
var (
	ErrUnknownBot     = errs.ErrUnknownBot
	ErrNotInCluster   = errs.ErrNotInCluster   // idle or joining
	ErrNoQuorum       = errs.ErrNoQuorum       // no leader, or no majority answers
	ErrUnknownOutcome = errs.ErrUnknownOutcome // may or may not have happened
	ErrConflict       = errs.ErrConflict       // a version or revision has changed
	ErrRefused        = errs.ErrRefused
	ErrBadRequest     = errs.ErrBadRequest
	// ErrFenced means that something a write depends on, such as a lock, has another holder by now. It comes with
	// ErrRefused.
	ErrFenced = errors.New("fenced")
)
