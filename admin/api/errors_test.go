package api

import (
	"errors"
	"slices"
	"testing"
)

// TestEveryCodeHasAnError: users of the client can't import package errs.
func TestEveryCodeHasAnError(t *testing.T) {
	exported := []error{
		ErrBadRequest, ErrBotRequired, ErrUnauthorized, ErrForbidden, ErrTooManyTries, ErrUnknownBot,
		ErrUnknownNode, ErrUnknownShard, ErrNotFound, ErrConflict, ErrRefused, ErrNotInCluster,
		ErrNotReady, ErrNotHealthy, ErrNoQuorum, ErrUnknownOutcome, ErrUnreachable,
	}
	for _, code := range Codes() {
		matches := func(err error) bool { return errors.Is(&APIError{Code: code}, err) }
		if code != "internal" && !slices.ContainsFunc(exported, matches) {
			t.Errorf("no error of this package matches the code %s", code)
		}
	}
}
