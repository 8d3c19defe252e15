//go:build unix

package demo

import (
	"os"
	"syscall"
)

// endSignals end the demo cleanly. They include SIGPIPE, or `botnode demo | head` would leave its folder behind.
var endSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE}
