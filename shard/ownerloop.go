package shard

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/urgency"
	"github.com/botnode/botnode/shard/protocol"
)

// bufferBytes is how much a shard may have read and not committed before it
// stops reading from its socket. That is more than 500 commands a second need if a commit takes a second.
const bufferBytes = 8 * fsm.MaxBatch

// ownerLoop runs one shard on this node. It passes what happens to the shard's protocol.Owner, which decides, and
// carries out the Owner's actions: it dials, writes to the gateway and proposes commands. Its goroutine is the only one
// that touches the Owner.
type ownerLoop struct {
	m   *Manager
	bot *BotOptions
	ref fsm.ShardRef
	log *zap.Logger
	ctx context.Context

	owner     *protocol.Owner
	events    chan protocol.Input      // from the connection; bounded, for back-pressure
	mail      *mailbox[protocol.Input] // from all other sources
	wg        sync.WaitGroup           // the goroutines that the owner loop started
	current   *connection              // the shard's connection, or nil
	next      *connection              // the successor session's connection, or nil
	takeover  takeoverRecorder         // measures how long the shard was without events
	prevOwner ownerSilent              // the old owner's answer to msgSilent at the newest announced move

	latency      atomic.Int64  // round trip of the last heartbeat, in nanoseconds
	read         atomic.Uint64 // events read from the socket
	stateChanged atomic.Bool   // the applied state of the shard may have changed
	status       atomic.Pointer[Status]
	beat         atomic.Pointer[heartbeat]
	failure      atomic.Pointer[string] // why Discord rejected the bot permanently
	refused      atomic.Pointer[string] // why Discord rejected the successor session
	conn         atomic.Pointer[gateway.Conn]

	permitAt atomic.Int64 // a protocol.Time: until when the leader gives no permit

	guesser  *urgency.Guesser
	urgent   chan struct{} // capacity 1: signals that events holds an input that can't wait
	collects atomic.Bool   // the loop doesn't read events until the batch is due: see collect

	flushes          []flush // the flushes whose events aren't committed yet
	presence         presenceState
	announcedLive    bool          // OnLive was called for the shard, and OnGone not yet
	hasRepairTurn    bool          // see Manager.repairing
	steppedAt        protocol.Time // the time of the owner's last step
	backlogCheckedAt protocol.Time // when a full backlog was last checked
	loggedProposal   uint64        // id of the last Lost or Succeed proposal that was logged
}

// heartbeat is the sequence that a connection's heartbeats carry now.
type heartbeat struct {
	conn uint64
	seq  int64
	ok   bool
}

// Status is what a node knows of a shard that it runs.
type Status struct {
	Phase    protocol.Phase
	Next     protocol.Phase // phase of the successor session
	Mine     bool
	Full     bool // the bot's backlog keeps the shard from being read
	Buffered int
	Latency  time.Duration
	Read     uint64
	Fatal    string
	Refused  string // why Discord rejected the successor session
	Takeover *Takeover
	// Withheld are the configured intents that the shard does without, because Discord refuses them.
	Withheld discord.Intents
	// Contested: the session is lost right after each RESUME, probably to another cluster.
	Contested bool
	NextTry   time.Time // a disconnected shard's next attempt; zero if that is now or unknown

	silentSince protocol.Time // since when the shard has had no events; 0 while they flow
}

func newOwnerLoop(m *Manager, bot *BotOptions, ref fsm.ShardRef) *ownerLoop {
	ol := &ownerLoop{
		m: m, bot: bot, ref: ref, ctx: m.ctx,
		log: m.log.With(zap.String("bot", ref.Bot), zap.Uint32("shard", ref.Shard.Index)),
		owner: &protocol.Owner{
			Bot: ref.Bot, Shard: ref.Shard, Self: m.o.Self, Timing: m.o.Timing, Rand: rand.Float64,
			IsCongested: m.isCongested,
			Cached:      func() *cache.Cache { return m.frozenCache(ref.Bot) },
		},
		events:  make(chan protocol.Input, 1024),
		mail:    newMailbox[protocol.Input](),
		urgent:  make(chan struct{}, 1),
		guesser: m.guesserOf(ref.Bot),
	}
	ol.owner.TakeRepairTurn = ol.takeRepairTurn
	ol.status.Store(&Status{})
	ol.beat.Store(&heartbeat{})
	ol.stateChanged.Store(true)
	return ol
}

