package worker

import (
	"context"
	"net"
)

// System is what a supervisor needs from its machine. A test on a virtual clock has one of its own, with scripted
// programs in place of processes.
type System interface {
	// Listen opens the port at which its own node serves the copies, and DialContext connects to it.
	Listen(network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	// Launch starts a copy, which reaches its node at url and shows key there. The caller has to call Kill.
	Launch(at *Place, url, key string) (Program, error)
}

// Program is a copy that a System has started. Pause and Resume are never called at the same time, nor during Kill.
type Program interface {
	// PID is the id of its first process, and of the group of its processes.
	PID() int
	// Exited is closed when its first process has ended.
	Exited() <-chan struct{}
	Pause()
	Resume()
	// LastLines returns the last few lines that it has printed, as one.
	LastLines() string
	// Terminate sends SIGTERM, and waits for the end of all its processes. It fails if ctx ends before.
	Terminate(ctx context.Context) error
	// Kill ends the processes that are left, and frees what the program holds. It fails if ctx ends before they do.
	Kill(ctx context.Context) (Exit, error)
}

// Exit says how the first process of a Program has ended.
type Exit struct {
	// Code is its exit code, or -1 if a signal has ended it.
	Code int
	// Status is the same in words, such as "exit status 1".
	Status string
	// LastErrors are the last lines of its standard error, if they may explain its end. Stack has more of that output.
	LastErrors, Stack string
}

// ListenOnLoopback opens a port that the copies can reach.
func (o *Options) ListenOnLoopback() (net.Listener, error) {
	system := o.System
	if system == nil {
		system = &operatingSystem{}
	}
	return system.Listen("tcp", "127.0.0.1:0")
}

// operatingSystem is the System that runs the supervisor's command.
type operatingSystem struct {
	net.Dialer
	s *Supervisor
}

// Listen implements System.
func (*operatingSystem) Listen(network, addr string) (net.Listener, error) {
	return net.Listen(network, addr)
}

// Launch implements System.
func (o *operatingSystem) Launch(at *Place, url, key string) (Program, error) {
	if err := o.s.addons.write(); err != nil {
		return nil, err
	}
	return launchCommand(o.s.command(at, url, key), &o.s.o, at, key)
}
