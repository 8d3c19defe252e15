//go:build !linux

package gateway

import "syscall"

// boundUnacked does nothing here: unacknowledged data is left to the kernel's own timeout and the zombie rule.
func boundUnacked(string, string, syscall.RawConn) error { return nil }
