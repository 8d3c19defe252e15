package store

import (
	"errors"
	"fmt"
)

// ErrDamaged says that a directory doesn't hold what was written to it. The node must not run from it: it may have
// acknowledged the entries or cast the vote that is now missing.
var ErrDamaged = errors.New("the data directory is damaged")

// ErrBelowDamagedSnapshot says that both the newest snapshot and the log above an older one are damaged.
var ErrBelowDamagedSnapshot = errors.New(
	"the newest snapshot is unreadable, " +
		"and an older one can't be used because a Raft log entry after it is unreadable too")

// The parts of a directory that can be damaged.
const (
	PartLog      = "log"
	PartSnapshot = "snapshot"
	PartVote     = "vote"
)

// DamageError names the damaged part of a directory and the symptom. It matches ErrDamaged.
type DamageError struct {
	Part string
	Err  error
}

// Error implements error.
func (e *DamageError) Error() string { return fmt.Sprintf("%v: %s: %v", ErrDamaged, e.Part, e.Err) }

// Unwrap returns ErrDamaged and the cause.
func (e *DamageError) Unwrap() []error { return []error{ErrDamaged, e.Err} }

// Damaged wraps a non-nil err in a DamageError. A failure of the system, such as a full disk, is no evidence of damage
// and is returned unchanged.
func Damaged(part string, err error) error {
	if err == nil || isSystemError(err) {
		return err
	}
	return &DamageError{part, err}
}
