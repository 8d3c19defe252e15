//go:build !linux

package crash

import "errors"

// LockProgram is only implemented for Linux.
func LockProgram() error { return errors.ErrUnsupported }