// notify tells the owner loop that the applied state of its shard has changed.
func (ol *ownerLoop) notify() {
	ol.stateChanged.Store(true)
	ol.mail.notify()
}

// recordFatal records why Discord rejects the bot permanently. Package node reports it, with advice.
func (ol *ownerLoop) recordFatal(c gateway.Closure) {
	ol.failure.Store(new(reasonOf(c)))
}

// reasonOf names why a connection was closed.
func reasonOf(c gateway.Closure) string {
	if c.Code != 0 {
		return c.Code.String()
	}
	return c.Cause
}

func (ol *ownerLoop) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		ol.checkBacklog()
		timer.Reset(ol.wait())
		events := ol.events
		if !ol.canRead() {
			events = nil
		}
		var urgent chan struct{}
		if ol.owner.Collects(ol.steppedAt) {
			events = nil
			urgent = ol.urgent
		}
		ol.collects.Store(urgent != nil)
		select {
		case <-ol.ctx.Done():
			ol.disconnect(false)
			ol.disconnectNext(false)
			ol.callOnGone()
			ol.wg.Wait()
			return
		case <-urgent:
			ol.collect()
		case <-ol.mail.wake:
			ol.collect()
			ol.refresh()
			for _, in := range ol.mail.take() {
				ol.step(in)
			}
		case in := <-events:
			ol.refresh()
			ol.step(in)
			ol.drain()
		case <-timer.C:
			ol.collect()
			ol.refresh()
			ol.step(protocol.Tick{})
			if ol.presence.behind {
				ol.syncPresence()
			}
		}
		ol.endFlushes()
		ol.releaseRepairTurn()
		ol.publish()
	}
}

// drain handles the other queued inputs, so that status and timers are not recomputed for every event. It ends at a
// mark, because ol.mail isn't read meanwhile. A thousand guilds take a second, and the next batch of events would wait
// that long for the answer to the last one.
func (ol *ownerLoop) drain() {
	for range cap(ol.events) {
		if !ol.canRead() {
			return
		}
		select {
		case in := <-ol.events:
			ol.step(in)
			if _, isMark := in.(mark); isMark {
				return
			}
		default:
			return
		}
	}
}

// wait returns the time until the owner's next Tick.
func (ol *ownerLoop) wait() time.Duration {
	now := ol.m.now()
	wait := pause.Next(time.Second)
	// The owner knows nothing of the time since its last step, in which a deadline may have passed.
	if at, ok := ol.owner.Deadline(ol.steppedAt); ok {
		wait = min(wait, max(at-now, 0))
	}
	return wait
}

// refresh gives the owner the applied state, if it may have changed.
func (ol *ownerLoop) refresh() {
	ol.owner.SetFresh(ol.m.freshUntil())
	if !ol.stateChanged.Swap(false) {
		return
	}
	v := ol.m.view(ol.ref)
	ol.takeover.applied(ol.m.now(), v, ol.m.o.Self)
	ol.step(protocol.Applied{View: v, FreshUntil: ol.m.freshUntil()})
	if v.Owner != ol.m.o.Self {
		ol.callOnGone()
	}
	ol.syncPresence()
}

