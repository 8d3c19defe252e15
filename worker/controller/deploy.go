package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/link"
)

// A deploy replaces a running copy: an operator has asked for a restart (fsm.RestartConsumer), or the copy's
// supervisor or node is stopping. The successor starts as in restart.go. Once it is ready, the replicated state
// promotes it, and the old copy drains and stops.

// checkStart proposes that the copy is ready, or stops one that takes too long. The lock is held.
func (c *Copy) checkStart(v *view) {
	limit := time.Duration(c.settings.StartTimeoutMS) * time.Millisecond
	switch {
	case c.following && c.state == fsm.CopyStarting && (!v.hasActive() || c.hasCaughtUp()):
		c.propose(fsm.CopyReady)
	case c.following && c.state > fsm.CopyStarting, limit == 0, time.Since(c.started) < limit:
	case !c.contacted:
		c.halt(end{why: fmt.Sprintf("the worker didn't connect to the node within %v. "+
			"It was stopped, in case it was bypassing botnode and connecting to Discord directly. "+
			"A worker must use discord.js 14 or discord.py 2, and must not overwrite NODE_OPTIONS or PYTHONPATH. "+
			"Other libraries must connect to the URL in the environment variable %s", limit, link.EnvURL)})
	default:
		c.halt(end{why: fmt.Sprintf("the worker wasn't ready within %v (%d of %d shards have identified); "+
			"check its output, or raise --worker-start-timeout", limit, len(c.streams), max(c.shards, 1))})
	}
}

// checkStop drains a copy that is to end, and stops it when it has. The lock is held.
func (c *Copy) checkStop(more bool) {
	limit := time.Duration(c.settings.DrainTimeoutMS) * time.Millisecond
	switch asked := c.signaled || c.draining; {
	case c.state == fsm.CopyDraining && (c.running == 0 && !more || time.Since(c.since) >= limit):
		c.halt(end{})
	case asked && c.state == fsm.CopyActive:
		c.propose(fsm.CopyDraining)
	case asked && c.state < fsm.CopyActive:
		c.halt(end{})
	}
}

// drainNow ends the copy in order, without waiting for a successor.
func (c *Copy) drainNow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draining = true
	c.wake.raise()
}

// leaveScope says what a supervisor leaves.
type leaveScope uint8

const (
	nothing leaveScope = iota
	thisNode
	allNodes
)

// leave has the copies replaced, and tells the supervisor when they have ended.
func (s *supervisorConn) leave(ctx context.Context, consumer *fsm.Consumer) {
	cmd, wanted, leaves := &fsm.Leave{ConsumerRef: s.ref, Supervisor: s.settings.Supervisor}, allNodes, s.leaves.Load()
	if leaves == 0 {
		cmd.Node, wanted = s.host.o.Backend.Self(), thisNode
	}
	if s.left < wanted {
		if _, err := s.host.apply(ctx, cmd); err != nil {
			return
		}
		if s.offer != 0 && !s.offered { // its outcome is unknown
			s.host.forget(s.offer)
			s.offer = 0
		}
		s.left = wanted
		s.wake.raise()
		return
	}
	copies := s.running()
	if leaves > 1 {
		for _, c := range copies {
			c.drainNow()
		}
	}
	// If all nodes stop at once, the one with the active copy needs the others' votes until it has drained.
	needed := !s.remote() && leaves < 2 && slices.ContainsFunc(consumer.Copies, func(cp fsm.Copy) bool {
		return cp.Leaving && cp.Serves()
	})
	if len(copies) > 0 || s.offer != 0 || needed {
		return
	}
	s.vacant.Store(true)
	if leaves > 0 && !s.toldLeft {
		s.toldLeft = true
		s.send(link.Message{Op: link.OpLeft})
	}
}

// HandOver has the copies of remote supervisors replaced at other nodes. It returns when they have ended, or ctx has.
func (h *Host) HandOver(ctx context.Context) {
	_ = pause.Poll(ctx, retryAfter, func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		done := true
		for s := range h.supervisors {
			if s.remote() {
				s.evicted.Store(true)
				s.wake.raise()
				done = done && s.vacant.Load()
			}
		}
		return done
	})
}
