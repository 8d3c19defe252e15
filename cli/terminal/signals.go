package terminal

import (
	"os"
	"os/signal"
	"syscall"
)

// StopSignals returns the signals at which a command that runs a bot has to stop gracefully. As a side effect, from
// this call on neither SIGHUP nor a closed pipe kills the process.
//
// SIGHUP is a stop signal only in a terminal, where it means that the user has gone. A service gets SIGHUP from tools
// that rotate logs, and wouldn't be restarted after a graceful stop.
func StopSignals() []os.Signal {
	stop := []os.Signal{syscall.SIGTERM, os.Interrupt}
	unread := make(chan os.Signal, 1) // not signal.Ignore, whose effect workers would inherit
	signal.Notify(unread, syscall.SIGPIPE)
	if signal.Ignored(syscall.SIGHUP) { // by nohup
		return stop
	}
	signal.Notify(unread, syscall.SIGHUP)
	if terminal, err := os.Open("/dev/tty"); err == nil {
		_ = terminal.Close()
		stop = append(stop, syscall.SIGHUP)
	}
	return stop
}

// Notify delivers the signals that end a node.
func Notify() (<-chan os.Signal, func()) {
	c := make(chan os.Signal, 2)
	signal.Notify(c, StopSignals()...)
	return c, func() { signal.Stop(c) }
}
