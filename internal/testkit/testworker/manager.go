package testworker

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// respawnAfter is how long a manager takes to replace a child that has ended.
const respawnAfter = 100 * time.Millisecond

// Manage does what a ShardingManager does: it runs script in a child process for each list of shards, and replaces each
// child that ends. It doesn't return.
func (p *Process) Manage(children []fsm.ShardList, script Script) {
	l := &library{Process: p}
	if l.openLink() != nil {
		p.Exit(1)
	}
	for _, shards := range children {
		p.Go(func() {
			for {
				child := p.fork(shards, script)
				select {
				case <-child.life.Done():
				case <-p.life.Done():
				}
				p.Sleep(respawnAfter)
			}
		})
	}
	p.awaitEnd()
}

// fork starts a child. The child outlives its parent until the supervisor ends it.
func (p *Process) fork(shards fsm.ShardList, script Script) (child *Process) {
	p.Do(func() {
		child = newProcess(p.system, &worker.Place{Dir: p.Dir, Release: p.Release, Output: p.output}, p.url, p.key)
		child.Shards = shards
		child.Parent = p
		child.Variables = p.Variables
		p.children = append(p.children, child)
		child.run(script)
	})
	return child
}

// signalGroup calls signal with the process, and then with each of its children. In that order no child is missed,
// since a process that is paused or has ended starts no more.
func (p *Process) signalGroup(signal func(*Process)) {
	signal(p)
	p.mu.Lock()
	children := slices.Clone(p.children)
	p.mu.Unlock()
	for _, child := range children {
		signal(child)
	}
}

// becomeChild is called when the node has made the process a copy of its own, whose end no supervisor sees.
func (l *library) becomeChild(id uint64) {
	l.key = link.ChildKey(l.key, id)
	l.atExit = func(code int) {
		l.report(link.Message{Op: link.OpEnded, ExitCode: &code, Why: fmt.Sprint("exit status ", code)})
	}
}
