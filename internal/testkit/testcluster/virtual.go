//go:build unix

package testcluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// maxMachines is how many machines Virtual has.
const maxMachines = 16

// lan is the link between two machines. Without a delay every exchange would end within one instant, and a kill could
// never come in the middle of one.
var lan = memnet.Link{Delay: 200 * time.Microsecond, Jitter: 200 * time.Microsecond}

// Virtual runs the command line of each process inside the test, which must be on the clock of package simtest. The
// network is in memory, and the files are real. A node's process can't be paused.
type Virtual struct {
	*memnet.Net
	// Worker runs in place of the command of each node that has one. It has to be set before they start.
	Worker testworker.Script

	syncDelays [maxMachines]atomic.Int64

	mu      sync.Mutex // guards what follows
	ports   int
	own     map[int]*memnet.Host // the test's own sockets on each machine
	started []*virtualProcess
}

// NewVirtual returns machines whose processes end with the test.
func NewVirtual(t testing.TB) *Virtual {
	t.Helper()
	v := &Virtual{Net: memnet.New(), own: map[int]*memnet.Host{}}
	var all []int
	for machine := range maxMachines {
		all = append(all, machine)
		v.own[machine] = v.HostOn(machine)
	}
	v.Break(memnet.Fault{From: all, To: all, Link: lan})
	t.Cleanup(func() {
		for _, p := range v.started {
			p.Close()
		}
		for _, p := range v.started {
			<-p.released
		}
		for _, h := range v.own {
			h.Kill()
		}
	})
	return v
}

// Start implements System. It waits until the machine's dead processes have released their files.
func (v *Virtual) Start(machine int, bot testbot.Bot, o testproc.Options) (Process, error) {
	log, err := os.OpenFile(o.Log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	p := newVirtualProcess(v.HostOn(machine), log)
	p.dir = o.Dir
	p.worker = v.Worker
	p.syncDelay = &v.syncDelays[machine]
	v.mu.Lock()
	earlier := slices.Clone(v.started)
	p.machine = machine
	p.pid = len(earlier) + 1
	v.started = append(v.started, p)
	v.mu.Unlock()
	for _, e := range earlier {
		if e.machine == machine && !e.Alive() {
			<-e.released
		}
	}
	go p.run(bot, commandLine(o))
	return p, nil
}

// Run implements System.
func (v *Virtual) Run(ctx context.Context, machine int, o testproc.Options) (testproc.Result, error) {
	var stdout, stderr strings.Builder
	p := newVirtualProcess(v.HostOn(machine), nil)
	line := commandLine(o)
	defer p.Close()
	line.Stdout = &stdout
	line.Stderr = &stderr
	line.Host = p
	code := cli.Run(ctx, line)
	return testproc.Result{Code: code, Stdout: stdout.String(), Stderr: stderr.String()}, ctx.Err()
}

// commandLine returns the arguments and the environment of a process, in which the last value of a name counts.
func commandLine(o testproc.Options) cli.Options {
	env := map[string]string{}
	for _, pair := range o.Env {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = value
	}
	return cli.Options{
		Args: o.Args, Stdin: strings.NewReader(o.Stdin), Version: "test", Environ: func() []string { return o.Env },
		LookupEnv: func(name string) (string, bool) {
			value, ok := env[name]
			return value, ok
		},
	}
}

// Addr implements System. Its ports are below those that memnet assigns.
func (v *Virtual) Addr(int, bool) (string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ports++
	return fmt.Sprint("127.0.0.1:", 7000+v.ports), nil
}

// DelaySyncs implements System. The delay also applies to the machine's later processes.
func (v *Virtual) DelaySyncs(machine int, _ Process, delay time.Duration) (end func(), err error) {
	v.syncDelays[machine].Store(int64(delay))
	return func() { v.syncDelays[machine].Store(0) }, nil
}

// Listen implements System.
func (v *Virtual) Listen(machine int) (net.Listener, error) {
	return v.own[machine].Listen("tcp", "127.0.0.1:0")
}

// Dial implements System.
func (v *Virtual) Dial(ctx context.Context, machine int, addr string) (net.Conn, error) {
	return v.own[machine].DialContext(ctx, "tcp", addr)
}
