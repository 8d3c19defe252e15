package controller

import (
	"cmp"
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/link"
)

// end is why a copy stops.
type end struct {
	why     string // empty if it was planned
	vague   bool   // the supervisor will know a better reason
	removed bool   // the state has dropped the copy
	// blameless means that neither the program nor an event is the cause.
	blameless bool
	failed    bool // it had not run for long
}

const whyRemoved = "the cluster no longer lists this worker process, usually because its node stopped responding"

const (
	// healthyAfter is how long a copy must have served for its crash not to count against its supervisor.
	healthyAfter = 5 * time.Second
	// linksWait is how long the links of a crashed copy are read on: they may still tell of finished events.
	linksWait = 20 * time.Millisecond
	// requestsWait bounds the wait for a stopped copy's requests, whose answers the next run needs. Only those that
	// are on the wire take any time.
	requestsWait = 30 * time.Second
	// ownExitWait is how long a program that is ending by itself may do so before it gets botnode's SIGTERM. That
	// would hide the exit status of `npm start`, or interrupt the handler of a SIGTERM from elsewhere.
	ownExitWait = 2 * time.Second
)

// halt begins to stop the copy. The first reason counts. The lock is held.
func (c *Copy) halt(e end) {
	if c.end != nil {
		return
	}
	if c.supervisor == nil { // a client may come and go as it likes
		e.why = ""
	}
	e.failed = e.why != "" && !e.blameless && (c.activeAt.IsZero() || time.Since(c.activeAt) < healthyAfter)
	c.end = &e
	c.stopServing()
}

// Fail stops the copy for a reason that its operator has to know.
func (c *Copy) Fail(why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.halt(end{why: why})
}

// ended records that no process of the copy is left. own means that the program itself may be the cause.
func (c *Copy) ended(how string, own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exit != "" {
		return
	}
	if !c.contacted && own {
		how += " (before the program connected to the node)"
	}
	c.halt(end{why: how, blameless: !own})
	c.exit = how
	close(c.exited)
}

// finish takes a copy that has begun to stop out of the state.
func (c *Copy) finish() {
	h, stopped := c.host, time.Now()
	c.mu.Lock()
	c.halt(end{blameless: true}) // in case the host has ended
	e, served := *c.end, !c.activeAt.IsZero()
	c.mu.Unlock()
	if s := c.supervisor; s != nil && served && !e.failed {
		s.recovered.Store(true)
	}
	if e.removed {
		c.sendToSupervisor(link.Message{Op: link.OpStop, Copy: c.id, Kill: true, Why: e.why})
	}
	if e.why != "" {
		c.awaitLinksClosed()
	}
	c.rememberAnswers()
	// These fail only if the host has ended. The leader then removes the copy.
	update := fsm.UpdateCopy{ConsumerRef: c.ref, ID: c.id, State: fsm.CopyStopping, Why: e.why, Failed: e.failed}
	update.Suspects = c.suspects(e)
	if served {
		_, _ = h.commit(h.ctx, c.ack())
	}
	_, _ = h.commit(h.ctx, &update)
	gone := fsm.UpdateCopy{ConsumerRef: c.ref, ID: c.id, State: fsm.CopyGone}
	if exit := c.endProcesses(e); e.vague {
		gone.Why = exit
	}
	c.runs.stop(stopped, cmp.Or(gone.Why, e.why, "botnode stopped or replaced it"), update.Suspects)
	_, _ = h.commit(h.ctx, &gone)
	if e.why != "" {
		h.o.Logger.Warn("a worker exited unexpectedly", zap.String("code", "worker_ended"),
			zap.String("bot", c.ref.Bot), zap.String("why", cmp.Or(gone.Why, e.why)))
	}
	h.o.Keys.Remove(c.keyHash)
	h.forget(c.id)
	if c.supervisor != nil {
		c.supervisor.drop(c)
	} else if !e.removed {
		c.idle()
	}
	c.disconnect()
}

func (c *Copy) sendToSupervisor(m link.Message) {
	if c.supervisor != nil {
		c.supervisor.send(m)
	}
}

func (c *Copy) awaitLinksClosed() {
	ctx, cancel := context.WithTimeout(c.host.ctx, linksWait)
	defer cancel()
	_ = pause.Poll(ctx, time.Millisecond, func() bool { // other processes of the copy may live on
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.links) == 0
	})
}

// rememberAnswers stores what Discord has answered to the requests of unfinished events.
func (c *Copy) rememberAnswers() {
	ctx, cancel := context.WithTimeout(c.host.ctx, requestsWait)
	defer cancel()
	var wg sync.WaitGroup
	c.mu.Lock()
	for _, e := range c.open {
		if attempt := e.attempt; attempt != nil {
			wg.Go(func() {
				_ = attempt.Wait(ctx) // a later answer is stored when it comes
				attempt.Remember()
			})
		}
	}
	c.mu.Unlock()
	wg.Wait()
}

// suspects returns the events that a crash counts against.
func (c *Copy) suspects(why end) (positions []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if why.why == "" || why.blameless || c.plain {
		return nil
	}
	if c.runsAlone() {
		return []uint64{c.young[0].Pos}
	}
	for _, e := range c.open {
		if e.running {
			positions = append(positions, e.Pos)
		}
	}
	return positions
}

// endProcesses has the supervisor end the copy, and returns how it has ended.
func (c *Copy) endProcesses(e end) (exit string) {
	if c.supervisor == nil {
		return ""
	}
	c.mu.Lock()
	c.released = true
	c.answerLeaves()
	var wait time.Duration
	if c.signaled || e.vague {
		wait = ownExitWait
	}
	c.mu.Unlock()
	for signal := time.After(wait); ; {
		select {
		case <-signal:
			c.sendToSupervisor(link.Message{Op: link.OpStop, Copy: c.id, Why: e.why})
		case <-c.exited:
			return c.exit
		case <-c.host.ctx.Done():
			return ""
		}
	}
}

// idle keeps a replaced client connected, without events, while another one is active. If it were disconnected, it
// would identify again and replace the other.
func (c *Copy) idle() {
	_ = pause.Poll(c.host.ctx, checkEvery, func() bool {
		consumer := c.host.consumer(c.ref)
		_, other := consumer.Active()
		c.mu.Lock()
		defer c.mu.Unlock()
		return !other || len(c.streams) == 0
	})
}

// disconnect closes what is left of the copy's connections.
func (c *Copy) disconnect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.links {
		_ = conn.Close()
	}
	for _, s := range c.streams {
		s.over = true
		s.wake.raise()
	}
}
