//go:build !linux

package freebind

import "syscall"

// Control is for net.ListenConfig. It does nothing here, so the bind of a missing address fails.
func Control(_, _ string, _ syscall.RawConn) error { return nil }
