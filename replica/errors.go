package replica

import "errors"

// Errors of a replica, wrapped with their cause.
var (
	ErrUnknownBot     = errors.New("no such bot")
	ErrNotInCluster   = errors.New("not in a cluster yet") // idle or joining
	ErrNoQuorum       = errors.New("no quorum")            // no leader, or no majority answers
	ErrUnknownOutcome = errors.New("outcome unknown")      // may or may not have happened
	ErrConflict       = errors.New("conflict")             // a version or revision has changed
	ErrRefused        = errors.New("refused")
	ErrBadRequest     = errors.New("bad request")
	// ErrFenced means that something a write depends on, such as a lock, has another holder by now. It comes with
	// ErrRefused.
	ErrFenced = errors.New("fenced")
)
