package controller

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// requestsWait bounds the wait for the requests of a stopped copy. The node waits for Discord's answers, because the
// next run of the same events needs them. Only requests that have been sent already take any time, since the others are
// canceled.
const requestsWait = 30 * time.Second

// Copy is one running instance of a worker, or of a client of the proxy that catches up. A protocol.Copy makes the
// decisions about it. This type has everything else: the copy's key, its guilds, its requests, and the records of what
// it does with its events.
type Copy struct {
	host       *Host
	ref        fsm.ConsumerRef
	id         uint64
	protocol   protocol.Copy
	worker     *protocol.WorkerCopy // the same as protocol; nil for a client
	supervisor *peer                // the link to the supervisor that runs the copy's processes; nil for a client
	keyHash    [32]byte             // of the copy's key; zero for a client, which has a key of its own
	hideKey    func(string) string  // removes that key from a text; nil for a client
	runs       *runs                // records what the copy does with its events; nil if the node records no stories
	mailbox    *mailbox             // has the messages between a spread manager and its children
	launches   atomic.Uint64        // counts a manager's wishes for children

	// Only a child has these: the id of its parent, and a place for the answer to link.OpExplain.
	parent      uint64
	explanation chan string

	listed      context.Context //nolint:containedctx // it ends when the copy is gone
	unlist      context.CancelFunc
	serving     context.Context //nolint:containedctx // it ends when the copy begins to stop
	stopServing context.CancelFunc
	identifying sync.Mutex // held while one of the copy's gateway connections identifies

	// The fields below are guarded by Host.mu.

	// startPos is the position in the journal after which the copy's events begin. startGuilds is the cache as it was
	// at that position, and nil once the copy has caught up.
	startPos    uint64
	startGuilds *cache.Cache
	// attempts has the rest.Attempt of each running event that has made a request, by the event's position.
	attempts map[uint64]*rest.Attempt
	foreign  map[foreignRun]foreignAttempt
	// haltedAt is when the copy began to stop, and zero until then.
	haltedAt time.Time
	addedAt  time.Time
	usage    link.Usage // zero until the supervisor has measured the copy
	// hasMissedEvents means that the log has told of the copy's absence.
	hasMissedEvents bool
	// shardsTold is Usage.ShardsTold.
	shardsTold int
}

// NoteLogin records that the copy's program has sent an IDENTIFY, which may have to wait for the bot's sessions.
func (c *Copy) NoteLogin() { c.host.input(c.worker.NoteLogin) }

// Fail stops the copy. why is the reason, which the operator gets to see.
func (c *Copy) Fail(why string) { c.host.input(func() { c.protocol.Fail(why) }) }

// addCopy adds a new copy to the host. release is the number of the release that it runs, or 0. Host.mu is held.
func (h *Host) addCopy(decisions protocol.Copy, ref fsm.ConsumerRef, id, release uint64) *Copy {
	c := &Copy{
		host: h, ref: ref, id: id, protocol: decisions, runs: h.newRuns(ref, release),
		attempts: map[uint64]*rest.Attempt{}, foreign: map[foreignRun]foreignAttempt{}, mailbox: newMailbox(),
		addedAt: time.Now(),
	}
	c.listed, c.unlist = context.WithCancel(h.ctx)
	c.serving, c.stopServing = context.WithCancel(h.ctx)
	h.copies[id] = c
	return c
}

// startWorker adds a worker's new copy, and tells its supervisor to start it, with a new key. Host.mu is held.
func (h *Host) startWorker(a protocol.Start) {
	key, hash := trust.NewClientKey(a.User)
	c := h.addWorker(a.Copy, a.Supervisor.(*peer), key, hash)
	c.supervisor.send(link.Message{
		Op: link.OpStart, Copy: c.id, Key: key, Standby: a.Copy.Standby, Release: a.Copy.Release, Files: a.Copy.Files,
		KeepsOutput: h.o.Output != nil, Part: a.Part, Spreads: a.Copy.Spreads,
	})
}

