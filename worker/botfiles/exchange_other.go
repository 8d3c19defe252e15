//go:build !linux && !darwin

package botfiles

import "errors"

// exchange would swap what is at two locations in one step, which this system can't. So releases get links.
func exchange(string, string) error { return errors.ErrUnsupported }
