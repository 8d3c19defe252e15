//go:build !unix

package crash

// Abort does nothing here: the system has no signals and no core files.
func Abort() error { return nil }
