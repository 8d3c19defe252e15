package errs

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
)

// The exit codes of the command line.
const (
	ExitDone    = 0
	ExitFailed  = 1 // refused or failed
	ExitUsage   = 2 // usage, or configuration that a restart can't cure
	ExitUnknown = 3 // unreachable, no quorum, outcome unknown: scripts may retry
)

// Kind is one row of the table of errors.
type Kind struct {
	Err       error
	Status    int
	Code      string
	Retryable bool
	Exit      int
	Hint      string // default for an error without its own hint
}

const hintQuorum = "`botnode status` shows which nodes are missing"

// kinds maps errors to HTTP statuses, codes and exit codes. The first row that
// an error matches counts; docs/errors.md explains every code.
var kinds = []Kind{
	{ErrUnauthorized, http.StatusUnauthorized, "unauthorized", false, ExitFailed, ""},
	{ErrForbidden, http.StatusForbidden, "forbidden", false, ExitFailed, ""},
	{ErrTooManyTries, http.StatusTooManyRequests, "too_many_tries", true, ExitUnknown, ""},
	{ErrBotRequired, http.StatusBadRequest, "bot_required", false, ExitUsage, ""},
	{ErrBadRequest, http.StatusBadRequest, "bad_request", false, ExitUsage, ""},
	{ErrUnknownBot, http.StatusNotFound, "unknown_bot", false, ExitFailed, ""},
	{ErrUnknownNode, http.StatusNotFound, "unknown_node", false, ExitFailed, ""},
	{ErrUnknownShard, http.StatusNotFound, "unknown_shard", false, ExitFailed, ""},
	{ErrNotFound, http.StatusNotFound, "not_found", false, ExitFailed, ""},
	{ErrConflict, http.StatusPreconditionFailed, "conflict", false, ExitFailed, ""},
	{ErrNotInCluster, http.StatusConflict, "not_in_cluster", false, ExitFailed,
		"first run `botnode setup` again, or without setup `botnode join PEER`"},
	{ErrNotReady, http.StatusServiceUnavailable, "not_ready", true, ExitUnknown, ""},
	{ErrRefused, http.StatusConflict, "refused", false, ExitFailed, ""},
	{ErrUnknownOutcome, http.StatusGatewayTimeout, "unknown_outcome", true, ExitUnknown, hintQuorum},
	{ErrNoQuorum, http.StatusServiceUnavailable, "no_quorum", true, ExitUnknown, hintQuorum},
	{ErrUnreachable, http.StatusBadGateway, "unreachable", true, ExitUnknown, ""},
	{ErrNotHealthy, http.StatusServiceUnavailable, "not_healthy", true, ExitFailed, ""},
	{context.DeadlineExceeded, http.StatusGatewayTimeout, "unknown_outcome", true, ExitUnknown, ""},
	{context.Canceled, http.StatusServiceUnavailable, "unknown_outcome", true, ExitUnknown, ""},
}

// internal is the kind of an error that the table doesn't know.
var internal = Kind{nil, http.StatusInternalServerError, "internal", false, ExitFailed, ""}

// Kinds returns the table.
func Kinds() []Kind { return slices.Clone(kinds) }

func kindOf(err error) Kind {
	for _, k := range kinds {
		if errors.Is(err, k.Err) {
			return k
		}
	}
	return internal
}

// Codes returns every code that an answer of the API can carry.
func Codes() []string {
	codes := []string{internal.Code}
	for _, k := range kinds {
		codes = append(codes, k.Code)
	}
	return codes
}

// ExitCode returns the exit code of a command that ends with err.
func ExitCode(err error) int {
	if err == nil {
		return ExitDone
	}
	return kindOf(err).Exit
}

// APIError is an error as the API writes it and the client reads it.
type APIError struct {
	Status    int    `json:"-"`
	Code      string `json:"code"`
	Message   string `json:"message"`
	Hint      string `json:"hint"`
	Retryable bool   `json:"retryable"`
}

// Error implements error.
func (e *APIError) Error() string { return e.Message }

// Is reports whether target is the sentinel that e's code stands for, so that
// errors.Is gives the same on both sides of the API.
func (e *APIError) Is(target error) bool {
	for _, k := range kinds {
		if k.Code == e.Code {
			return k.Err == target
		}
	}
	return false
}

// ToAPI describes err for an answer.
func ToAPI(err error) *APIError {
	if e, ok := errors.AsType[*APIError](err); ok {
		return e
	}
	k := kindOf(err)
	return &APIError{
		Status: k.Status, Code: k.Code, Message: err.Error(), Hint: cmp.Or(Hint(err), k.Hint), Retryable: k.Retryable,
	}
}
