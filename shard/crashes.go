package shard

import (
	"cmp"
	"context"
	"fmt"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// This file keeps a run whose goroutine has crashed one process from crashing the others. See docs/design/dispatch.md.

// RunLabel is the profiler label that names a goroutine's run. The goroutines that a handler starts inherit it.
const RunLabel = "botnode_run"

// RestartWait is how long after the end of a process its runs wait for the node's next process.
const RestartWait = 5 * time.Second

const (
	restartPoll    = 20 * time.Millisecond // how often a waiting run looks for that process
	maxCrashedRuns = 64                    // how many of the newest a node remembers
)

// CrashGate keeps a handler from being called again for an entry at which it has crashed a process.
type CrashGate interface {
	// BeforeRerun waits, at most for limit, until it is known whether an earlier attempt has crashed its process. If
	// so, it returns a final error.
	BeforeRerun(limit time.Duration) error
}

// crashedRun is a run that has crashed a node's process.
type crashedRun struct {
	label, node string
	announced   time.Time
}

// endedProcess is a process that has ended unplanned, which may have been a crash.
type endedProcess struct {
	inc uint64
	at  time.Time
}

// crashes is what a node knows about the ends of processes. The zero value knows of none.
type crashes struct {
	mu    sync.Mutex              // guards what follows
	runs  []crashedRun            // oldest first
	ended map[string]endedProcess // by node
}

func (c *crashes) addRun(run crashedRun) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs = append(c.runs, run)
	c.runs = c.runs[max(0, len(c.runs)-maxCrashedRuns):]
}

// namedSince reports whether a crashed run has been announced since an entry was read.
func (c *crashes) namedSince(e *fsm.Entry) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.runs) > 0 && c.runs[len(c.runs)-1].announced.UnixMilli() >= e.At
}

// findRun returns the node that a run has crashed, or "", and whether any run of the same handler has crashed a node.
func (c *crashes) findRun(label string) (node string, handlerCrashes bool) {
	handler := label[:strings.IndexByte(label, '/')+1]
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, run := range c.runs {
		if run.label == label {
			return run.node, true
		}
		if strings.HasPrefix(run.label, handler) {
			handlerCrashes = true
		}
	}
	return "", handlerCrashes
}

// NoteUnplannedEnd tells the manager that another node's process has ended without having announced that.
func (m *Manager) NoteUnplannedEnd(process fsm.NodeRef) {
	c := &m.crashes
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended == nil {
		c.ended = make(map[string]endedProcess)
	}
	c.ended[process.ID] = endedProcess{inc: process.Inc, at: time.Now()}
}

// awaitedRestarts counts the nodes whose process has ended within RestartWait, and that have registered no newer one.
//
// The leader may record an end, and pass the process's entries on, before this node's own link has noticed anything. So
// an end in the log counts too, while that link is still up. Without a link, nothing tells how old such an end is.
func (m *Manager) awaitedRestarts() (count uint32) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, id := range s.Nodes() {
			node, _ := s.Node(id)
			process := fsm.NodeRef{ID: id, Inc: node.Inc}
			// The link is checked before the noted ends, because an end is noted before its link is dropped.
			endIsOnlyInLog := !node.Up && m.isLinkedAndNotStopped(process)
			if endIsOnlyInLog || m.crashes.hasEndedLately(process) {
				count++
			}
		}
	})
	return count
}

// isLinkedAndNotStopped reports whether this node still has a link to a process that has announced no stop.
func (m *Manager) isLinkedAndNotStopped(process fsm.NodeRef) bool {
	isLinked := m.o.Linked != nil && m.o.Linked(process)
	hasStopped := m.o.Stopped != nil && m.o.Stopped(process)
	return isLinked && !hasStopped
}

// hasEndedLately reports whether a process, or a newer one of its node, has ended unplanned within RestartWait.
func (c *crashes) hasEndedLately(process fsm.NodeRef) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	ended, isKnown := c.ended[process.ID]
	return isKnown && process.Inc <= ended.inc && time.Since(ended.at) < RestartWait
}

// AnnounceCrashedRun tells this node and the others that the run with this value of RunLabel has crashed this node's
// last process. It must be called before this process registers, since the others then go on with that run.
func (m *Manager) AnnounceCrashedRun(label string, others []string) {
	var wg sync.WaitGroup
	for _, id := range slices.Concat(others, []string{m.o.Self.ID}) {
		wg.Go(func() { m.sendAbout(fsm.ShardRef{}, id, message{Kind: msgCrashed, Run: label}, m.log) })
	}
	wg.Wait()
}

// label returns the value of RunLabel, which is the same on each node: a hash of the handler's name, a slash, and the
// entry. It changes when an operator retries the entry's dead letter.
func (x *execution) label() string {
	e := x.run.Entry
	b := make([]byte, 0, 64)
	b = strconv.AppendUint(b, xxh3.HashStringSeed(x.run.Handler, xxh3.HashString(e.Bot)), 16)
	for _, n := range []uint64{x.generation, e.Pos, uint64(e.Retries)} {
		b = strconv.AppendUint(append(b, '/'), n, 10)
	}
	return string(b)
}

// callLabelled is callHandler, with RunLabel on the goroutine if the node captures crashes.
func (x *execution) callLabelled(ctx context.Context, d Delivery) (out Outcome, panicked bool) {
	if x.run.Entry.GivenUp {
		d.Crashes = x
	}
	if !x.d.m.o.CapturesCrashes {
		return x.callHandler(ctx, d)
	}
	if x.run.Entry.MayHaveRun() && !x.invokedBefore && !x.policy().Harmless {
		d.Crashes = x
	}
	pprof.Do(ctx, pprof.Labels(RunLabel, x.label()), func(ctx context.Context) {
		out, panicked = x.callHandler(ctx, d)
	})
	return out, panicked
}

// BeforeRerun implements CrashGate.
func (x *execution) BeforeRerun(limit time.Duration) error {
	name := cmp.Or(x.d.m.command(x.run.Entry, x.run.Handler), x.run.Handler)
	if x.run.Entry.GivenUp {
		return fmt.Errorf("%w: %s is given up: %s", ErrFinal, name, fsm.GivenUpReason)
	}
	if inv := x.current.Load(); inv != nil { // the wait doesn't count toward the handler's timeout
		inv.waits.ctx.pause()
		defer inv.waits.ctx.resume()
	}
	label := x.label()
	for begun := time.Now(); ; {
		// A process announces the run before it registers. So in this order, no announcement is missed.
		awaited := x.d.m.awaitedRestarts()
		node, handlerCrashes := x.d.m.crashes.findRun(label)
		if node != "" {
			return fmt.Errorf("%w: %s has crashed node %q", ErrFinal, name, node)
		}
		if !x.waitsForRestarts(awaited, handlerCrashes) || time.Since(begun) >= limit {
			return nil
		}
		if err := pause.For(x.ctx, restartPoll); err != nil {
			return err
		}
	}
}

// waitsForRestarts reports whether the run waits while so many nodes are awaited.
func (x *execution) waitsForRestarts(awaited uint32, handlerCrashes bool) bool {
	if x.run.Entry.Alone {
		return false // a suspect would spend its time alone waiting
	}
	mayHaveEnded := min(awaited, x.run.Excused)
	if x.run.Entry.Type == discord.EventInteractionCreate || handlerCrashes {
		return mayHaveEnded >= 1
	}
	// Any other event holds up its lane, so waiting would slow down the failover after each kill.
	return mayHaveEnded >= 2
}