// step gives the owner one input, and carries out the resulting actions. A few inputs are for the loop itself.
func (ol *ownerLoop) step(in protocol.Input) {
	switch in := in.(type) {
	case mark:
		close(in.reached)
		return
	case flush:
		ol.beginFlush(in)
		return
	case ownerSilent:
		ol.prevOwner = in
		return
	case protocol.Announced:
		ol.askOwner(in.Epoch)
	}
	before := ol.owner.Phase()
	now := ol.m.now()
	ol.steppedAt = now
	ol.takeover.read(in, ol.owner.Conn())
	for _, a := range ol.owner.Step(now, in) {
		ol.perform(a)
	}
	if after := ol.owner.Phase(); after != before {
		ol.log.Debug("shard connection changed", zap.Stringer("phase", after))
		if after == protocol.Live {
			ol.live(now)
		} else if before == protocol.Live && ol.takeover.silentSince == 0 {
			ol.takeover.silentSince = now
		}
	}
	if t := ol.takeover.complete(now); t != nil {
		ol.m.o.Metrics.TookOver(ol.ref.Bot, t.Why.String(), t.Gap, t.Replayed)
		ol.callOnLive(*t)
	}
}

// live is called when the shard's events begin to flow.
func (ol *ownerLoop) live(now protocol.Time) {
	if ol.takeover.failover() {
		ol.takeover.silentSince = ol.failedAt()
	}
	if t := ol.takeover.live(now, ol.log); t != nil {
		ol.m.o.Observer.Arrived(ol.ref, *t)
	}
	ol.failure.Store(nil)
	ol.tellGuesser()
	ol.syncPresence()
}

// callOnLive tells the program that the shard is this node's, and live.
func (ol *ownerLoop) callOnLive(t Takeover) {
	ol.callOnGone() // the shard may have left and returned between two refreshes
	ol.announcedLive = true
	if ol.bot.OnLive != nil {
		ol.bot.OnLive(ol.ref.Shard, t)
	}
}

// callOnGone tells the program that the shard is no longer this node's, if callOnLive has told it otherwise.
func (ol *ownerLoop) callOnGone() {
	if ol.announcedLive && ol.bot.OnGone != nil {
		ol.bot.OnGone(ol.ref.Shard)
	}
	ol.announcedLive = false
}

// perform carries out one of the owner's actions.
func (ol *ownerLoop) perform(a protocol.Action) {
	switch a := a.(type) {
	case protocol.Dial:
		ol.dial(a)
	case protocol.Drop:
		if ol.next != nil && ol.next.id == a.Conn {
			ol.disconnectNext(a.End)
		} else {
			ol.disconnect(a.End)
		}
	case protocol.Inherit:
		ol.promoteSuccessor()
	case protocol.Prepare:
		ol.m.prepare(fsm.ShardRef{Bot: ol.ref.Bot, Shard: a.Shard}, false)
	case protocol.PassOn:
		ol.m.prepare(fsm.ShardRef{Bot: ol.ref.Bot, Shard: a.Shard}, true)
	case protocol.CatchUp:
		ol.withConn(a.Conn, (*gateway.Conn).CatchUp)
	case protocol.Resume:
		ol.log.Info("resuming session", zap.Int64("seq", a.Seq))
		ol.countGateway(GatewayResume)
		ol.presence.raw = nil // the resumed session's presence is unknown
		ol.withConn(a.Conn, func(c *gateway.Conn) { c.Resume(a.SID, a.Seq) })
	case protocol.Identify:
		ol.log.Info("identifying")
		ol.m.stats.Identifies.Add(1)
		ol.countGateway(GatewayIdentify)
		id := ol.m.identify(fsm.ShardRef{Bot: ol.ref.Bot, Shard: a.Shard}, a.Intents)
		if l := ol.next; l != nil && l.id == a.Conn {
			l.identified = ol.m.now()
			l.presence = id.Presence
		} else {
			ol.presence.identified(ol.m.now(), id.Presence)
		}
		ol.withConn(a.Conn, func(c *gateway.Conn) { c.Identify(id) })
	case protocol.Propose:
		id := a.ID
		if c, ok := a.Cmd.(*fsm.Succeed); ok && id != ol.loggedProposal {
			ol.loggedProposal = id // don't log retries
			ol.warnVoiceCalls(c.To)
		}
		if _, lost := a.Cmd.(*fsm.Lost); lost && id != ol.loggedProposal {
			ol.loggedProposal = id // don't log retries
			ol.log.Warn(
				"the gateway session ended or can't be resumed; starting a new one. Events sent in between are lost",
				zap.String("code", "session_lost"))
		}
		ol.submit(a, func(res fsm.Result, err error) {
			large := errors.Is(err, ErrTooLarge)
			if large {
				ol.logTooLarge(a.Cmd, err)
			}
			ol.mail.push(protocol.Answered{ID: id, Unknown: err != nil && !large, TooLarge: large, Result: res})
		})
	case protocol.AskPermit:
		ol.askPermit(message{Kind: msgAsk, Key: a.Key, Epoch: a.Epoch, Ask: a.Ask})
	case protocol.Prepared:
		ol.send("", message{Kind: msgPrepared, Epoch: a.Epoch})
	case protocol.Late:
		ol.log.Warn("discord acknowledges heartbeats but hasn't sent READY; still waiting",
			zap.String("code", "ready_late"), zap.Duration("after", ol.m.o.Timing.Late),
			zap.Duration("until", ol.m.o.Timing.Ready))
	case protocol.Contested:
		ol.log.Warn("session is lost right after each RESUME: "+
			"another cluster is probably using the same gateway session; backing off",
			zap.String("code", "session_contested"))
	case protocol.Stranded:
		if !a.Again {
			ol.log.Warn("this node can't reach Discord's gateway; the shard will move to a node that can, if any",
				zap.String("code", "shard_stranded"), zap.Duration("after", ol.m.o.Timing.Unreached))
		}
		ol.send("", message{Kind: msgStranded, Epoch: a.Epoch})
	case protocol.ResumeRefused:
		ol.send("", message{Kind: msgRefused, Epoch: a.Epoch})
	case protocol.Released:
		ol.send(a.To.ID, message{Kind: msgReleased, Epoch: a.Epoch})
	}
}

