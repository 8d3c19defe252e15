package cli

import (
	"os"
	"os/signal"
	"syscall"
)

// StopSignals returns the signals at which a command that runs a bot has to stop in order. From then on neither SIGHUP
// nor a closed pipe kills the process.
//
// SIGHUP is among them only in a terminal, where it says that the user has gone. A service gets it from tools that
// rotate logs, and wouldn't be restarted after an orderly stop.
func StopSignals() []os.Signal {
	stop := []os.Signal{syscall.SIGTERM, os.Interrupt}
	unread := make(chan os.Signal, 1) // workers would inherit the effect of signal.Ignore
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

// notify delivers the signals that end a node.
func notify() (<-chan os.Signal, func()) {
	c := make(chan os.Signal, 2)
	signal.Notify(c, StopSignals()...)
	return c, func() { signal.Stop(c) }
}
