package api

import "github.com/botnode/botnode/internal/operator/errs"

// The errors of a Client, for errors.Is, each with its code.
var (
	ErrBadRequest     = errs.ErrBadRequest     // bad_request: a parameter or the body is invalid
	ErrBotRequired    = errs.ErrBotRequired    // bot_required: the cluster has several bots; set Client.Bot
	ErrUnauthorized   = errs.ErrUnauthorized   // unauthorized: the token is missing or invalid
	ErrForbidden      = errs.ErrForbidden      // forbidden: the token lacks the right
	ErrTooManyTries   = errs.ErrTooManyTries   // too_many_tries: too many invalid tokens from this address
	ErrUnknownBot     = errs.ErrUnknownBot     // unknown_bot
	ErrUnknownNode    = errs.ErrUnknownNode    // unknown_node
	ErrUnknownShard   = errs.ErrUnknownShard   // unknown_shard
	ErrNotFound       = errs.ErrNotFound       // not_found
	ErrConflict       = errs.ErrConflict       // conflict: a version or revision has changed
	ErrRefused        = errs.ErrRefused        // refused: not possible in the cluster's current state
	ErrNotInCluster   = errs.ErrNotInCluster   // not_in_cluster: the node is idle or joining
	ErrNotReady       = errs.ErrNotReady       // not_ready
	ErrNotHealthy     = errs.ErrNotHealthy     // not_healthy
	ErrNoQuorum       = errs.ErrNoQuorum       // no_quorum: no leader, or no majority responds
	ErrUnknownOutcome = errs.ErrUnknownOutcome // unknown_outcome: the command may or may not have happened
	ErrUnreachable    = errs.ErrUnreachable    // unreachable: nothing was done
)

// APIError is a node's error response. Its fields are Status (HTTP's), Code, Message, Hint and Retryable.
type APIError = errs.APIError //nolint:revive // the name is released

// HintError is an error (Err) with a hint what to do about it (Hint).
type HintError = errs.HintError

// The results of ExitCode.
const (
	ExitDone    = errs.ExitDone
	ExitFailed  = errs.ExitFailed
	ExitUnknown = errs.ExitUnknown
	ExitUsage   = errs.ExitUsage
)

// WithHint adds a hint to an error.
func WithHint(err error, hint string) error { return errs.WithHint(err, hint) }

// Hint returns what to do about an error, or "".
func Hint(err error) string { return errs.Hint(err) }

// Codes returns every code that an error response can carry.
func Codes() []string { return errs.Codes() }

// ExitCode returns the exit code of a command that ends with err.
func ExitCode(err error) int { return errs.ExitCode(err) }
