package terminal

import (
	"fmt"

	"github.com/botnode/botnode/internal/diagnostics/redact"
)

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

func (e ExitError) Error() string { return fmt.Sprintf("exit code %d", e.Code) }

func (e CodedError) Error() string { return e.Err.Error() }

// FileError reports a bad file as a usage error, since a retry won't help.
func FileError(path string, err error) error { return &UsageError{fmt.Errorf("%s: %w", path, err)} }

// UsageError is a mistake in the command line or the configuration. It has its own exit code, because restarting the
// program won't help.
type UsageError struct{ Err error }

// Usagef returns a UsageError.
func Usagef(format string, args ...any) error {
	return &UsageError{fmt.Errorf(format, args...)}
}

// ExitError ends the program with a code of its own and without a message.
type ExitError struct{ Code int }

// CodedError is reported like any error, and has an exit code of its own.
type CodedError struct {
	Err  error
	Code int
}

// HintHidden is for a user who sees [hidden] in the bot's output, or doesn't find a value there.
const HintHidden = "the values of the bot's variables and of its .env appear as " + redact.Hidden +
	"; for one that is no secret, `botnode env plain NAME` ends that"
