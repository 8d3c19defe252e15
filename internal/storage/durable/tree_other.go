//go:build !linux

package durable

import "errors"

// syncFileSystem fails, since only Linux waits for the sync of a whole file system, and reports its errors.
func syncFileSystem(string) error { return errors.ErrUnsupported }