// send sends a message about the shard to a node, or to the leader if to is "". Delivery is best effort: the rules
// repeat what has to arrive.
func (ol *ownerLoop) send(to string, msg message) { ol.call(to, msg, func([]byte) {}) }

// call is like send, and passes the answer to answered.
func (ol *ownerLoop) call(to string, msg message, answered func([]byte)) {
	ol.wg.Go(func() {
		if answer, ok := ol.m.sendAbout(ol.ref, to, msg, ol.log); ok {
			answered(answer)
		}
	})
}

// countGateway counts a connection event, one of the Gateway constants, in the metrics.
func (ol *ownerLoop) countGateway(what string) { ol.m.o.Metrics.Gateway(ol.ref.Bot, what) }

// publish makes the shard's status and the sequence for heartbeats visible to other goroutines.
func (ol *ownerLoop) publish() {
	st := Status{
		Phase: ol.owner.Phase(), Next: ol.owner.Successor(), Mine: ol.owner.Mine(),
		Full: ol.owner.Full(), Buffered: ol.owner.BufferedEvents(),
		Latency: time.Duration(ol.latency.Load()), Read: ol.read.Load(),
		Takeover: ol.takeover.last, NextTry: ol.nextTry(),
		Withheld:    ol.owner.Withheld(),
		Contested:   ol.owner.Contested(ol.m.now()),
		silentSince: ol.takeover.silentSince,
	}
	if n := st.Read - ol.status.Load().Read; n > 0 {
		ol.m.o.Metrics.EventsRead(ol.ref.Bot, n)
	}
	if f := ol.failure.Load(); f != nil && ol.owner.Stopped() {
		st.Fatal = *f
	}
	if f := ol.refused.Load(); f != nil {
		st.Refused = *f
	}
	hb := heartbeat{conn: ol.owner.Conn()}
	hb.seq, hb.ok = ol.owner.HeartbeatSeq(hb.conn)
	if *ol.beat.Load() != hb {
		ol.beat.Store(&hb)
	}
	old := ol.status.Load()
	if *old != st {
		ol.status.Store(&st)
	}
	if st.Full && !old.Full {
		signal(ol.m.paused) // have watchBacklog log it at once
	}
}