// addWorker adds a worker's new copy. Its key is valid only at this node, and only until the copy is gone. Host.mu is
// held.
func (h *Host) addWorker(decisions *protocol.WorkerCopy, supervisor *peer, key string, hash [32]byte) *Copy {
	c := h.addCopy(decisions, decisions.Ref, decisions.ID, decisions.Release)
	c.worker = decisions
	c.supervisor = supervisor
	c.keyHash = hash
	c.hideKey = redact.New([]string{key})
	if c.runs != nil {
		c.runs.part = decisions.Shards.String()
	}
	c.noteStart()
	h.o.Keys.Add(c.client())
	return c
}

// client returns the owner of the key of a worker's copy.
func (c *Copy) client() clients.Client {
	return clients.Client{
		Bot: c.ref.Bot, Name: fsm.WorkerConsumer, Rights: fsm.RightEvents | fsm.RightREST, Hash: c.keyHash, Copy: c.id,
	}
}

// noteSlowStart warns of a program that isn't ready after the start timeout, and is left running. Host.mu is held.
func (c *Copy) noteSlowStart(why string) {
	c.keep(botlog.Line{Kind: api.LogStderr, Text: "botnode: the process is left running, but " + why})
	c.host.o.Logger.Warn("the worker is slow to start, and is left running", zap.String("code", "worker_start_slow"),
		zap.String("bot", c.ref.Bot), zap.String("why", why), c.partField())
}

// finishEvent releases what was kept for the requests of an event that the copy has finished, and records the end of
// the event's run. Host.mu is held.
func (c *Copy) finishEvent(a protocol.Finished) {
	if attempt := c.attempts[a.Pos]; attempt != nil {
		attempt.Discard()
		delete(c.attempts, a.Pos)
	}
	c.runs.done(a.Pos, a.Timeout)
}

// logBlocked warns that the program hasn't read its gateway connection for the time d. Host.mu is held.
func (c *Copy) logBlocked(d time.Duration) {
	c.noteBlocked(d)
	c.host.o.Logger.Warn("the worker's program is blocked, and events wait for it: "+
		"move slow synchronous calls off its event loop", zap.String("code", "worker_blocked"),
		zap.String("bot", c.ref.Bot), zap.Duration("for", d), c.partField())
}

// beginToStop cancels the copy's requests and IDENTIFYs that are still waiting. Host.mu is held.
func (c *Copy) beginToStop() {
	c.haltedAt = time.Now()
	c.stopServing()
}

// rememberAnswers commits what Discord has answered to the requests of a stopped copy's unfinished events, so that the
// next run of those events doesn't repeat the requests.
func rememberAnswers(ctx context.Context, attempts []*rest.Attempt) {
	var wg sync.WaitGroup
	for _, attempt := range attempts {
		wg.Go(func() {
			_ = attempt.Wait(ctx) // an answer that comes after the timeout is stored when it comes
			attempt.Remember()
		})
	}
	wg.Wait()
}

// recordExit records the end of the copy's processes, and the events that were unfinished then. Host.mu is held.
func (c *Copy) recordExit(a protocol.Exited) {
	c.runs.stop(c.haltedAt, a)
	c.noteEnd(a)
}

// remove takes the copy and its key out of the host. why is empty if the copy's end was planned. Host.mu is held.
func (c *Copy) remove(why string) {
	h := c.host
	if why != "" {
		h.o.Logger.Warn("a worker exited unexpectedly", zap.String("code", "worker_ended"),
			zap.String("bot", c.ref.Bot), zap.String("why", why), c.partField())
	}
	c.unlist()
	h.o.Keys.Remove(c.keyHash)
	delete(h.copies, c.id)
}

// partField names the copy's part in a line of the node's log, if the copy belongs to a part.
func (c *Copy) partField() zap.Field {
	if c.worker == nil || c.worker.Shards.IsZero() {
		return zap.Skip()
	}
	return zap.Stringer("part", c.worker.Shards)
}
