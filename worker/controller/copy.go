package controller

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker/link"
)

// Copy is one run of a program at this node. One goroutine follows the state and the journal for it, and two
// report to the cluster.
type Copy struct {
	host       *Host
	ref        fsm.ConsumerRef
	id         uint64
	settings   link.Settings
	supervisor *supervisorConn // nil for a client with a key of its own
	standby    bool            // it was started as one
	keyHash    [32]byte
	started    time.Time
	runs       *runs

	wake          signal          // for the loop
	dirty, urgent signal          // for the reports
	serving       context.Context //nolint:containedctx // it ends when the copy begins to stop
	stopServing   context.CancelFunc
	exited        chan struct{} // closed when no process is left
	beginning     sync.Mutex    // held while a shard identifies

	mu        sync.Mutex          // guards what follows, and the streams
	links     map[*link.Conn]bool // true while one waits for the answer to its leave
	streams   map[int]*Stream     // by shard
	shards    int
	contacted bool // the program has come to this node
	hooked    bool // its add-on has all hooks
	signaled  bool // a process has had a SIGTERM
	draining  bool // it is to drain without waiting for a successor
	released  bool // its processes may end
	state     fsm.CopyState
	since     time.Time     // when the state was reached
	activeAt  time.Time     // zero until it serves
	want      fsm.CopyState // the next state to propose; CopyOffered for none
	end       *end
	exit      string // how its processes have ended
	counters  fsm.Counters
	cursor
}

// checkEvery is how often a copy checks its timeouts.
const checkEvery = pause.Beat

func newCopy(h *Host, ref fsm.ConsumerRef, id uint64, settings link.Settings) *Copy {
	c := &Copy{
		host: h, ref: ref, id: id, settings: settings, started: time.Now(), state: fsm.CopyStarting,
		wake: newSignal(), dirty: newSignal(), urgent: newSignal(), exited: make(chan struct{}),
		links: map[*link.Conn]bool{}, streams: map[int]*Stream{}, runs: h.newRuns(ref),
	}
	c.serving, c.stopServing = context.WithCancel(h.ctx)
	return c
}

// issueKey returns a key that is valid at this node alone, and only until the copy is gone.
func (c *Copy) issueKey(user discord.Snowflake) (key string) {
	key, c.keyHash = trust.NewClientKey(user)
	c.host.o.Keys.Add(clients.Client{
		Bot: c.ref.Bot, Name: fsm.WorkerConsumer, Rights: fsm.RightEvents | fsm.RightREST, Hash: c.keyHash, Copy: c.id,
	})
	return key
}

// start runs the copy until it is gone, and gives its supervisor the key. It reports false if the host is closed.
func (c *Copy) start(key string) bool {
	h := c.host
	if !h.enter(func() { h.copies[c.id] = c }) {
		c.stopServing()
		h.forget(c.id)
		return false
	}
	c.sendToSupervisor(link.Message{Op: link.OpStart, Copy: c.id, Key: key, Standby: c.standby})
	go func() {
		defer h.wg.Done()
		var reports sync.WaitGroup
		reports.Go(c.reportProgress)
		reports.Go(c.reportStates)
		c.loop()
		reports.Wait()
		c.finish()
	}()
	return true
}

func (c *Copy) loop() {
	tick := pause.NewTicker(checkEvery)
	defer tick.Stop()
	for c.serving.Err() == nil {
		changed := c.host.o.Backend.Changed() // first, so that no change is missed
		c.runs.recordSlow()
		v := c.readState()
		if c.step(&v) {
			continue
		}
		select {
		case <-changed:
		case <-c.wake:
		case <-tick.C:
		case <-c.serving.Done():
		}
	}
}

// step acts on a view of the state. It reports whether there is more to read.
func (c *Copy) step(v *view) (more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	me, there := v.consumer.Copy(c.id)
	switch {
	case c.end != nil:
		return false
	case !there:
		c.halt(end{why: whyRemoved, removed: true})
		return false
	case me.State >= fsm.CopyStopping:
		c.halt(end{})
		return false
	case me.State != c.state:
		c.state, c.since = me.State, time.Now()
	}
	if me.Serves() && c.activeAt.IsZero() {
		c.activeAt, c.takeover = time.Now(), v.last
	}
	more = c.follow(v, &me)
	c.checkStart(v)
	c.checkStop(more)
	return more
}

// propose has the copy's state raised. The lock is held.
func (c *Copy) propose(state fsm.CopyState) {
	if c.want < state {
		c.want = state
		c.urgent.raise()
	}
}

// isStandby reports whether the copy waits as a standby.
func (c *Copy) isStandby() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.standby && c.activeAt.IsZero()
}
