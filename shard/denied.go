package shard

import "errors"

// deniedError is the failure of a handler whose request Discord has refused because of a guild's or a user's settings,
// such as a missing permission.
type deniedError struct{ error }

func (e deniedError) Unwrap() error { return e.error }

// Denied marks a handler's error as caused by a guild or a user, not by the bot. If the event is given up, its dead
// letter is marked as refused: see fsm.RefusedMark.
func Denied(err error) error { return deniedError{err} }

// IsDenied reports whether Denied has marked an error.
func IsDenied(err error) bool { return errors.As(err, new(deniedError)) }
