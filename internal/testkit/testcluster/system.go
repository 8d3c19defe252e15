//go:build unix

// Package testcluster starts nodes as an operator does, by `botnode start`, against a simulated Discord, and talks to
// them by the command line and the HTTP API.
//
// The nodes run on a System. Virtual runs them in the test's own process, on the clock of package simtest, where times
// are exact. Real runs them as processes, for tests that need a kernel; such a test asserts no speed. The methods of
// Cluster are the same on both. The checks use the simulator's ledger wherever it has the answer, and not what a node
// says about itself.
package testcluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/network/freeport"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/disklab"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// Discord is the machine of the simulated Discord. The nodes' machines follow it.
const Discord = 0

// System is numbered machines with a network between them.
type System interface {
	// Start starts a bot's program, and Run runs a command of the stock binary to its end. On Real, o.Path may name
	// another program.
	Start(machine int, bot testbot.Bot, o testproc.Options) (Process, error)
	Run(ctx context.Context, machine int, o testproc.Options) (testproc.Result, error)
	// Addr returns an unused address of a machine, which other machines reach if it is public.
	Addr(machine int, public bool) (string, error)
	Listen(machine int) (net.Listener, error)
	Dial(ctx context.Context, machine int, addr string) (net.Conn, error)
	// Break adds a fault of the network, and Link returns what all of them do. Real needs namespaces for that.
	Break(memnet.Fault) (heal func())
	Link(from, to int) memnet.Link
	// DropStreams drops for good all packets of the connections that are open between two groups of machines.
	DropStreams(a, b []int)
	// DelaySyncs makes each sync of a machine's process take longer. Real needs strace for that.
	DelaySyncs(machine int, p Process, delay time.Duration) (end func(), err error)
}

// Process is one start of a program. Its methods are those of testproc.Proc.
type Process interface {
	PID() int
	Signal(syscall.Signal) error
	Kill() error
	Close()
	Done() <-chan struct{}
	Alive() bool
	Wait(context.Context) (exitCode int, err error)
	Log() string
	Logged(text string) bool
}

// program is the name under which a test binary is the stock binary, or a bot.
const program = "botnode"

// Self is the path of the test binary under the name that makes it the stock binary. Main sets it.
var Self string

// Main is the TestMain of a package that uses Real. The test binary is also the nodes' program, so that no program has
// to be linked for each bot. bots are further bots, beside those of package testbot.
func Main(m *testing.M, bots ...testbot.Bot) int {
	if filepath.Base(os.Args[0]) == program {
		testbot.Main(bots...)
	}
	return testproc.Main(m, "botnode-test", func(dir string) {
		binary, err := os.Executable()
		binary = cmp.Or(os.Getenv(testproc.BinaryVariable), binary)
		Self = filepath.Join(dir, program)
		if err := errors.Join(err, os.Symlink(binary, Self)); err != nil {
			panic(err)
		}
	})
}

// Real runs processes on loopback, or with Net each machine in a network namespace.
type Real struct {
	Net *netlab.Lab
	// Dir is the working directory of the processes whose options name none; "" for the test's.
	Dir string
	// OwnSessions gives each process a session of its own. Linux may share the processors among sessions rather than
	// threads (autogroup), and each process of a worker has one. In the test's session, all nodes, the network and
	// Discord together would get only as much as one starting worker.
	OwnSessions bool
}

// InNamespaces returns a System with Discord's machine and the given number of further machines, in a network that ends
// with the test.
func InNamespaces(t testing.TB, machines int) Real {
	t.Helper()
	lab, err := netlab.New(machines+1, 1)
	if errors.Is(err, netlab.ErrUnavailable) {
		t.Skipf("it needs Linux, root and /dev/net/tun: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(lab.Close)
	return Real{Net: lab}
}

// Start implements System.
func (r Real) Start(machine int, bot testbot.Bot, o testproc.Options) (Process, error) {
	if bot.Name != "" {
		o.Env = append([]string{testbot.Variable + "=" + bot.Name}, o.Env...)
	}
	o.OwnSession = r.OwnSessions
	p, err := testproc.Start(r.on(machine, o))
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Run implements System.
func (r Real) Run(ctx context.Context, machine int, o testproc.Options) (testproc.Result, error) {
	return testproc.Run(ctx, r.on(machine, o))
}

func (r Real) on(machine int, o testproc.Options) testproc.Options {
	o.Path = cmp.Or(o.Path, Self)
	o.Dir = cmp.Or(o.Dir, r.Dir)
	if r.Net != nil {
		o.Enter = r.Net.Host(machine).Enter
	}
	return o
}

// Addr implements System.
func (r Real) Addr(machine int, public bool) (string, error) {
	addr, err := freeport.Addr()
	if err != nil || r.Net == nil || !public {
		return addr, err
	}
	port := netip.MustParseAddrPort(addr).Port()
	return net.JoinHostPort(r.Net.Host(machine).Addr.String(), strconv.Itoa(int(port))), nil
}

// Listen implements System.
func (r Real) Listen(machine int) (net.Listener, error) {
	if r.Net == nil {
		return new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	}
	h := r.Net.Host(machine)
	return h.Listen("tcp", h.Addr.String()+":0")
}

// Dial implements System.
func (r Real) Dial(ctx context.Context, machine int, addr string) (net.Conn, error) {
	if r.Net == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return r.Net.Host(machine).DialContext(ctx, "tcp", addr)
}

// Break implements System.
func (r Real) Break(f memnet.Fault) (heal func()) { return r.Net.Break(f) }

// DropStreams implements System.
func (r Real) DropStreams(a, b []int) { r.Net.DropStreams(a, b) }

// DelaySyncs implements System.
func (Real) DelaySyncs(_ int, p Process, delay time.Duration) (end func(), err error) {
	return disklab.DelaySyncs(p.PID(), delay)
}

// Link implements System.
func (r Real) Link(from, to int) memnet.Link {
	if r.Net == nil {
		return memnet.Link{}
	}
	return r.Net.Link(from, to)
}
