package testworker

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// Process is one run of a script.
//
// Go can neither pause nor kill goroutines. So a script must use the methods of its Process for everything that others
// could notice. These methods wait while the process is paused, and end the calling goroutine once the process has
// ended.
type Process struct {
	PID int
	// Dir is its working directory, and Release the number of its release.
	Dir     string
	Release uint64
	// Shards are those for which it logs in. They are the zero value unless it is a part or a child.
	Shards fsm.ShardList
	// Parent is nil unless a manager has started the process.
	Parent *Process
	// Spreads means that a manager is to have the nodes start its children. IsSpreadChild is set for those.
	Spreads, IsSpreadChild bool
	// Variables are those of `botnode env`, as NAME=value.
	Variables []string
	// Exec is the operator's command that the process stands for, or nil if it runs the worker's program.
	Exec []string
	// Leaked is the memory, in bytes, that the process has on top of its 64 MiB.
	Leaked atomic.Uint64
	// Cache is its library's cache.
	Cache Cache
	// LoadsFor is how long its ready listeners take. A script sets it before Serve.
	LoadsFor time.Duration

	system     *system
	output     func(worker.Line) // may be nil
	url, key   string
	atExit     func(code int) // may be nil
	client     *http.Client
	life       context.Context // ends with the process
	cancel     context.CancelFunc
	goroutines sync.WaitGroup

	mu       sync.Mutex    // guards what follows, and is held during Do
	resumed  chan struct{} // nil unless it is paused
	exit     worker.Exit
	children []*Process
	onTerm   func() // may be nil
	timeline Timeline
}

// terminated is how a process ends that has no handler of SIGTERM.
var terminated = worker.Exit{Code: -1, Status: "signal: terminated"}

func newProcess(s *system, at *worker.Place, url, key string) *Process {
	p := &Process{PID: nextPID(), Dir: at.Dir, Release: at.Release, system: s, output: at.Output, url: url, key: key}
	p.life, p.cancel = context.WithCancel(s.node)
	p.exit = worker.Exit{Code: -1, Status: "signal: killed"}
	p.client = &http.Client{Transport: &http.Transport{DialContext: p.dial}}
	p.Spreads = at.Spreads
	p.Variables = at.Variables
	if at.Part != nil {
		p.IsSpreadChild = at.Part.Launch != ""
		p.Shards = fsm.ShardList{IDs: at.Part.Shards, Total: at.Part.Total}
	}
	return p
}

func (p *Process) run(script Script) {
	p.Go(func() {
		script(p)
		p.Exit(0)
	})
}

// dial opens a connection that ends with the process.
func (p *Process) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := p.system.DialContext(ctx, network, addr)
	if err == nil {
		context.AfterFunc(p.life, func() { _ = conn.Close() })
	}
	return conn, err
}

// Go runs f on another goroutine of the process.
func (p *Process) Go(f func()) { p.goroutines.Go(f) }

// Do runs f while the process is neither paused nor ended, and while no other function of Do runs. f must not wait.
func (p *Process) Do(f func()) {
	for {
		resumed := p.doUnlessPaused(f)
		if resumed == nil {
			return
		}
		select {
		case <-resumed:
		case <-p.life.Done():
		}
	}
}

func (p *Process) doUnlessPaused(f func()) (resumed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Alive() {
		runtime.Goexit()
	}
	if p.resumed == nil {
		f()
	}
	return p.resumed
}

// awaitTurn returns when the process is running.
func (p *Process) awaitTurn() { p.Do(func() {}) }

// awaitEnd ends the calling goroutine when the process has ended.
func (p *Process) awaitEnd() {
	<-p.life.Done()
	runtime.Goexit()
}

// Sleep waits for d, and beyond that while the process is paused.
func (p *Process) Sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-p.life.Done():
	}
	p.awaitTurn()
}

// Print prints a line to "stdout" or "stderr". It reaches `botnode logs`, and not the node's log.
func (p *Process) Print(stream, text string) {
	p.Do(func() {
		if p.output != nil {
			p.output(worker.Line{PID: p.PID, Stream: stream, Text: text})
		}
	})
}

// Exit ends the process. It doesn't return.
func (p *Process) Exit(code int) {
	p.awaitTurn()
	if p.atExit != nil {
		p.atExit(code)
	}
	p.end(worker.Exit{Code: code, Status: fmt.Sprint("exit status ", code)})
	runtime.Goexit()
}

// Kill ends the process as kill -9 does. Any goroutine may call it.
func (p *Process) Kill() { p.end(worker.Exit{Code: -1, Status: "signal: killed"}) }

// Alive reports whether the process hasn't ended.
func (p *Process) Alive() bool { return p.life.Err() == nil }

// Runs reports whether the process is neither paused nor ended. It must not be called inside the process's own Do.
func (p *Process) Runs() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Alive() && p.resumed == nil
}

// Await waits until done is closed, and beyond that while the process is paused.
func (p *Process) Await(done <-chan struct{}) {
	select {
	case <-done:
	case <-p.life.Done():
	}
	p.awaitTurn()
}

// AfterEnd has f called once the process has ended, for whatever reason.
func (p *Process) AfterEnd(f func()) { context.AfterFunc(p.life, f) }

// OnSIGTERM has f run on another goroutine at a SIGTERM, which then no longer ends the process.
func (p *Process) OnSIGTERM(f func()) { p.Do(func() { p.onTerm = f }) }

// terminate sends the process a SIGTERM.
func (p *Process) terminate() {
	p.mu.Lock()
	handler := p.onTerm
	p.mu.Unlock()
	if handler == nil {
		p.end(terminated)
		return
	}
	p.Go(handler)
}

func (p *Process) end(exit worker.Exit) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Alive() {
		p.exit = exit
		p.cancel()
	}
}

// Pause does what SIGSTOP does. Any goroutine may call it.
func (p *Process) Pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resumed == nil {
		p.resumed = make(chan struct{})
		p.timeline.Pauses = append(p.timeline.Pauses, Pause{From: time.Now()})
	}
}

// Resume does what SIGCONT does.
func (p *Process) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.resumed != nil {
		close(p.resumed)
		p.resumed = nil
		p.timeline.Pauses[len(p.timeline.Pauses)-1].To = time.Now()
	}
}
