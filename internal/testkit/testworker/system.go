// Package testworker runs scripts in place of a worker's processes, so that a cluster on the virtual clock has workers.
// A script stands for the bot, its library and the add-on. The supervisor, the files and the releases are the real
// ones.
package testworker

import (
	"context"
	"sync/atomic"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/worker"
)

// Script is a program's main function. The process ends with the code 0 when it returns.
type Script func(*Process)

// lastPID is above the ids that Linux gives, so that nobody finds a real process under a scripted one's id.
var lastPID atomic.Int64

func nextPID() int { return 1<<22 + int(lastPID.Add(1)) }

// system is the worker.System of one process of a node.
type system struct {
	*memnet.Host
	node   context.Context
	script Script
}

// NewSystem returns a system that runs script as each copy and each exec. These use the node's sockets, and end
// with its context.
func NewSystem(node context.Context, host *memnet.Host, script Script) worker.System {
	return &system{Host: host, node: node, script: script}
}

// Launch implements worker.System.
func (s *system) Launch(at *worker.Place, url, key string) (worker.Program, error) {
	p := newProcess(s, at, url, key)
	p.run(s.script)
	return program{p}, nil
}

// LaunchExec implements worker.System. The script has no streams.
func (s *system) LaunchExec(at *worker.Place, url string, e *worker.Exec) (worker.Program, error) {
	p := newProcess(s, at, url, e.Key)
	p.Exec = e.Command
	p.run(s.script)
	return program{p}, nil
}

// program is a Process with its children, as its supervisor sees it.
type program struct{ p *Process }

func (g program) PID() int                { return g.p.PID }
func (g program) Exited() <-chan struct{} { return g.p.life.Done() }
func (g program) Pause()                  { g.p.signalGroup((*Process).Pause) }
func (g program) Resume()                 { g.p.signalGroup((*Process).Resume) }
func (program) LastLines() string         { return "" }
func (program) LackOfMemory() string      { return "" }

func (g program) Consumption() worker.Consumption {
	return worker.Consumption{Processes: 1, Memory: 64<<20 + g.p.Leaked.Load()}
}

// Terminate ends the processes at once, unless they have a handler of SIGTERM.
func (g program) Terminate(ctx context.Context) error {
	g.p.signalGroup((*Process).terminate)
	if !g.p.Alive() {
		return nil
	}
	select {
	case <-g.p.life.Done():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g program) Kill(context.Context) (worker.Exit, error) {
	g.p.signalGroup((*Process).Kill)
	g.p.signalGroup(func(p *Process) { p.goroutines.Wait() })
	g.p.mu.Lock()
	defer g.p.mu.Unlock()
	return g.p.exit, nil
}
