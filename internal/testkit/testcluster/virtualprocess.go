//go:build unix

package testcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/process"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

var errKilled = errors.New("killed")

// virtualProcess is a process of Virtual, and the start.Host of its command line.
//
// Go can't stop goroutines. So a process ends by losing its sockets and its log in one instant, and is cleaned up
// afterwards. Its peers and its disk see the same as if a machine had lost its network just before it was killed.
type virtualProcess struct {
	http.RoundTripper
	machine, pid int
	host         *memnet.Host
	syncDelay    *atomic.Int64 // nil for a command that only talks to a node
	dir          string        // its working directory, which only a worker uses
	worker       testworker.Script
	log          *os.File
	signals      chan os.Signal
	life         context.Context // ends with the process
	end          context.CancelFunc
	released     chan struct{} // closed when it has closed its files

	mu    sync.Mutex // guards what follows
	code  int
	node  *process.Process
	fatal func(error) // makes `start` return
}

func newVirtualProcess(host *memnet.Host, log *os.File) *virtualProcess {
	p := &virtualProcess{host: host, log: log, signals: make(chan os.Signal, 2), released: make(chan struct{})}
	p.RoundTripper = &http.Transport{DialContext: host.DialContext, DisableKeepAlives: true}
	p.life, p.end = context.WithCancel(context.Background())
	return p
}

// run is the program's main.
func (p *virtualProcess) run(bot testbot.Bot, o cli.Options) {
	// A handler that hangs or exits must not return while its node could still write its success to the log.
	cleaning, cleaned := context.WithCancel(context.Background())
	defer cleaned()
	defer close(p.released)
	self := &testbot.Process{Context: cleaning, PID: p.pid, Stderr: p, DialContext: p.DialContext}
	self.Exit = func(code int) {
		p.exit(code)
		<-cleaning.Done()
	}
	self.Getenv = func(name string) string {
		value, _ := o.LookupEnv(name)
		return value
	}
	o.Stdout = p
	o.Stderr = p
	o.Host = p
	if bot.New != nil {
		o.Programs = []cli.Program{botnode.Program(bot.New(self))}
	} else {
		ping := func() cli.Program { return botnode.Program(testbot.Ping.New(self)) }
		o.Builtins = map[string]func() cli.Program{"ping": ping}
	}
	p.exit(cli.Run(context.Background(), o))
	if p.node != nil {
		_ = p.node.Kill() // its errors are those of a process that has ended
	}
	_ = p.log.Close()
}

// exit ends the process, unless it has ended.
func (p *virtualProcess) exit(code int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Alive() {
		return
	}
	p.host.Kill()
	p.code = code
	p.end()
	if p.fatal != nil {
		p.fatal(errKilled)
	}
}

// NewProcess implements start.Host.
func (p *virtualProcess) NewProcess(o process.Options) (_ *process.Process, err error) {
	p.mu.Lock()
	p.fatal = o.Node.Fatal
	p.mu.Unlock()
	o.Node.Network = p.host
	o.Node.SegmentBytes = 2 << 20 // allocating the usual 64 MiB would take a third of a short test
	if p.syncDelay != nil {
		o.Node.WrapStore = virtualDisk{p.syncDelay, p.life}.wrap
	}
	if o.Worker != nil {
		o.Worker.Dir = p.dir
		o.Worker.System = testworker.NewSystem(p.life, p.host, p.worker)
	}
	for _, e := range []*process.Endpoint{&o.Admin, &o.Proxy} {
		if e.Addr == "" {
			continue
		}
		if e.Listener, err = p.host.Listen("tcp", e.Addr); err != nil {
			return nil, err
		}
	}
	p.node, err = process.New(o)
	return p.node, err
}

// DialContext implements start.Host.
func (p *virtualProcess) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return p.host.DialContext(ctx, network, addr)
}

// Signals implements start.Host.
func (p *virtualProcess) Signals() <-chan os.Signal { return p.signals }

// Write appends to the log while the process lives.
func (p *virtualProcess) Write(b []byte) (int, error) {
	if !p.Alive() {
		return len(b), nil
	}
	return p.log.Write(b)
}

// Signal implements Process.
func (p *virtualProcess) Signal(sig syscall.Signal) error {
	switch {
	case !p.Alive():
		return testproc.ErrEnded
	case sig == syscall.SIGKILL:
		p.exit(-1)
	case sig == syscall.SIGTERM || sig == syscall.SIGINT:
		p.signals <- sig
	default:
		return fmt.Errorf("the signal %q needs a real process", sig)
	}
	return nil
}

// Wait implements Process.
func (p *virtualProcess) Wait(ctx context.Context) (int, error) {
	select {
	case <-p.released:
		return p.code, nil
	case <-ctx.Done():
		return 0, fmt.Errorf("the process runs on: %w", context.Cause(ctx))
	}
}

// Log implements Process.
func (p *virtualProcess) Log() string {
	b, _ := os.ReadFile(p.log.Name())
	return string(b)
}

// Logged implements Process.
func (p *virtualProcess) Logged(text string) bool { return strings.Contains(p.Log(), text) }

// PID implements Process.
func (p *virtualProcess) PID() int { return p.pid }

// Kill implements Process.
func (p *virtualProcess) Kill() error { return p.Signal(syscall.SIGKILL) }

// Close implements Process.
func (p *virtualProcess) Close() { p.exit(-1) }

// Done implements Process.
func (p *virtualProcess) Done() <-chan struct{} { return p.life.Done() }

// Alive implements Process.
func (p *virtualProcess) Alive() bool { return p.life.Err() == nil }
