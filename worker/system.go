package worker

import (
	"context"
	"net"
	"syscall"

	"github.com/botnode/botnode/internal/network/rawio"
)

// System is what a supervisor needs from its machine. A test on a virtual clock implements it with scripted programs in
// place of processes.
type System interface {
	// Listen opens the port at which the supervisor's own node serves the worker, and DialContext connects to that
	// port.
	Listen(network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	// Launch starts a copy, which is one run of the worker's program. The copy reaches its node at url, and
	// authenticates there with key. The caller has to call Kill in the end.
	Launch(at *Place, url, key string) (Program, error)
	// LaunchExec is Launch for an operator's command. Of e, it reads the command, the key, Env, the streams and Output.
	LaunchExec(at *Place, url string, e *Exec) (Program, error)
}

// Program is a copy that a System has started: a first process, and all processes that descend from it. Pause and
// Resume are never called at the same time, nor during Kill.
type Program interface {
	// PID returns the id of the first process, which is also the id of the process group.
	PID() int
	// Exited returns a channel that is closed when the first process has ended.
	Exited() <-chan struct{}
	Pause()
	Resume()
	// LastLines returns the last few lines that the program has printed, joined into one line.
	LastLines() string
	// Consumption measures all processes.
	Consumption() Consumption
	// LackOfMemory returns the reason for the end of one of the processes, if one has just ended for lack of memory.
	LackOfMemory() string
	// Terminate sends SIGTERM, and waits for the end of all processes. It fails if ctx ends first.
	Terminate(ctx context.Context) error
	// Kill ends the processes that are left, and frees what the program holds. It fails if ctx ends first.
	Kill(ctx context.Context) (Exit, error)
}

// Exit says how the first process of a Program has ended.
type Exit struct {
	// Code is the exit code, or -1 if a signal has ended the process.
	Code int
	// Signal is the number of that signal, or 0.
	Signal int
	// Status is the same in words, such as "exit status 1".
	Status string
	// LastErrors are the last lines of the program's standard error, if they may explain its end.
	LastErrors string
	// Stack is a longer part of that output, from which the stack of the error is taken.
	Stack string
	// Jobs counts the processes that the command of an Exec has left in the background.
	Jobs int
	// LackOfMemory is the reason for the end, with its cure, if there is evidence that the program has lacked memory.
	LackOfMemory string
}

// endingSignal returns the signal that has ended the program, or 0. A shell or npm reports its child's signal as an
// exit code.
func (e *Exit) endingSignal() syscall.Signal {
	const lastSignal = 31
	if n := e.Code - exitSignalBase; n > 0 && n <= lastSignal {
		return syscall.Signal(n)
	}
	return syscall.Signal(e.Signal)
}

// ListenOnLoopback opens a port that the copies can reach.
func (o *Options) ListenOnLoopback() (net.Listener, error) {
	system := o.System
	if system == nil {
		system = &operatingSystem{}
	}
	return system.Listen("tcp", "127.0.0.1:0")
}

// operatingSystem is the real System: it runs the supervisor's command as a process.
type operatingSystem struct {
	net.Dialer
	s *Supervisor
}

// Listen implements System.
func (*operatingSystem) Listen(network, addr string) (net.Listener, error) {
	ln, err := net.Listen(network, addr)
	return rawio.WrapListener(ln), err
}

// DialContext implements System.
func (o *operatingSystem) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := o.Dialer.DialContext(ctx, network, addr)
	return rawio.Wrap(c), err
}

// Launch implements System.
func (o *operatingSystem) Launch(at *Place, url, key string) (Program, error) {
	if err := o.s.addons.write(); err != nil {
		return nil, err
	}
	cmd, err := o.s.copyCommand(at, url, key)
	if err != nil {
		return nil, err
	}
	return launchCommand(cmd, &o.s.o, at, key)
}

// LaunchExec implements System.
func (o *operatingSystem) LaunchExec(at *Place, url string, e *Exec) (Program, error) {
	cmd := o.s.command(e.Command, at, url, e.Key)
	cmd.Env = append(append(cmd.Env, e.Env...), envExec+"=1")
	if e.Stdin != nil {
		cmd.Stdin = e.Stdin
		cmd.Stdout = e.Stdout
		cmd.Stderr = e.Stderr
	}
	return launchCommand(cmd, &Options{Output: e.Output, Hide: o.s.o.Hide}, at, e.Key)
}
