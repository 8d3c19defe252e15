package controller

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// requestsWait bounds the wait for a stopped copy's requests, whose answers the next run needs. Only those that are on
// the wire take any time.
const requestsWait = 30 * time.Second

// Copy has what a protocol.Copy needs of the world: a key, guilds, requests and stories.
type Copy struct {
	host        *Host
	ref         fsm.ConsumerRef
	id          uint64
	rules       protocol.Copy
	worker      *protocol.WorkerCopy // the same as rules; nil for a client
	supervisor  *peer                // nil for a client
	keyHash     [32]byte
	runs        *runs
	serving     context.Context //nolint:containedctx // it ends when the copy begins to stop
	stopServing context.CancelFunc
	beginning   sync.Mutex // held while a shard identifies

	// Guarded by Host.mu.
	guilds   *cache.Cache // at from, until the copy has caught up
	from     uint64
	attempts map[uint64]*rest.Attempt // by position, of the running events that have made a request
	haltedAt time.Time
}

// Contacted records that the program has come to this node.
func (c *Copy) Contacted() { c.host.input(c.worker.Contacted) }

// Fail stops the copy for a reason that its operator has to know.
func (c *Copy) Fail(why string) { c.host.input(func() { c.rules.Fail(why) }) }

// addCopy makes a copy known. release is the number of the release that it runs, or 0.
func (h *Host) addCopy(rules protocol.Copy, ref fsm.ConsumerRef, id, release uint64) *Copy {
	c := &Copy{
		host: h, ref: ref, id: id, rules: rules, runs: h.newRuns(ref, release), attempts: map[uint64]*rest.Attempt{},
	}
	c.serving, c.stopServing = context.WithCancel(h.ctx)
	h.copies[id] = c
	return c
}

// start has a supervisor start a worker's copy. The copy gets a key that is valid at this node alone, and only until
// the copy is gone.
func (h *Host) start(a protocol.Start) {
	id := a.Copy.ID
	ref := a.Copy.Ref
	c := h.addCopy(a.Copy, ref, id, a.Copy.Release)
	c.worker = a.Copy
	c.supervisor = a.Supervisor.(*peer)
	key, hash := trust.NewClientKey(a.User)
	c.keyHash = hash
	h.o.Keys.Add(clients.Client{
		Bot: ref.Bot, Name: fsm.WorkerConsumer, Rights: fsm.RightEvents | fsm.RightREST, Hash: hash, Copy: id,
	})
	c.supervisor.send(link.Message{
		Op: link.OpStart, Copy: id, Key: key, Standby: a.Copy.Standby, Release: a.Copy.Release,
	})
}

// loaded logs a slow load, which would otherwise be a pause without a visible cause.
func (h *Host) loaded(a protocol.Loaded) {
	if c := h.copies[a.Copy]; c != nil && a.Took >= slowAfter {
		h.o.Logger.Info("events have waited for the work that the worker begins when it is ready; "+
			"--worker-load-timeout bounds that", zap.String("bot", c.ref.Bot), zap.Duration("for", a.Took))
	}
}

func (c *Copy) finished(a protocol.Finished) {
	if attempt := c.attempts[a.Pos]; attempt != nil {
		attempt.Discard()
		delete(c.attempts, a.Pos)
	}
	c.runs.done(a.Pos, a.Timeout)
}

func (c *Copy) blocked(d time.Duration) {
	c.host.o.Logger.Warn("the worker's program is blocked, and events wait for it: "+
		"move slow synchronous calls off its event loop", zap.String("code", "worker_blocked"),
		zap.String("bot", c.ref.Bot), zap.Duration("for", d))
}

func (c *Copy) halted() {
	c.haltedAt = time.Now()
	c.stopServing()
}

// rememberAnswers stores what Discord has answered to the requests of unfinished events.
func rememberAnswers(ctx context.Context, attempts []*rest.Attempt) {
	var wg sync.WaitGroup
	for _, attempt := range attempts {
		wg.Go(func() {
			_ = attempt.Wait(ctx) // a later answer is stored when it comes
			attempt.Remember()
		})
	}
	wg.Wait()
}

func (c *Copy) exited(a protocol.Exited) {
	c.runs.stop(c.haltedAt, a)
}

func (c *Copy) gone(why string) {
	h := c.host
	if why != "" {
		h.o.Logger.Warn("a worker exited unexpectedly", zap.String("code", "worker_ended"),
			zap.String("bot", c.ref.Bot), zap.String("why", why))
	}
	h.o.Keys.Remove(c.keyHash)
	delete(h.copies, c.id)
}
